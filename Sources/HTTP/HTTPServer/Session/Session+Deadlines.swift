// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// Ends what takes too long, with one timer for each connection.
extension Session {
    /// Sets the timer for the next deadline.
    func arm(_ deadline: Instant?) {
        var next = deadline
        if let deadline = pending?.deadline { next = min(next ?? deadline, deadline) }
        if let deadline = exchange?.deadline { next = min(next ?? deadline, deadline) }
        socket.arm(next, for: self)
    }

    func endWhatIsOverdue() {
        socket.disarm()
        guard !isClosed else { return }
        connection.borrow(from: &server.buffers)
        // Linux reports room only when a third of the socket's buffer is free, and a slow reader
        // may need minutes for that. A write takes any room.
        if connection.unsentCount > 0 { pump(.wait) }
        guard !isClosed else { return }
        pump(connection.advance(to: now))
        if !isClosed, let pending, pending.isOverdue(at: now) {
            switch pending.kind {
            case .later(_, let onDeadline): answer(pending, with: onDeadline())
            case .parked, .held: checkParked(last: true)
            }
        }
        let (now, awaitsContent): (Instant, Bool) = (now, connection.isPieceAwaited)
        if exchange?.isOverdue(at: now, awaitsContent: awaitsContent) == true { endExchanges() }
        endTurn()
    }
}
