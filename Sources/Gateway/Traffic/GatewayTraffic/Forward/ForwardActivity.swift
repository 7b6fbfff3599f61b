// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Guesses from the direction of its bytes whether a forwarded connection has a request open.
///
/// A node that stops must reset its forwarded connections in the end, and a pool never closes them
/// by itself. Waiting saves only the exchange that is under way. Most protocols take turns, so a
/// connection counts as busy while its client has spoken last, or while bytes are flowing.
struct ForwardActivity: Sendable {
    /// A pause of this length ends a reply.
    private static let quietTime: Duration = .milliseconds(200)
    /// A client that has waited for this long is taken for one that expects no reply.
    private static let longestQuery: Duration = .seconds(10)
    /// How long the last exchanges may take, once the node accepts no connections.
    static let lastExchangeTime: Duration = .seconds(1)

    /// Counts the times that the client has begun to speak.
    private(set) var exchanges: Int = 0
    private let start: Instant
    private var lastBytes: Instant
    private var awaitsReply: Bool = false

    init(at now: Instant) { (start, lastBytes) = (now, now) }

    mutating func noteBytes(fromClient: Bool, at now: Instant) {
        if fromClient, !awaitsReply { exchanges += 1 }
        awaitsReply = fromClient
        lastBytes = now
    }

    func isBusy(at now: Instant) -> Bool {
        now - lastBytes < (awaitsReply ? Self.longestQuery : Self.quietTime)
    }

    /// Whether the last moment of a node may still save something.
    ///
    /// A new connection may be about to end by itself. An old one is reset between two exchanges.
    func isWorthLastWait(at now: Instant) -> Bool {
        guard !awaitsReply else { return now - lastBytes < Self.lastExchangeTime }
        return now - start < Self.lastExchangeTime && isBusy(at: now)
    }
}
