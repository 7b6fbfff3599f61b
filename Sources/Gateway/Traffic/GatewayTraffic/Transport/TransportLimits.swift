// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// The limits of all ways to an application.
enum TransportLimits {
    /// Bytes of one body that may wait at a node, and on the way to the next.
    static let window: Int = 256 * 1024
    /// Bytes that a call or a reply itself may carry (docs/internals/lane-protocol.md §8).
    static let callBytes: Int = 64 * 1024 - 512
    /// Responses up to this size go on in one piece, or fail as a whole, unless they trickle.
    static let shortBytes: Int = 60 * 1024

    /// How long a request may take to its application after its visitor has left.
    ///
    /// A safe request gets little time: it changes nothing, and its response has no reader.
    static func lingerTime(of method: HTTPMethod) -> Duration {
        [.get, .head, .options].contains(method) ? .seconds(1) : .seconds(60)
    }
}

extension EventLoop {
    /// Calls `finish` once `isDone` holds, or after `limit`; the pauses between two looks double.
    func wait(
        until isDone: @escaping () -> Bool,
        atMost limit: Duration,
        backoff: Backoff = Backoff(.milliseconds(5), atMost: .seconds(1)),
        then finish: @escaping () -> Void
    ) {
        guard limit > .zero, !isDone() else { return finish() }
        var later: Backoff = backoff
        let pause: Duration = later.next()
        schedule(at: now + pause) { [weak self, later] in
            self?.wait(until: isDone, atMost: limit - pause, backoff: later, then: finish)
        }
    }
}
