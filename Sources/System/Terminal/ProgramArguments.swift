// SPDX-License-Identifier: Apache-2.0

import CLinux

/// The words of the command line behind the program's name.
///
/// `CommandLine.arguments` searches this process's memory for them, with the help of `/proc`. It is
/// empty where `/proc` is not mounted, or after a preloaded library has set a variable, and a
/// program that was given settings would start without them.
///
/// pingd and pingctl read their arguments here.
package enum ProgramArguments {
    /// An argument that is not text, such as a file's name in Latin-1.
    package struct NotUTF8: Error, Equatable {
        /// Counted from 1.
        let position: Int
        /// The argument, with U+FFFD in place of what is not UTF-8.
        let shown: String

        package var sentence: String {
            "argument \(position) is not UTF-8: \"\(shown)\""
        }
    }

    package static func read() throws(NotUTF8) -> [String] {
        var count: Int32 = 0
        guard let first = clinux_arguments(&count) else {
            preconditionFailure("the C library has not passed the arguments to this program")
        }
        return try texts(UnsafeBufferPointer(start: first, count: Int(count)).dropFirst())
    }

    static func texts(
        _ arguments: some Collection<UnsafeMutablePointer<CChar>?>
    ) throws(NotUTF8) -> [String] {
        var texts: [String] = []
        for case let argument? in arguments {
            guard let text = String(validatingCString: argument) else {
                throw NotUTF8(position: texts.count + 1, shown: String(cString: argument))
            }
            texts.append(text)
        }
        return texts
    }
}
