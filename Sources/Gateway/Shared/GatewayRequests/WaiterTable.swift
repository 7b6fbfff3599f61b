// SPDX-License-Identifier: Apache-2.0

/// The tasks that wait for results, each under a key.
///
/// It has no lock. Keep it under the lock of the state that the tasks wait for, so that no result
/// is missed between checking that state and `add`.
package struct WaiterTable<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private var waiters: [Key: AsyncStream<Value>.Continuation] = [:]

    package init() {}

    /// Adds a waiter under a new key; read its results outside the lock.
    package mutating func add(_ key: Key) -> AsyncStream<Value> {
        let (results, waiter) = AsyncStream<Value>.makeStream()
        waiters[key] = waiter
        return results
    }

    package func contains(_ key: Key) -> Bool { waiters[key] != nil }

    /// Gives a waiter one of several results.
    func yield(_ value: Value, to key: Key) { waiters[key]?.yield(value) }

    /// Gives a waiter its last result, and removes it.
    package mutating func finish(_ key: Key, with value: Value) {
        guard let waiter = waiters.removeValue(forKey: key) else { return }
        waiter.yield(value)
        waiter.finish()
    }

    /// Ends every wait without a further result.
    package mutating func finishAll() {
        for waiter in waiters.values { waiter.finish() }
        waiters = [:]
    }

    /// Removes a waiter without waking it, and returns whether there was one.
    @discardableResult
    package mutating func remove(_ key: Key) -> Bool { waiters.removeValue(forKey: key) != nil }
}

extension AsyncStream where Element: Sendable {
    /// Waits for the next element; `nil` if the stream ends or the task is cancelled.
    package func next() async -> Element? {
        var elements = makeAsyncIterator()
        return await elements.next()
    }

    /// Waits for the next element; also `nil` after the timeout, which ends the stream.
    package func next(within timeout: Duration) async -> Element? {
        await withTaskGroup(of: Element?.self) { group in
            group.addTask { await next() }
            group.addTask {
                try? await Task.sleep(for: timeout)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}
