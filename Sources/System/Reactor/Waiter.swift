// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// One task's wait for a value that another thread brings.
///
/// The value, the task's cancellation and a timeout race, and the first counts. `finish` tells the
/// loser so, who can then give back what the value holds. A cancelled task gets `nil`, and tidies
/// up itself. So no code of the owner runs in a cancellation, and `finish` is safe under any lock.
@usableFromInline
package struct Waiter<Value: Sendable>: Sendable {
    @usableFromInline let untyped: UntypedWaiter

    @inlinable
    package init() { untyped = UntypedWaiter() }

    package var id: ObjectIdentifier { ObjectIdentifier(untyped) }

    /// Ends the wait, also one that has not begun; returns false if it had ended already.
    @inlinable @discardableResult
    package func finish(with value: Value?) -> Bool { untyped.finish(with: value.map { $0 }) }

    /// Returns the value, or `nil` if the task is cancelled first; call it once.
    @inlinable
    package func wait(isolation: isolated (any Actor)? = #isolation) async -> Value? {
        await untyped.wait().flatMap { $0 as? Value }
    }

    /// Also `nil` after the timeout.
    package func wait(within timeout: Duration) async -> Value? {
        let timer = Task {
            if (try? await Task.sleep(for: timeout)) != nil { finish(with: nil) }
        }
        defer { timer.cancel() }
        return await wait()
    }

    /// Waits for what a callback brings.
    package static func value(
        within timeout: Duration,
        of request: (@escaping @Sendable (Value) -> Void) -> Void
    ) async -> Value? {
        let waiter = Waiter()
        request { waiter.finish(with: $0) }
        return await waiter.wait(within: timeout)
    }
}

extension Task where Failure == Never {
    /// `nil` after the timeout, as when a disk hangs; the task goes on.
    @discardableResult
    package func value(within timeout: Duration) async -> Success? {
        await Waiter.value(within: timeout) { finish in
            Task<Void, Never> { finish(await value) }
        }
    }
}

/// The state of a `Waiter`.
///
/// It is not generic, because each step would look up its types. That took a fifth of the
/// instructions of a job.
@usableFromInline
final class UntypedWaiter: Sendable {
    private enum State {
        case open(CheckedContinuation<(any Sendable)?, Never>?)
        case ended((any Sendable)?)
    }

    private let state = Mutex(State.open(nil))

    @usableFromInline
    init() {}

    @usableFromInline @discardableResult
    func finish(with value: (any Sendable)?) -> Bool {
        let former: State = state.withLock { state in
            guard case .open(let task) = state else { return .ended(nil) }
            return exchange(&state, with: .ended(task == nil ? value : nil))
        }
        guard case .open(let task) = former else { return false }
        task?.resume(returning: value)
        return true
    }

    @usableFromInline
    func wait(isolation: isolated (any Actor)? = #isolation) async -> (any Sendable)? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { task in
                let former: State = state.withLock { state in
                    guard case .open = state else { return exchange(&state, with: .ended(nil)) }
                    return exchange(&state, with: .open(task))
                }
                if case .ended(let value) = former { task.resume(returning: value) }
            }
        } onCancel: {
            finish(with: nil)
        }
    }
}

/// Waiters, each under a number.
///
/// It has no lock. Keep it under the lock of the state that the tasks wait for, so that no value
/// is missed between checking that state and `add`.
@usableFromInline
package struct WaiterTable<Value: Sendable>: Sendable {
    private var waiters: [UInt64: UntypedWaiter] = [:]
    private var last: UInt64 = 0

    package init() {}

    package var isEmpty: Bool { waiters.isEmpty }

    /// Returns the waiter's number, by default the next one from 1 on.
    @discardableResult
    package mutating func add(_ waiter: Waiter<Value>, as number: UInt64? = nil) -> UInt64 {
        last += 1
        waiters[number ?? last] = waiter.untyped
        return number ?? last
    }

    /// Removes a waiter and gives it the value; returns false if no task takes that.
    @inlinable @discardableResult
    package mutating func finish(_ number: UInt64, with value: Value?) -> Bool {
        take(number)?.finish(with: value.map { $0 }) == true
    }

    @usableFromInline
    mutating func take(_ number: UInt64) -> UntypedWaiter? { waiters.removeValue(forKey: number) }

    /// Ends every wait without a value.
    package mutating func finishAll() {
        guard !waiters.isEmpty else { return }
        for waiter in exchange(&waiters, with: [:]).values { waiter.finish(with: nil) }
    }

    /// Removes a waiter without waking it, and returns whether there was one.
    @discardableResult
    package mutating func remove(_ number: UInt64) -> Bool { take(number) != nil }
}
