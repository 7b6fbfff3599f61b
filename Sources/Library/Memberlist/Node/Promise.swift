// SPDX-License-Identifier: Apache-2.0

import Reactor
import Synchronization

/// A result that the node's thread owes to another thread.
///
/// The first value counts; later ones are ignored. A promise that is dropped, because the node has
/// shut down before it came to the request, fulfils itself with `ifNodeEnds`. So every request gets
/// an answer.
final class Promise<Value: Sendable>: Sendable {
    private let fallback: Value
    private let completion: Mutex<(@Sendable (Value) -> Void)?>

    init(ifNodeEnds fallback: Value, _ completion: @escaping @Sendable (Value) -> Void) {
        self.fallback = fallback
        self.completion = Mutex(completion)
    }

    deinit { fulfil(fallback) }

    func fulfil(_ value: Value) {
        let completion = completion.withLock { $0.take() }
        completion?(value)
    }
}

extension Promise {
    /// Waits for the promise that `request` receives, or for the cancellation of the task.
    ///
    /// If the task is cancelled already, `request` is not called.
    static func wait(
        ifNodeEnds fallback: Value,
        ifCancelled cancelled: Value,
        _ request: (Promise) -> Void
    ) async -> Value {
        guard !Task.isCancelled else { return cancelled }
        let waiter = Waiter<Value>()
        request(Promise(ifNodeEnds: fallback) { waiter.finish(with: $0) })
        return await waiter.wait() ?? cancelled
    }
}

/// The errors that every request to a node's thread can have.
protocol RequestError: Error {
    static var stopped: Self { get }
    static var cancelled: Self { get }
}

extension SendError: RequestError {}
extension BroadcastError: RequestError {}
extension PingError: RequestError {}
extension UpdateError: RequestError {}
extension LeaveError: RequestError {}

extension Node {
    /// Runs `work` on the node's thread, and waits for its answer.
    ///
    /// Cancelling the task ends the wait, not the work.
    func request<Value: Sendable, Failure: RequestError>(
        _ work: @escaping @Sendable (NodeLoop, Promise<Result<Value, Failure>>) -> Void
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await Promise.wait(
            ifNodeEnds: .failure(.stopped),
            ifCancelled: .failure(.cancelled)
        ) { answer in
            post { work($0, answer) }
        }
        return try result.get()
    }

    /// Runs `work` on the node's thread, and waits for its answer, also in a cancelled task.
    func answer<Value: Sendable>(
        ifStopped fallback: Value,
        _ work: @escaping @Sendable (NodeLoop, Promise<Value>) -> Void
    ) async -> Value {
        await withCheckedContinuation { continuation in
            let answer = Promise(ifNodeEnds: fallback) { continuation.resume(returning: $0) }
            post { work($0, answer) }
        }
    }
}
