// SPDX-License-Identifier: Apache-2.0

package import Logging
package import Memberlist
import TestSupport

extension NodeSettings {
    /// The settings of a test's node: loopback, a port of its own, the test's label, fast timings.
    package static func forTest(_ name: String) -> NodeSettings {
        var settings = NodeSettings(name: name)
        settings.bindAddress = "127.0.0.1"
        settings.bindPort = TestPort.next()
        settings.profile = .local
        settings.label = TestLabel.bytes
        return settings
    }
}

extension Node {
    /// Starts a node in this process, which the test's scope shuts down.
    package static func forTest(_ settings: NodeSettings, logger: Logger = .silent) async throws
        -> Node
    {
        let node = try await Node.start(settings, logger: logger)
        TestScope.atEnd { await node.shutdown() }
        return node
    }

    package static func forTest(
        _ name: String,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) async throws -> Node {
        var settings = NodeSettings.forTest(name)
        change(&settings)
        return try await forTest(settings)
    }

    /// The port of its gossip.
    package var port: UInt16 { UInt16(boundAddress.split(separator: ":").last ?? "") ?? 0 }
}
