// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// Ends what takes too long, with one timer for each connection.
extension Session {
    /// Sets the timer for the next deadline.
    ///
    /// A timer that is too early stays, and is set again when it fires: this saves a timer for each
    /// request.
    func arm(_ deadline: Instant?) {
        var next = deadline
        if let deadline = pending?.deadline { next = min(next ?? deadline, deadline) }
        if let deadline = exchange?.deadline { next = min(next ?? deadline, deadline) }
        guard let next else { return }
        if let timer {
            guard next < timer.instant else { return }
            server.loop.cancel(timer.id)
        }
        timer = (server.loop.schedule(at: next, for: self), next)
    }

    func endWhatIsOverdue() {
        timer = nil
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
            case .parked: checkParked(last: true)
            }
        }
        checkExchangeDeadline()
        endTurn()
    }

    /// Ends stalled connections before their time, if they hold too much memory together.
    func evictSlowReaders() {
        let bytes: Int = connection.ownUnsentCount
        for id in server.slowReaders.note(bytes, for: id, lastWrite: connection.lastWrite) {
            server.counters.count { $0.writeStalls += 1 }
            server.sessions[id]?.close()
        }
    }
}
