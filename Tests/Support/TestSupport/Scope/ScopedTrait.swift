// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization
package import Testing

/// Runs a few tests at a time, each in a `TestScope` and on threads that it may block.
///
/// Swift Testing starts all tests at once, on as many threads as the machine has cores. The tasks
/// of nodes and servers share these threads: a test that blocks one may stop what it waits for.
package struct ScopedTrait: SuiteTrait, TestTrait, TestScoping {
    package let isRecursive = true

    /// Four times the cores, since most tests wait for a socket, a program or a deadline; half as
    /// many beside real programs, which need the cores themselves.
    private static let turns = Turns(
        limit: (TestRun.isFull ? 2 : 4) * max(2, ProcessInfo.processInfo.activeProcessorCount)
    )

    /// Lets the tests open more descriptors than the 1,024 that most shells permit.
    ///
    /// A test with a thousand connections would leave the others none.
    private static let raisedLimit: Void = {
        let kind = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        getrlimit(kind, &limit)
        limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 65_536))
        setrlimit(kind, &limit)
    }()

    /// How long a test may run before it counts as hanging.
    private static let timeout: Double = {
        // scripts/test sets this for either sanitizer, which makes a test many times slower.
        let isSanitized = ProcessInfo.processInfo.environment["ASAN_OPTIONS"] != nil
        return TestRun.isLong || isSanitized ? 3_600 : 900
    }()

    package func prepare(for test: Test) async throws { try await TestRun.select(test) }

    package func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        Self.raisedLimit
        // The starter copies the table of descriptors once, which must be before any test's socket.
        _ = ProgramStarter.shared
        await Self.turns.begin()
        defer { Self.turns.end() }
        // A blocked thread cannot be cancelled, so a test that hangs ends the run, as in Go.
        let name = test.displayName ?? test.name
        let watchdog = DispatchWorkItem { fatalError("the test \"\(name)\" hangs") }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.timeout, execute: watchdog)
        defer { watchdog.cancel() }
        let start = ContinuousClock.now
        defer { TestRun.note(test, took: start.duration(to: .now)) }
        try await TestLabel.$text.withValue(TestLabel.new()) {
            try await withTaskExecutorPreference(ThreadPool.shared) {
                try await TestScope.run {
                    try await IssueHandlingTrait.compactMapIssues(TestScope.explained)
                        .provideScope(for: test, testCase: testCase, performing: function)
                }
            }
        }
    }
}

extension Trait where Self == ScopedTrait {
    /// Every suite has this trait; `TidyTests` look for it.
    package static var scoped: Self { Self() }
}

/// Lets a limited number of tests run at once.
final class Turns: Sendable {
    private struct State {
        var free: Int
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state: Mutex<State>

    init(limit: Int) { state = Mutex(State(free: limit)) }

    func begin() async {
        await withCheckedContinuation { continuation in
            let isFree = state.withLock { state in
                guard state.free > 0 else {
                    state.waiting.append(continuation)
                    return false
                }
                state.free -= 1
                return true
            }
            if isFree { continuation.resume() }
        }
    }

    /// Gives the turn to the newest that waits.
    ///
    /// That is often the next test of a serialized suite, which would otherwise wait behind all
    /// others after each of its tests.
    func end() {
        state.withLock { state in
            if state.waiting.isEmpty { state.free += 1 }
            return state.waiting.popLast()
        }?.resume()
    }
}
