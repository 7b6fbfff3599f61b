// SPDX-License-Identifier: Apache-2.0

import BuiltPrograms
import Glibc
import TestThreads
import Testing

/// Tests that hold up no other test.
@Suite(.threadPool) struct SuiteTests {
    @Test func `every suite runs on threads that it may block`() {
        var suites = 0
        for file in SourceTree.tests where file.lines.contains(where: { $0.contains("@Test") }) {
            // Tests in an extension have the traits of the suite that it extends.
            let declarations = file.lines.enumerated().filter { _, line in
                ["@Suite", "struct ", "final class ", "enum "].contains(where: line.hasPrefix)
                    && (line.contains("@Suite") || line.contains("Tests"))
            }
            for (index, line) in declarations where !line.hasPrefix("struct") {
                let traits = file.lines[index...].prefix(4).joined()
                #expect(traits.contains(".threadPool"), "\(file.path):\(index + 1)")
                suites += 1
            }
            for (index, line) in declarations where line.hasPrefix("struct") {
                let before = index > 0 ? file.lines[index - 1] : ""
                #expect(
                    before.hasSuffix(")"),
                    "\(file.path):\(index + 1) has no @Suite(.threadPool)"
                )
            }
        }
        #expect(suites > 100, "the rules do not see the suites")
    }

    /// Any other way lends the sockets of all running tests to the new process.
    @Test func `tests start programs only through ProgramStarter`() {
        let starters = SourceTree.tests.filter { file in
            file.code.contains { $0.contains(" Process(") || $0.contains("posix_spawn") }
        }
        #expect(starters.map(\.path) == ["Tests/TestThreads/ProgramStarter.swift"])
    }

    @Test(.whenAsked) func `a program gets no descriptor of another test`() throws {
        // Not closed on exec, so the program would keep what it got.
        let other = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        try #require(other >= 0)
        defer { close(other) }
        let listed = try BuiltProgram(path: "/bin/sh").run(["-c", "ls /proc/$$/fd; :"])
        #expect(listed == .init(status: 0, output: "0\n1\n2\n", errors: ""))
    }
}
