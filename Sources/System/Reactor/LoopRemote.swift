// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Synchronization

/// The mailbox of a loop, through which other threads hand it work.
package final class LoopRemote: Sendable {
    /// Runs on the loop's thread.
    package typealias Job = @Sendable (EventLoop) -> Void

    /// Most jobs for which the emptied mailbox reserves room.
    private static let reservedJobs = 64

    private struct State {
        var jobs: [Job] = []
        var refusesJobs = false
        var isClosed = false
        var closeHandlers: [@Sendable () -> Void] = []
    }

    private let state = Mutex(State())
    /// An eventfd that is written to and never read: the loop watches it with `EPOLLET`.
    private let wakeup: Descriptor
    /// Whether the loop waits, and must be woken for new jobs.
    private let isWaiting = Atomic(false)

    init() throws(Errno) {
        let flags = Int32(EFD_CLOEXEC | EFD_NONBLOCK)
        wakeup = Descriptor(adopting: try systemCall { eventfd(0, flags) })
    }

    var wakeNumber: Int32 { wakeup.number }

    /// Queues `job` behind earlier ones.
    ///
    /// - Parameters:
    ///   - bytes: how much it moves. A loop that waits begins large jobs at once, and others
    ///     together with the next ones (`LateWakes`).
    ///   - job: what to do on the loop's thread.
    /// - Returns: false if the loop has ended and the job will not run.
    @discardableResult
    package func post(moving bytes: Int = 0, _ job: @escaping Job) -> Bool {
        let accepted = state.withLock { state in
            guard !state.refusesJobs else { return false }
            state.jobs.append(job)
            return true
        }
        // A loop that is awake looks into its mailbox before it waits.
        guard accepted, isWaiting.load(ordering: .sequentiallyConsistent) else { return accepted }
        LateWakes.wake(self, toMove: bytes)
        return true
    }

    func wakeIfWaiting() {
        guard isWaiting.exchange(false, ordering: .sequentiallyConsistent) else { return }
        var one: UInt64 = 1
        // Can only fail when the counter is full, after 2⁶⁴ calls.
        _ = write(wakeup.number, &one, 8)
    }

    /// Announces that the loop is about to wait.
    ///
    /// - Returns: false if there are jobs, and the loop must not wait.
    func prepareToWait() -> Bool {
        // In this order: `post` either queues its job before the look below, or finds `isWaiting`.
        isWaiting.store(true, ordering: .sequentiallyConsistent)
        let mayWait = state.withLock { $0.jobs.isEmpty }
        if !mayWait { hasWoken() }
        return mayWait
    }

    func hasWoken() { isWaiting.store(false, ordering: .relaxed) }

    func takeJobs() -> [Job] {
        state.withLock { state in
            guard !state.jobs.isEmpty else { return [] }
            let jobs = state.jobs
            state.jobs = []
            // The next turn may bring as many: one allocation instead of one for each doubling.
            state.jobs.reserveCapacity(min(jobs.count, Self.reservedJobs))
            return jobs
        }
    }

    /// Runs `action` on the loop's thread when the loop ends; at once if it has ended.
    package func whenClosed(_ action: @escaping @Sendable () -> Void) {
        let isClosed = state.withLock { state in
            if !state.isClosed { state.closeHandlers.append(action) }
            return state.isClosed
        }
        if isClosed { action() }
    }

    /// Takes the last jobs: `post` has promised that they run, and refuses all others from now on.
    func refuseJobs() -> [Job] {
        state.withLock { state in
            defer { state.jobs = [] }
            state.refusesJobs = true
            return state.jobs
        }
    }

    /// Tells those who wait for the end.
    func close() {
        let handlers = state.withLock { state in
            defer { state = State(refusesJobs: true, isClosed: true) }
            return state.closeHandlers
        }
        for handler in handlers { handler() }
    }
}

/// Resumes a task when its last reference is gone: after the jobs that hold it have run, or when a
/// loop that has ended drops them.
package final class ResumeOnRelease: Sendable {
    private let continuation: CheckedContinuation<Void, Never>

    package init(_ continuation: CheckedContinuation<Void, Never>) {
        self.continuation = continuation
    }

    deinit { continuation.resume() }
}
