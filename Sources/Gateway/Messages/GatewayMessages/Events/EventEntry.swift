// SPDX-License-Identifier: Apache-2.0

import Serf

/// An entry in the numbered events of one run of a node (docs/internals/lane-protocol.md §8).
enum EventEntry: Equatable, Sendable {
    case event(UserEvent)
    /// The first entry of a run, if members may lack events of the outbox with this identity.
    case restarted(after: UInt64)
    /// Stands for entries that the sender has dropped before this recipient had them.
    case dropped
    /// The last entry of a run that ends in order.
    case ended

    /// The first byte of each entry that is no event; Serf's messages begin with a byte up to 9.
    private enum Kind: UInt8 {
        case restarted = 0x80
        case dropped, ended
    }

    /// `nil` for an entry that this version does not know.
    init?(_ bytes: [UInt8]) {
        switch bytes.first.flatMap(Kind.init(rawValue:)) {
        case .restarted?:
            var rest = bytes.dropFirst()
            guard let identity = OutboxBatch.take(8, from: &rest) else { return nil }
            self = .restarted(after: identity)
        case .dropped?: self = .dropped
        case .ended?: self = .ended
        case nil:
            guard case .event(let event)? = try? SerfMessage(bytes) else { return nil }
            self = .event(event)
        }
    }

    var bytes: [UInt8] {
        switch self {
        case .event(let event): return event.encoded(as: .event)
        case .restarted(let identity):
            var bytes = [Kind.restarted.rawValue]
            OutboxBatch.put(identity, 8, to: &bytes)
            return bytes
        case .dropped: return [Kind.dropped.rawValue]
        case .ended: return [Kind.ended.rawValue]
        }
    }
}
