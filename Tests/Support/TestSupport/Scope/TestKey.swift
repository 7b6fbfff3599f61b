// SPDX-License-Identifier: Apache-2.0

import Foundation
package import Testing

/// The key that the nodes of a test find as their user's own, unless they are given another.
package enum TestKey {
    package static let bytes = Array<UInt8>(1...32)
    package static let text = Data(bytes).base64EncodedString()

    /// Whether a `NodeProcess` without a key of its own gets `--gossip-insecure`.
    @TaskLocal package static var isGossipOpen = false

    /// What `XDG_STATE_HOME` names, so that no test touches the key of the user who runs it.
    package static let stateFolder: String = {
        let folder = TestProgram.folder.appending(path: "test-state/pingd")
        let draft = folder.appending(path: "key.\(getpid())").path()
        let files = FileManager.default
        try? files.createDirectory(at: folder, withIntermediateDirectories: true)
        // Shards of a run share the file, so it must never be half written.
        _ = files.createFile(atPath: draft, contents: Data(text.utf8))
        chmod(draft, 0o600)
        rename(draft, folder.appending(path: "key").path())
        return folder.deletingLastPathComponent().path()
    }()
}

/// Has nodes gossip without encryption: for tests beside programs and bytes that have no key.
package struct OpenGossipTrait: SuiteTrait, TestTrait, TestScoping {
    package let isRecursive = true

    package func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await TestKey.$isGossipOpen.withValue(true) { try await function() }
    }
}

extension Trait where Self == OpenGossipTrait {
    package static var openGossip: Self { Self() }
}
