// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Runs each job at once: on a thread that is free, or on a new one.
final class ThreadPool: TaskExecutor, @unchecked Sendable {
    static let shared = ThreadPool()

    /// How long a thread waits for its next job before it ends.
    private static let idleSeconds = 2.0

    // Guarded by `condition`.
    private var jobs: [UnownedJob] = []
    private var idleThreads = 0
    private let condition = NSCondition()

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let needsThread = condition.withLock {
            jobs.append(job)
            guard jobs.count <= idleThreads else { return true }
            condition.signal()
            return false
        }
        guard needsThread else { return }
        let thread = Thread { [self] in work() }
        // What a program's first thread has; a test may recurse as deeply.
        thread.stackSize = 8 << 20
        thread.start()
    }

    private func work() {
        while let job = next() {
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    /// The oldest job; `nil` if none comes for a while.
    private func next() -> UnownedJob? {
        condition.withLock {
            let deadline = Date(timeIntervalSinceNow: Self.idleSeconds)
            idleThreads += 1
            defer { idleThreads -= 1 }
            while jobs.isEmpty {
                guard condition.wait(until: deadline) else { break }
            }
            return jobs.isEmpty ? nil : jobs.removeFirst()
        }
    }
}
