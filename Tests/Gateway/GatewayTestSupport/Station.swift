// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import HTTPClient
import HTTPServer
import Logging
import Reactor
import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTraffic
@testable import Journal
@testable import Memberlist

/// A node with its gateway, and perhaps an application; both end with the test.
struct Station {
    let node: Node
    let served: ServedNode

    var gateway: Gateway { served.gateway }

    static func start(
        _ name: String,
        proxy proxySettings: ProxySettings = ProxySettings(),
        gateway gatewaySettings: GatewaySettings = GatewaySettings(version: "9.8.7"),
        keys: [[UInt8]] = [],
        join: [String] = [],
        port: UInt16? = nil,
        lanes: Bool = true,
        serf: Bool = false,
        suspicionMult: Int = 3,
        detectsCrashes: Bool = true,
        journal: JournalStore? = nil
    ) async throws -> Station {
        let logger = Logger.silent
        var settings = NodeSettings.forTest(name)
        if let port { settings.bindPort = port }
        // A second is the rule there, and little on a machine that is busy.
        settings.profile.tcpTimeout = .waitLimit
        settings.profile.suspicionMult = suspicionMult
        settings.keys = keys
        settings.lanes = lanes
        settings.detectsCrashes = detectsCrashes
        if serf {
            // With the two packets of the local profile, a query may miss one of three members.
            settings.profile.retransmitMult = 8
            settings.speaksSerf = true
        }
        settings.join = join
        let feed: Feed
        if let journal {
            feed = try await Feed.keeping(in: journal, logger: logger)
        } else {
            feed = Feed(limits: FeedLimits(), first: 1)
        }
        var parts = GatewayParts(feed: feed)
        parts.traffic.proxy = proxySettings
        parts.hooks.journal = journal
        if let journal { parts.traffic.instances = try await InstanceStore(journal) }
        return try await start(settings, gatewaySettings, parts)
    }

    static func start(
        _ settings: NodeSettings,
        _ gatewaySettings: GatewaySettings,
        _ parts: GatewayParts
    ) async throws -> Station {
        var (settings, gatewaySettings) = (settings, gatewaySettings)
        gatewaySettings.listen = .tcp(host: "127.0.0.1", port: TestPort.next())
        gatewaySettings.envelope.label = settings.label
        let (node, core) = try await Node.start(settings, logger: .silent) {
            [gatewaySettings] in
            GatewayCore(gatewaySettings, source: $0, parts, logger: .silent)
        }
        TestScope.atEnd { await node.shutdown() }
        return Station(node: node, served: try ServedNode(core))
    }

    func stop() async {
        await gateway.shutdown(grace: .zero)
        await node.shutdown()
    }

    /// Reads each message as it comes; without a journal, only that confirms a durable one.
    func keepReading() throws {
        let stream = Mutex(try served.open("GET /events?types=message"))
        try stream.withLock { _ = try $0.head() }
        TestScope.atEnd { stream.withLock { $0.endSending() } }
    }

    /// Runs the doctor with its longest timeout, which takes hardly longer than the default.
    ///
    /// With the default, a member that tests its link to a dead one has half a second to spare.
    func doctor() throws -> DoctorBody {
        try served.ask("GET /doctor?timeout=20s&links=true").decoded()
    }

    /// Waits until it knows a member of that name, in that state if one is named.
    func sees(_ name: String, as state: Member.State? = nil) throws {
        try eventually("\(node.snapshot.localName) to see \(name)") {
            guard let member = node.snapshot.member(named: name) else { return false }
            return state == nil || member.state == state
        }
    }
}

/// A number that closures share.
final class Counted: Sendable {
    private let count = Atomic<Int>(0)

    var value: Int { count.load(ordering: .sequentiallyConsistent) }

    func add(_ more: Int = 1) { count.add(more, ordering: .sequentiallyConsistent) }
}

/// A directory with a journal of a test, gone afterwards.
final class DataFolder {
    let path: String

    init() throws {
        let folder = try Temporary.folder()
        path = folder.path()
    }

    func open(_ change: (inout JournalLimits) -> Void = { _ in }) throws -> JournalStore {
        var limits = JournalLimits()
        change(&limits)
        return try JournalStore(
            directory: path + "/data",
            member: "node1",
            limits: limits,
            identity: UInt64.random(in: 1...UInt64.max)
        )
    }
}

extension Feed {
    /// As if a message had reached the node.
    func hear(
        _ text: String,
        by path: MessagePath = .stream,
        from source: String? = nil,
        sender: String? = nil,
        isGossip: Bool = false
    ) {
        let payload = Array(text.utf8)
        let message = ReceivedMessage(payload: payload, source: source, path: path, sender: sender)
        hear(.received(message, isGossip: isGossip))
    }
}
