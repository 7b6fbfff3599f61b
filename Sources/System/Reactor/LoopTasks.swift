// SPDX-License-Identifier: Apache-2.0

/// Runs tasks between the other jobs of a loop, so they must be as short as those.
///
/// A task on the pool needs a thread woken at each step, which costs more than most steps.
extension LoopRemote: TaskExecutor {
    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isPosted: Bool = post { _ in job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        // A task may outlive the loop.
        if !isPosted { globalConcurrentExecutor.enqueue(job) }
    }
}

/// Decides by their size which tasks stay on a loop; the others would delay its visitors.
package enum ShortWork {
    /// The size from which work goes to the pool; 32 KiB of JSON or jobs take some 100 µs.
    package static let byteLimit: Int = 32 << 10

    /// This thread's loop, if it never blocks and the work is short; `nil` stands for the pool.
    package static func executor(for bytes: Int = 0) -> (any TaskExecutor)? {
        guard bytes < byteLimit, let loop = EventLoop.current, loop.gathersWakes else { return nil }
        return loop.remote
    }

    /// Does a step of a task, whose size was not known at its start, on the pool if it is long.
    package static func run<Value: Sendable>(bytes: Int, _ work: @Sendable () -> Value) async
        -> Value
    {
        guard bytes >= byteLimit, EventLoop.current != nil else { return work() }
        return await withTaskExecutorPreference(globalConcurrentExecutor) { work() }
    }
}
