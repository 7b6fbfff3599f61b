// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

/// Tests that hold up no other test.
@Suite(.scoped) struct SuiteTests {
    @Test func `every suite has a scope, and threads that it may block`() {
        var suites = 0
        for file in SourceTree.tests where file.lines.contains(where: { $0.contains("@Test") }) {
            // Tests in an extension have the traits of the suite that it extends.
            let declarations = file.lines.enumerated().filter { _, line in
                ["@Suite", "struct ", "final class ", "enum "].contains(where: line.hasPrefix)
                    && (line.contains("@Suite") || line.contains("Tests"))
            }
            for (index, line) in declarations where !line.hasPrefix("struct") {
                let traits = file.lines[index...].prefix(4).joined()
                #expect(traits.contains(".scoped"), "\(file.path):\(index + 1)")
                suites += 1
            }
            for (index, line) in declarations where line.hasPrefix("struct") {
                let before = index > 0 ? file.lines[index - 1] : ""
                #expect(
                    before.hasSuffix(")"),
                    "\(file.path):\(index + 1) has no @Suite(.scoped)"
                )
            }
        }
        #expect(suites > 100, "the rules do not see the suites")
    }

    /// The ways of `TestSupport` have deadlines, end with the test, and keep tests apart.
    @Test(arguments: [
        (["Process(", "posix_spawn"], "TestProgram"),
        (["socket(AF_"], "TestSocket"),
        (["Task.sleep", "Thread.sleep", "usleep(", "nanosleep(", "poll(nil"], "eventually"),
        (["temporaryDirectory", "NSTemporaryDirectory"], "Temporary"),
        (["Task.detached"], "inBackground"),
        (["bindPort = 0"], "TestPort"),
    ])
    func `tests do such things only through TestSupport`(ways: [String], instead: String) {
        for file in SourceTree.tests where file.target != "TestSupport" {
            for way in file.words(among: ways) {
                // Not at the end of a longer name, such as `NodeProcess(`.
                let lines = file.code.filter { code in
                    code.ranges(of: way).contains { code[..<$0.lowerBound].last?.isLetter != true }
                }
                #expect(lines == [], "\(file.path): use \(instead)")
            }
        }
    }

    /// Tests often run as root, where a program's mistake would replace the machine's device.
    @Test func `no test uses a device file`() {
        let devices = ["null", "full", "zero", "tty"].map { "/dev/" + $0 }
        for file in SourceTree.tests {
            for device in file.words(among: devices) {
                // `ReleasedTests` cut a device out of a recorded command.
                let lines = file.lines.filter { $0.contains(device) && !$0.contains("separatedBy") }
                #expect(lines == [], "\(file.path): use Temporary")
            }
        }
    }

    @Test func `a program gets no descriptor of another test`() throws {
        // Not closed on exec, so the program would keep what it got.
        let other = dup(STDERR_FILENO)
        try #require(other >= 0)
        defer { close(other) }
        let listed = try TestProgram(path: "/bin/sh").run(["-c", "ls /proc/$$/fd; :"])
        #expect(listed == .init(status: 0, output: "0\n1\n2\n", errors: ""))
    }
}
