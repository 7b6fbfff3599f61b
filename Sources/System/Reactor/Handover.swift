// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Carries a value that cannot be copied, such as a socket, in a closure to another thread.
package final class Handover<Value: ~Copyable>: Sendable {
    private let value: Mutex<Value?>

    package init(_ value: consuming sending Value) { self.value = Mutex(consume value) }

    /// Returns the value at the first call.
    package func take() -> sending Value? { value.withLock { $0.take() } }
}
