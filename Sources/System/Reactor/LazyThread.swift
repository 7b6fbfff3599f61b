// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// An event loop for timers and work that may block, which starts with its first use.
package struct LazyThread: ~Copyable, Sendable {
    private let name: String
    private let remote = Mutex<LoopRemote?>(nil)

    package init(name: String) { self.name = name }

    deinit { running?.post { $0.stop() } }

    /// `nil` until `start()` has succeeded.
    package var running: LoopRemote? { remote.withLock { $0 } }

    /// Starts the thread unless it runs.
    @discardableResult
    package func start() throws(Errno) -> LoopRemote {
        try remote.withLock { remote throws(Errno) in
            if let remote { return remote }
            let started: LoopRemote = try LoopThread.start(name: name) { _ in }
            remote = started
            return started
        }
    }
}
