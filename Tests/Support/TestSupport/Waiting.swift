// SPDX-License-Identifier: Apache-2.0

import Foundation

/// What a test could not go on after, in a sentence.
package struct TestFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

extension Duration {
    /// The default limit of every wait; a test that passes never reaches it.
    ///
    /// Gossip can be lost, and only the next push/pull repairs that.
    package static let waitLimit: Duration = .seconds(120)

    /// For functions that take a floating-point number of seconds.
    package var seconds: Double { self / .seconds(1) }
}

/// Checks `condition` until it holds, where no event reports a change.
///
/// - Throws: `TestFailure` at the limit, and what `condition` throws.
package func eventually(
    _ what: @autoclosure () -> String = "the condition",
    within limit: Duration = .waitLimit,
    file: StaticString = #fileID,
    line: Int = #line,
    _ condition: () throws -> Bool
) throws {
    let polling = Polling(limit: limit, caller: "\(file):\(line)")
    while try !condition() { pause(for: try polling.nextPause(what)) }
}

/// The same for tasks; it ends when the task is cancelled.
package func eventually(
    _ what: @autoclosure () -> String = "the condition",
    within limit: Duration = .waitLimit,
    file: StaticString = #fileID,
    line: Int = #line,
    _ condition: () async throws -> Bool
) async throws {
    let polling = Polling(limit: limit, caller: "\(file):\(line)")
    while try await !condition() { try await ContinuousClock().sleep(for: polling.nextPause(what)) }
}

/// Blocks the thread, to pace a load or to be a slow peer.
///
/// No result may depend on the length.
package func pause(for duration: Duration) {
    _ = poll(nil, 0, Int32(duration / .milliseconds(1)))
}

/// Runs `work`, and cancels it at the limit.
package func within<Value: Sendable>(
    _ limit: Duration = .waitLimit,
    file: StaticString = #fileID,
    line: Int = #line,
    _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        group.addTask(operation: work)
        group.addTask {
            try await ContinuousClock().sleep(for: limit)
            throw TestFailure("\(file):\(line): no result within \(limit)")
        }
        defer { group.cancelAll() }
        return try await group.next()!
    }
}

/// Runs `work` beside the test, on a thread that it may block.
///
/// A plain task would hold one of the few threads on which the nodes of all tests answer.
package func inBackground<Value: Sendable>(
    _ work: @escaping @Sendable () throws -> Value
) -> Task<Value, any Error> {
    Task(executorPreference: ThreadPool.shared) { try work() }
}

/// The pauses of `eventually`, which grow so that a long wait takes little CPU time.
private struct Polling {
    let limit: Duration
    let caller: String
    private let start = ContinuousClock.now

    func nextPause(_ what: () -> String) throws -> Duration {
        let waited = start.duration(to: .now)
        guard waited < limit else {
            throw TestFailure("\(caller): waited \(limit) in vain for \(what())")
        }
        return min(max(waited / 8, .milliseconds(1)), .milliseconds(100))
    }
}

/// A value that other threads change, and that a test can wait for.
package final class Watched<Value>: @unchecked Sendable {
    // Guarded by `condition`.
    private var stored: Value
    private let condition = NSCondition()

    package init(_ value: Value) { stored = value }

    package var value: Value { condition.withLock { stored } }

    @discardableResult
    package func update<Result>(_ change: (inout Value) -> Result) -> Result {
        condition.withLock {
            defer { condition.broadcast() }
            return change(&stored)
        }
    }

    /// The first result of `find`, which sees the value after each change; `nil` at the limit.
    package func wait<Found>(
        within limit: Duration = .waitLimit,
        for find: (Value) -> Found?
    ) -> Found? {
        let deadline = Date(timeIntervalSinceNow: limit.seconds)
        return condition.withLock {
            while true {
                if let found = find(stored) { return found }
                guard condition.wait(until: deadline) else { return find(stored) }
            }
        }
    }
}

extension AsyncStream where Element: Sendable {
    /// Waits for the next element; `nil` if the stream ends or the task is cancelled.
    package func next() async -> Element? {
        var elements = makeAsyncIterator()
        return await elements.next()
    }
}
