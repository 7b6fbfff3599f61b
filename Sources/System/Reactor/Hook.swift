// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A function that is set after its caller was made, and that any thread may call.
///
/// Use this type in place of a `Mutex` of a closure. Swift wraps such a closure in two more thunks
/// at each `withLock`, so calls get ever slower and finally overflow the stack.
package final class Hook<Argument>: Sendable {
    private struct Function: Sendable {
        let run: @Sendable (Argument) -> Void
    }

    private let function = Mutex<Function?>(nil)

    package init() {}

    package func set(_ body: @escaping @Sendable (Argument) -> Void) {
        function.withLock { $0 = Function(run: body) }
    }

    /// Calls the function without the lock, if it is set.
    package func callAsFunction(_ argument: Argument) { function.withLock { $0 }?.run(argument) }
}
