// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor

/// Decides when a request has waited too long for its response.
///
/// After a pause of the process, such as SIGSTOP, the response may be on its way from another
/// thread. The response of the deadline would then be wrong, so the real one gets a moment more.
struct ReplyDeadline {
    /// A deadline that is noticed later than this was missed by a process that had been stopped.
    private static let pauseTolerance = Duration.milliseconds(250)
    private static let timeAfterPause = Duration.seconds(1)

    private(set) var time: Instant
    private var hasExtraTime = false

    init(at time: Instant) { self.time = time }

    mutating func isOverdue(at now: Instant) -> Bool {
        guard time <= now else { return false }
        guard !hasExtraTime, now - time > Self.pauseTolerance else { return true }
        hasExtraTime = true
        time = now + Self.timeAfterPause
        return false
    }
}

/// Waits for a reply in a task, where no connection does: for a request from within the process,
/// and for one whose response is stored whether or not its client stays.
extension Reply {
    /// How often a parked request looks for news.
    private static let lookInterval = Duration.milliseconds(100)

    /// Runs a handler, and returns its response or that of its deadline.
    ///
    /// Waits for at most `limit`. Cancelling the task counts as a client that has left. Returns
    /// `nil` for a stream, and for a parked request without a last response.
    package static func response(
        of handler: (Responder) -> Reply,
        within limit: Duration = .seconds(86_400)
    ) async -> (response: Response, isInTime: Bool)? {
        let (responses, continuation) = AsyncStream<Response?>.makeStream()
        switch handler(Responder { continuation.yield($0) }) {
        case .now(let response): return (response, true)
        case .stream: return nil
        case .parked(_, let deadline, let check):
            var response: Response?
            await (ContinuousClock.now + min(deadline, limit)).wait(every: lookInterval) {
                response = check(false)
                return response != nil
            }
            return (response ?? check(true)).map { ($0, true) }
        case .later(let time, let whenGone, let onDeadline):
            let alarm = Task {
                var deadline = ReplyDeadline(at: MonotonicClock.now + min(time, limit))
                while case let now = MonotonicClock.now, !deadline.isOverdue(at: now) {
                    try await Task.sleep(for: deadline.time - now)
                }
                continuation.yield(nil)
            }
            defer { alarm.cancel() }
            for await response in responses {
                return response.map { ($0, true) } ?? (onDeadline(), false)
            }
            whenGone?()
            return (onDeadline(), false)
        }
    }
}
