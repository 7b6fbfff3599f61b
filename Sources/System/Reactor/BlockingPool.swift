// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import Synchronization

/// Threads for work that may block, such as a disk or the resolver; they start as they are needed,
/// and end with the pool.
///
/// Each key has a queue, and only a few of the threads. Half of all threads are kept for keys that
/// have none, and the first thread of a key that hangs does not count. So disks or names that hang
/// leave threads for the others, however many they are. With one thread, a key's jobs run in order.
package final class BlockingPool: Sendable {
    package typealias Job = @Sendable () -> Void

    private struct Queue {
        var jobs: Deque<Job> = []
        var running: Int = 0
        /// When the first of the running jobs began, or when one last ended.
        var lastProgress: Instant = .origin
    }

    private struct State {
        var queues: [String: Queue] = [:]
        var idle: [LoopRemote] = []
        var threads: Int = 0

        /// Takes a job of the key that has the fewest threads.
        mutating func next(below limit: Int) -> (key: String, job: Job)? {
            let further: Int = queues.values.reduce(0) { $0 + max(0, $1.running - 1) }
            let allowed: Int = further < BlockingPool.furtherLimit ? limit : 1
            let neediest = queues.lazy.filter { !$1.jobs.isEmpty && $1.running < allowed }
                .min { $0.value.running < $1.value.running }?.key
            guard let key = neediest, let job = queues[key]?.jobs.popFirst() else { return nil }
            if queues[key]?.running == 0 { queues[key]?.lastProgress = MonotonicClock.now }
            queues[key]?.running += 1
            return (key, job)
        }

        /// How many threads the jobs may have now, with at most `limit` for each key.
        func wantedThreads(below limit: Int) -> Int {
            let hangsBefore: Instant = MonotonicClock.now - BlockingPool.hangTime
            var (further, hanging): (Int, Int) = (0, 0)
            for queue in queues.values {
                further += min(queue.running + queue.jobs.count, limit) - 1
                if queue.running > 0, queue.lastProgress < hangsBefore { hanging += 1 }
            }
            let wanted: Int = queues.count + min(further, BlockingPool.furtherLimit)
            return min(wanted, BlockingPool.threadLimit + min(hanging, BlockingPool.hangingLimit))
        }

        mutating func endJob(of key: String) {
            queues[key]?.running -= 1
            queues[key]?.lastProgress = MonotonicClock.now
            if queues[key]?.running == 0, queues[key]?.jobs.isEmpty == true { queues[key] = nil }
        }
    }

    private static let threadLimit: Int = 64
    /// The most threads of all keys beyond the first of each.
    private static let furtherLimit: Int = threadLimit / 2
    private static let hangTime: Duration = .seconds(1)
    /// The most threads beyond `threadLimit`: one for each instance that a node can have.
    private static let hangingLimit: Int = 1_000

    private let name: String
    private let threadsOfKey: Int
    private let waitingLimit: Int
    private let state = Mutex(State())

    /// - `waitingLimit`: the most jobs of one key that wait; `offer` refuses further ones.
    package init(name: String, threadsOfKey: Int = 1, waitingLimit: Int = .max) {
        self.name = name
        self.threadsOfKey = threadsOfKey
        self.waitingLimit = waitingLimit
    }

    deinit { for thread in state.withLock({ $0.idle }) { thread.post { $0.stop() } } }

    /// Runs new work; returns false if too many jobs wait, or if no thread can be started.
    package func offer(for key: String = "", _ job: @escaping Job) -> Bool {
        let isAccepted = state.withLock { state in
            if state.threads == 0, let first = startThread(&state) { state.idle.append(first) }
            return state.threads > 0 && state.queues[key]?.jobs.count ?? 0 < waitingLimit
        }
        if isAccepted { run(for: key, job) }
        return isAccepted
    }

    /// Runs a job whose caller has only one at a time; one that `isUrgent` passes the queue.
    ///
    /// If no thread can be started, the job waits, and the next one tries again.
    package func run(for key: String = "", isUrgent: Bool = false, _ job: @escaping Job) {
        let thread: LoopRemote? = state.withLock { state in
            if isUrgent {
                state.queues[key, default: Queue()].jobs.prepend(job)
            } else {
                state.queues[key, default: Queue()].jobs.append(job)
            }
            // Each waiting job has a thread on its way already.
            let busy = state.threads - state.idle.count
            guard busy < state.wantedThreads(below: threadsOfKey) else { return nil }
            return state.idle.popLast() ?? startThread(&state)
        }
        thread?.post { [self] loop in work(on: loop.remote) }
    }

    private func startThread(_ state: inout State) -> LoopRemote? {
        let started = try? LoopThread.start(name: name) { _ in }
        if started != nil { state.threads += 1 }
        return started
    }

    private func work(on thread: LoopRemote) {
        var ended: String?
        while let (key, job) = take(after: ended, on: thread) {
            job()
            ended = key
        }
    }

    private func take(after ended: String?, on thread: LoopRemote) -> (String, Job)? {
        state.withLock { state in
            if let ended { state.endJob(of: ended) }
            let next = state.next(below: threadsOfKey)
            if next == nil { state.idle.append(thread) }
            return next
        }
    }
}
