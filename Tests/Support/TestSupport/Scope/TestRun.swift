// SPDX-License-Identifier: Apache-2.0

import Foundation
package import Testing

/// Which tests this process runs, and how long they are; `scripts/test` sets the variables.
package enum TestRun {
    private static let variables = ProcessInfo.processInfo.environment

    /// `PINGD_REAL_PROGRAMS=1` runs all tests in full length; `only` leaves out the tests that run
    /// the same without the variable.
    private static let selection = variables["PINGD_REAL_PROGRAMS"] ?? ""

    /// Whether `.whenAsked` tests run, and `.longerWhenAsked` tests have their full length.
    package static let isFull = ["1", "only"].contains(selection)

    /// Whether random tests use ten times as many seeds and bytes, or more.
    package static let isLong = variables["PINGD_LONG_TESTS"] == "1"

    /// The seeds of a `.longerWhenAsked` test; the second run leaves out those of the first.
    package static func seeds(short: UInt64, full: UInt64, long: UInt64? = nil) -> ClosedRange<
        UInt64
    > {
        let first: UInt64 = selection == "only" ? short + 1 : 1
        return first...(isLong ? long ?? full : isFull ? full : short)
    }

    /// Whether a test runs, and fails, where a program or a right that it needs is missing.
    package static let requiresPeers = variables["PINGD_REQUIRE_PEERS"] == "1"

    /// Whether the tests that need these programs run.
    package static func has(_ programs: String...) -> Bool {
        requiresPeers || programs.allSatisfy { TestProgram.find($0) != nil }
    }

    /// Whether the tests that mount file systems or make networks run.
    package static let hasNamespaces = requiresPeers || geteuid() == 0 && has("unshare", "ip")

    /// Skips `test` if it belongs to the first run alone.
    static func select(_ test: Test) async throws {
        guard selection == "only", !test.isSuite else { return }
        let isAsked = test.traits.contains { $0 is WhenAskedTrait }
        try await ConditionTrait.enabled(if: isAsked, "scripts/test runs this test")
            .prepare(for: test)
    }

    /// Appends the time of a test case to the file that `PINGD_TEST_TIMES` names.
    ///
    /// Swift Testing's own times include the wait for a turn.
    static func note(_ test: Test, took time: Duration) {
        guard let times else { return }
        let name = "\(test.sourceLocation.fileID): \(test.displayName ?? test.name)"
        try? times.write(contentsOf: Data(String(format: "%.2f\t%@\n", time.seconds, name).utf8))
    }

    private static let times = variables["PINGD_TEST_TIMES"].map { path in
        FileHandle(fileDescriptor: open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644))
    }
}

/// Marks the tests of `scripts/test --peers`.
package struct WhenAskedTrait: SuiteTrait, TestTrait {
    package let isRecursive = true
    fileprivate let hasShortForm: Bool

    package func prepare(for test: Test) async throws {
        // A suite is not skipped itself, so that each of its tests is counted as skipped once.
        guard !hasShortForm, !test.isSuite else { return }
        try await ConditionTrait.enabled(if: TestRun.isFull, "scripts/test --peers runs this test")
            .prepare(for: test)
    }
}

extension Trait where Self == WhenAskedTrait {
    /// For tests that need other programs, root, or much time.
    package static var whenAsked: Self { Self(hasShortForm: false) }

    /// For tests that read `TestRun.isFull`: both runs have them, the first in a short form.
    package static var longerWhenAsked: Self { Self(hasShortForm: true) }
}
