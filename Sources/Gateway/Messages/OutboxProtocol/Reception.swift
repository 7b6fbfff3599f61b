// SPDX-License-Identifier: Apache-2.0

// The rules by which a recipient stores each batch once and in order. `OutboxReceiver` and
// `OutboxSimulation` use them.

/// The end of a batch in its outbox, and the call that has carried the batch.
package struct BatchEnd: Equatable, Sendable {
    package let identity: UInt64
    /// The number of the last message.
    package let number: UInt64
    /// Random for a call of `pingd.deliver-next`; 0 for one of `pingd.deliver`.
    ///
    /// Without it, a batch could follow a repetition of its predecessor, or other messages that a
    /// copy of the journal has sent under the same numbers. It would then arrive twice.
    package let token: UInt64

    package init(identity: UInt64, number: UInt64, token: UInt64 = 0) {
        self.identity = identity
        self.number = number
        self.token = token
    }
}

/// Decides whether a batch of `pingd.deliver-next` is the next one of its sender.
package struct BatchSequence: Sendable {
    package enum Turn: Sendable {
        case next
        /// The batch before it may still be stored.
        case early
        case outOfOrder
    }

    /// The number of senders; above it all are forgotten, and begin again with `pingd.deliver`.
    private static let senders = 4_096

    /// The last batch of each sender, if it was stored whole.
    private var ends: [String: BatchEnd] = [:]

    package init() {}

    /// Returns the turn of the batch that follows `previous`.
    package func turn(after previous: BatchEnd, of sender: String) -> Turn {
        guard let end = ends[sender] else { return .outOfOrder }
        if end == previous { return .next }
        let isEarly =
            previous.token != 0 && end.identity == previous.identity && end.number < previous.number
        return isEarly ? .early : .outOfOrder
    }

    /// Notes a sender's batch; `nil` if it was not stored whole.
    package mutating func note(_ end: BatchEnd?, of sender: String) {
        if ends.count >= Self.senders, ends[sender] == nil { ends = [:] }
        ends[sender] = end
    }
}

/// The reply to a batch: what the recipient had before of the sender's outboxes
/// (docs/internals/lane-protocol.md §8).
package struct OutboxReply: Equatable, Sendable {
    /// The highest number that came before the batch under its identity; 0 for none.
    package let highest: UInt64
    /// The identities of other outboxes from which messages have come.
    package let others: [UInt64]

    package init(highest: UInt64 = 0, others: [UInt64] = []) {
        self.highest = highest
        self.others = others
    }

    /// - `known`: the outboxes of the sender, before the batch.
    package init(to identity: UInt64, _ known: [OutboxDuplicateFilter.Outbox]) {
        highest = known.first { $0.identity == identity }?.highest ?? 0
        others = known.map(\.identity).filter { $0 != identity }
    }
}

/// The highest number that has come of each outbox, by which repeated messages are recognised.
package struct OutboxDuplicateFilter: Sendable {
    /// The number of members; above it all are forgotten, and on a node without a journal a message
    /// that is sent again may appear twice.
    private static let limit = 4_096
    /// The number of outboxes of one member; above it the one silent longest is forgotten.
    private static let outboxesPerMember = 4

    package struct Outbox: Equatable, Sendable {
        package let identity: UInt64
        package fileprivate(set) var highest: UInt64
    }

    /// By member; the outbox that was heard last comes last.
    private var outboxes: [String: [Outbox]] = [:]

    package init() {}

    /// The outboxes of a member; `nil` if nothing has come from it.
    package subscript(member: String) -> [Outbox]? { outboxes[member] }

    /// Notes a message; true if this message or a later one of its outbox has come before.
    package mutating func isRepeat(_ number: UInt64, in identity: UInt64, of member: String) -> Bool
    {
        var known = outboxes[member] ?? []
        if known.last?.identity != identity {
            let index = known.firstIndex { $0.identity == identity }
            known.append(
                index.map { known.remove(at: $0) } ?? Outbox(identity: identity, highest: 0)
            )
            if known.count > Self.outboxesPerMember { known.removeFirst() }
        }
        let last = known.count - 1
        let isRepeat = known[last].highest >= number
        known[last].highest = max(known[last].highest, number)
        if outboxes.count >= Self.limit, outboxes[member] == nil { outboxes = [:] }
        outboxes[member] = known
        return isRepeat
    }
}
