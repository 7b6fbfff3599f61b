// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Reactor
import Synchronization

/// Runs an action at the earliest of the times that it is set to.
///
/// The action sets the alarm again for what is still to come. So one sleeping task stands for
/// thousands of deadlines.
///
/// Calls, consumers, the outbox and the history end what expires with it.
package final class Alarm: Sendable {
    private let next = Mutex(Instant.distantFuture)

    package init() {}

    /// Runs `action` at `time`, unless the alarm is set to an earlier time.
    package func set(to time: Instant, _ action: @escaping @Sendable () async -> Void) {
        let isEarliest = next.withLock { next in
            guard time < next else { return false }
            next = time
            return true
        }
        guard isEarliest else { return }
        Task {
            try? await Task.sleep(for: max(.zero, time - MonotonicClock.now))
            let isNext = next.withLock { next in
                guard next == time else { return false }
                next = .distantFuture
                return true
            }
            if isNext { await action() }
        }
    }
}
