// SPDX-License-Identifier: Apache-2.0

package import Foundation

/// The files of the project.
package enum Repository {
    package static let root = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    /// `path` is relative to the root.
    package static func file(_ path: String) -> URL { root.appending(path: path) }
}

/// Files and folders that are removed when the test ends.
package enum Temporary {
    /// A path at which nothing exists yet; short enough for a unix socket.
    package static func path() -> String {
        let path = "/tmp/pingd-test-\(String(UInt64.random(in: .min ... .max), radix: 16))"
        TestScope.atEnd { try? FileManager.default.removeItem(atPath: path) }
        return path
    }

    /// An empty folder.
    package static func folder() throws -> URL {
        let folder = URL(filePath: path())
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
        return folder
    }
}
