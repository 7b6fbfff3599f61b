// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Synchronization

/// A thread that runs an `EventLoop`; its mailbox takes jobs even before the start.
package final class LoopThread: Sendable {
    package typealias Body = @Sendable (EventLoop) -> Void

    package let remote: LoopRemote
    private let name: String
    /// Taken by the new thread, because a `Poller` cannot be copied.
    private let poller: Mutex<Poller?>
    private let body = Mutex<Body?>(nil)

    /// `ps -L` shows the first 15 bytes of `name`.
    package init(name: String) throws(Errno) {
        self.name = name
        remote = try LoopRemote()
        poller = Mutex(try EventLoop.poller(for: remote))
    }

    /// Makes a thread and starts it.
    package static func start(name: String, _ body: @escaping Body) throws(Errno) -> LoopRemote {
        let thread = try LoopThread(name: name)
        try thread.start(body)
        return thread.remote
    }

    /// Starts the thread, which creates its loop, calls `body`, and runs until the loop is stopped.
    ///
    /// `body` creates the objects of the loop.
    package func start(_ body: @escaping Body) throws(Errno) {
        self.body.withLock { $0 = body }
        let opaque: UnsafeMutableRawPointer = Unmanaged.passRetained(self).toOpaque()
        var thread = pthread_t()
        let code: Int32 = pthread_create(&thread, nil, { LoopThread.enter($0) }, opaque)
        guard code == 0 else {
            Unmanaged<LoopThread>.fromOpaque(opaque).release()
            throw Errno(code: code)
        }
        pthread_detach(thread)
    }

    private static func enter(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        guard let argument else { return nil }
        Unmanaged<LoopThread>.fromOpaque(argument).takeRetainedValue().run()
        return nil
    }

    private func run() {
        clinux_name_thread(String(name.prefix(15)))
        blockSignals()
        guard let poller = poller.withLock({ $0.take() }) else { return }
        let loop = EventLoop(remote: remote, poller: poller)
        body.withLock { $0.take() }?(loop)
        do throws(Errno) {
            try loop.run()
        } catch {
            // epoll_wait can only fail with EBADF, EFAULT or EINVAL here, which are bugs.
            preconditionFailure("the thread \(name) cannot wait for events: \(error)")
        }
    }

    /// Leaves signals to the main thread, except those that a fault of this thread raises.
    private func blockSignals() {
        var signals = sigset_t()
        sigfillset(&signals)
        for fault in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT] {
            sigdelset(&signals, fault)
        }
        pthread_sigmask(SIG_BLOCK, &signals, nil)
    }
}
