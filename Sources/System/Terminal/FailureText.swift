// SPDX-License-Identifier: Apache-2.0

import Glibc

/// What a program tells a person about a failure: what went wrong, and what to do.
package struct FailureText: Equatable, Sendable {
    package let problem: String
    /// `nil` only if `problem` is a lower layer's sentence, which contains the next step.
    package let nextStep: String?

    package init(_ problem: String, nextStep: String) {
        self.problem = problem
        self.nextStep = nextStep
    }

    /// Passes on the sentence of another error.
    package init(quoting sentence: String) {
        problem = sentence
        nextStep = nil
    }

    /// One line, with the next step behind a semicolon.
    package var sentence: String { nextStep.map { "\(problem); \($0)" } ?? problem }
}

extension FailureText {
    package static func unreadable(_ path: String, errno: Int32) -> FailureText {
        FailureText("cannot read \(path): \(SystemText.of(errno))", nextStep: step(forFile: errno))
    }

    package static func unwritable(_ path: String, errno: Int32) -> FailureText {
        FailureText("cannot write \(path): \(SystemText.of(errno))", nextStep: step(forFile: errno))
    }

    /// For bytes that `InputFile.text` refuses; names the first line with such bytes.
    package static func notUTF8(_ path: String, _ bytes: [UInt8]) -> FailureText {
        let lines = bytes.split(separator: 0x0A, omittingEmptySubsequences: false)
        let line: Int = 1 + (lines.firstIndex { InputFile.text(Array($0)) == nil } ?? 0)
        return FailureText("\(path):\(line): not UTF-8", nextStep: "save the file in UTF-8")
    }

    private static func step(forFile errno: Int32) -> String {
        switch errno {
        case ENOENT, ENOTDIR: "check the path"
        case EACCES, EPERM, EROFS: "change its permissions, or name another file"
        case ENOSPC, EDQUOT, EFBIG: "make room on the disk"
        default: "name another file"
        }
    }
}
