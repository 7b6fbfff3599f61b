// SPDX-License-Identifier: Apache-2.0

package import Logging
package import Memberlist
package import Messaging
import TestSupport

extension NodeSettings {
    /// The settings of a test's node: loopback, a port of its own, the test's label, fast timings.
    package static func forTest(_ name: String) -> NodeSettings {
        var settings = NodeSettings(name: name)
        settings.bindAddress = "127.0.0.1"
        settings.bindPort = TestPort.next()
        settings.profile = .local
        settings.allowsPlaintext = true
        settings.label = TestLabel.bytes
        // The tests of the programs have the default of one.
        settings.trafficThreads = 3
        return settings
    }
}

extension Node {
    /// Starts a node in this process, which the test's scope shuts down.
    package static func forTest(
        _ settings: NodeSettings,
        delegate: TestDelegate? = nil,
        logger: Logger = .silent
    ) async throws -> Node {
        let node =
            if let delegate {
                try await Node.start(settings, logger: logger) { _ in delegate }.node
            } else {
                try await Node.start(settings, logger: logger)
            }
        TestScope.atEnd { await node.shutdown() }
        return node
    }

    package static func forTest(
        _ name: String,
        delegate: TestDelegate? = nil,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) async throws -> Node {
        var settings = NodeSettings.forTest(name)
        change(&settings)
        return try await forTest(settings, delegate: delegate)
    }

    /// The port of its gossip.
    package var port: UInt16 { UInt16(boundAddress.split(separator: ":").last ?? "") ?? 0 }
}

/// A delegate made of closures.
package struct TestDelegate: NodeDelegate {
    package let formerMembers: [(name: String, address: String)]
    package let nextSerfEventTime: UInt64?
    package let pingPong: PingPongSettings? = nil
    package let acknowledgesMessages: Bool
    private let calls: CallMethod?
    private let activities: @Sendable (NodeActivity) -> Void
    private let events: @Sendable (NodeEvent) -> Void

    package init(
        formerMembers: [(name: String, address: String)] = [],
        nextSerfEventTime: UInt64? = nil,
        acknowledgesMessages: Bool = false,
        calls: CallMethod? = nil,
        activities: @escaping @Sendable (NodeActivity) -> Void = { _ in },
        events: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) {
        self.formerMembers = formerMembers
        self.nextSerfEventTime = nextSerfEventTime
        self.acknowledgesMessages = acknowledgesMessages
        self.calls = calls
        self.activities = activities
        self.events = events
    }

    package func storedPosition(of peer: String) -> LanePosition? { nil }
    package func method(named name: String) -> CallMethod? { calls }
    package func receive(_ event: NodeEvent) { events(event) }
    package func didPublish() {}
    package func didMeasure(_ activity: NodeActivity) { activities(activity) }
}
