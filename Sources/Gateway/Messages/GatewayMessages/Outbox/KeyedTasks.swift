// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Runs at most one task for each key, such as a member whose batches must arrive in order.
///
/// A task that is woken while it runs takes another step before it ends. Otherwise a message that
/// is added just after the task has found the outbox empty would stay there.
///
/// `EventOutbox`, `KeyFollower` and `OutboxDriver` each have one.
final class KeyedTasks: Sendable {
    private enum Job: Hashable {
        case key(String)
        case checkMembers
    }

    /// The jobs that have a task, and whether each was woken since its last step began.
    private let running = Mutex<[Job: Bool]>([:])

    /// Makes sure that `step` is called for a key after this call has begun.
    ///
    /// `step` returns whether it must be called again. A task that runs already keeps its function,
    /// so always pass the same.
    func wake(
        _ key: String,
        on executor: (any TaskExecutor)? = nil,
        _ step: @escaping @Sendable (String) async -> Bool
    ) {
        run(.key(key), on: executor) { await step(key) }
    }

    /// Calls `check` in a task, to wake the members that are back; one call covers many changes.
    func membersChanged(_ check: @escaping @Sendable () -> Void) {
        run(.checkMembers) {
            check()
            return false
        }
    }

    private func run(
        _ job: Job,
        on executor: (any TaskExecutor)? = nil,
        _ step: @escaping @Sendable () async -> Bool
    ) {
        guard running.withLock({ $0.updateValue(true, forKey: job) }) == nil else { return }
        Task(executorPreference: executor) { [self] in
            var hasMore = true
            while beginStep(of: job, hasMore: hasMore) { hasMore = await step() }
        }
    }

    /// Returns whether the job takes another step; if not, its task counts as ended.
    private func beginStep(of job: Job, hasMore: Bool) -> Bool {
        running.withLock { running in
            let continues = hasMore || running[job] == true
            running[job] = continues ? false : nil
            return continues
        }
    }
}
