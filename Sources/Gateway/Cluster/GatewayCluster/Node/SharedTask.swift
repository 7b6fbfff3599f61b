// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Synchronization

/// Gives all callers within a short time the result of one task, so that a flood of requests does
/// not become a flood of work.
package final class SharedTask<Value: Sendable>: Sendable {
    private let sharingTime: Duration
    private let latest = Mutex<(start: Instant, task: Task<Value, Never>)?>(nil)

    /// `sharingTime` counts from the start of a task.
    package init(for sharingTime: Duration) { self.sharingTime = sharingTime }

    /// Returns the result of the latest task, or starts `work` if that task is too old.
    package func value(of work: @escaping @Sendable () async -> Value) async -> Value {
        let now = MonotonicClock.now
        let task: Task<Value, Never> = latest.withLock { latest in
            if let latest, now - latest.start < sharingTime { return latest.task }
            let task = Task { await work() }
            latest = (now, task)
            return task
        }
        return await task.value
    }
}
