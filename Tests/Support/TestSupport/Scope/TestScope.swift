// SPDX-License-Identifier: Apache-2.0

import Synchronization
import Testing

/// Ends the programs, nodes, servers and files of a test, however the test ends.
package final class TestScope: Sendable {
    private struct State {
        var endings: [@Sendable () async -> Void] = []
        var programs: [RunningProgram] = []
        var hasReported = false
    }

    @TaskLocal private static var current: TestScope?

    /// The last lines of each program that a failure shows.
    private static let reportedLines = 15

    private let state = Mutex(State())

    /// Runs `body` in a scope of its own; for a round of a loop.
    ///
    /// `.scoped` does it for each test.
    package static func run(_ body: () async throws -> Void) async throws {
        let scope = TestScope()
        var failure: (any Error)?
        do { try await $current.withValue(scope) { try await body() } } catch { failure = error }
        while let ending = scope.state.withLock({ $0.endings.popLast() }) { await ending() }
        if let failure { throw failure }
    }

    /// Runs `ending` when the present scope ends, before those that were added earlier.
    package static func atEnd(_ ending: @escaping @Sendable () async -> Void) {
        guard let current else { preconditionFailure("no test of a .scoped suite is running") }
        current.state.withLock { $0.endings.append(ending) }
    }

    /// Kills `program` when the present scope ends, and shows its output if the test fails.
    static func keep(_ program: RunningProgram) {
        atEnd { program.kill() }
        current?.state.withLock { $0.programs.append(program) }
    }

    /// Adds to a test's first issue what its programs wrote last.
    static func explained(_ issue: Issue) -> Issue {
        let programs: [RunningProgram]? = current?.state.withLock { state in
            defer { state.hasReported = true }
            return state.hasReported ? [] : state.programs
        }
        let lines = (programs ?? []).flatMap { program in
            [program.output, program.errors].flatMap { $0.lines().suffix(reportedLines) }
                .map { "\(program.name): \($0.prefix(300))" }
        }
        var issue = issue
        if !lines.isEmpty { issue.comments.append("\(lines.joined(separator: "\n"))") }
        return issue
    }
}
