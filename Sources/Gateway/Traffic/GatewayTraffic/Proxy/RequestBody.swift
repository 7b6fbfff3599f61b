// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Synchronization

/// Follows the body of an `Exchange`: whether it flows, and how much the client may send.
struct RequestBody {
    private enum Phase {
        /// The client sends nothing before 100 Continue; can go to flowing, ended.
        case awaitingContinue
        /// The bytes of another protocol follow the response 101; can go to flowing.
        case awaitingUpgrade
        /// Can go to ended.
        case flowing
        case ended
    }

    /// Asks the client for content only when there is room for this many bytes.
    private static let step: Int = 64 * 1024

    /// Whether the present attempt's application wants no more of the body.
    var isRefused: Bool = false
    private(set) var hasContent: Bool = false
    private var phase: Phase = .ended
    /// Bytes that the client was asked for and has not sent.
    private var wanted: Int = 0
    private var received: Int = 0
    private var limit: Int = .max

    init() {}

    /// `wanted` are the bytes that the client may send unasked.
    init(of head: borrowing Head, wanted: Int, limit: Int?) {
        hasContent = head.hasBody
        self.wanted = wanted
        self.limit = head.isUpgrade ? .max : limit ?? .max
        phase =
            if head.isUpgrade {
                .awaitingUpgrade
            } else if !hasContent {
                .ended
            } else {
                head.expectsContinue ? .awaitingContinue : .flowing
            }
    }

    var hasEnded: Bool { phase == .ended }
    /// Whether the request waits for its client.
    var isAwaited: Bool { phase == .flowing && wanted > 0 }
    var excess: HTTPFault { .bodyTooLarge(limit: limit) }

    /// Notes that an application has admitted the request.
    mutating func proceed() { if phase == .awaitingContinue { phase = .flowing } }

    mutating func upgrade() { phase = .flowing }

    /// Counts content; returns false beyond the limit.
    mutating func take(_ count: Int) -> Bool {
        wanted -= count
        received += count
        return received <= limit
    }

    /// Returns false for a request for an upgrade, whose end is not that of the other protocol.
    mutating func end() -> Bool {
        guard phase == .flowing || phase == .awaitingContinue else { return false }
        phase = .ended
        return true
    }

    /// Returns for how many more bytes to ask the client; `nil` while the transport holds much.
    mutating func want(beside held: Int) -> Int? {
        guard phase == .flowing else { return nil }
        let room: Int = TransportLimits.window - wanted - held
        guard room >= Self.step else { return nil }
        wanted += room
        return room
    }
}

/// The body of a request, kept so that another instance can get it.
final class KeptBody {
    /// Bytes of one body.
    static let limit: Int = 1 << 20
    /// Bytes of all bodies of the process.
    private static let totalLimit: Int = 64 << 20
    private static let total = Atomic<Int>(0)

    private(set) var content: [UInt8] = []
    /// `nil` until the body has ended.
    var trailers: HeaderFields?
    /// The bytes that this body has taken of `total`.
    private var share: Int = 0
    /// The first bytes, which a `BufferedUpload` has counted against its own limits.
    private let held: Int

    init(held: Int) { self.held = held }

    deinit { Self.total.subtract(share, ordering: .relaxed) }

    /// Returns false if the body has become too large to keep.
    func add(_ bytes: [UInt8]) -> Bool {
        let beyond: Int = content.count + bytes.count - held
        guard beyond <= Self.limit else { return false }
        if case let count = min(beyond, bytes.count), count > 0 {
            share += count
            guard Self.total.add(count, ordering: .relaxed).newValue <= Self.totalLimit else {
                return false
            }
        }
        if content.isEmpty { content = bytes } else { content += bytes }
        return true
    }
}
