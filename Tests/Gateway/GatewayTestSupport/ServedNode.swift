// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Logging
import Synchronization
import TestSupport

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayMessages
@testable import GatewayRequests

/// A gateway on a real socket, before a node that answers as the test says.
struct ServedNode {
    let node: ScriptedNode
    var address: String
    let gateway: Gateway
    let core: GatewayCore

    var feed: Feed { core.feed }

    /// Serves `core` until the test ends; every gateway of these tests starts here.
    init(_ core: GatewayCore, node: ScriptedNode = ScriptedNode()) throws {
        let gateway = try Gateway.start(core)
        TestScope.atEnd { await gateway.shutdown(grace: .zero) }
        self.node = node
        address = gateway.address
        self.gateway = gateway
        self.core = core
    }

    /// Serves for the length of `body`.
    static func run(
        _ node: ScriptedNode = ScriptedNode(),
        limits: FeedLimits = FeedLimits(),
        history: MemberHistory = MemberHistory(),
        calls: CallBroker = CallBroker(),
        hooks: GatewayHooks = GatewayHooks(),
        _ change: (inout GatewaySettings) -> Void = { _ in },
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        var settings = GatewaySettings(version: "9.8.7")
        settings.listen = .tcp(host: "127.0.0.1", port: TestPort.next())
        change(&settings)
        var parts = GatewayParts(feed: Feed(limits: limits, first: 1))
        parts.history = history
        parts.calls = calls
        parts.hooks = hooks
        parts.searchTime = node.searchTime
        let core = GatewayCore(settings, source: node, parts, logger: .silent)
        node.script.withLock { $0.delegate = core }
        let served = try ServedNode(core, node: node)
        try await body(served)
        await served.gateway.shutdown(grace: .zero)
    }

    /// Serves the members of a source that is no node.
    static func reading(_ source: some MemberSource, history: MemberHistory = MemberHistory())
        throws -> ServedNode
    {
        var settings = GatewaySettings(version: "1")
        settings.listen = .tcp(host: "127.0.0.1", port: TestPort.next())
        var parts = GatewayParts(feed: Feed())
        parts.history = history
        return try ServedNode(GatewayCore(settings, source: source, parts, logger: .silent))
    }

    /// Sends a request and does not wait for its answer.
    func open(
        _ requestLine: String,
        fields: [String] = [],
        host: String? = "localhost",
        body: [UInt8]? = nil
    ) throws -> TestConnection {
        try TestConnection(address, request: requestLine, fields: fields, host: host, body: body)
    }

    func ask(
        _ requestLine: String,
        fields: [String] = [],
        host: String? = "localhost",
        body: [UInt8]? = nil
    ) throws -> TestResponse {
        try open(requestLine, fields: fields, host: host, body: body).lastResponse()
    }

    /// What `curl -d BODY …/send` sends, when no type is given.
    func post(
        _ body: String,
        type: String? = "application/x-www-form-urlencoded",
        to path: String = "/send"
    ) throws -> TestResponse {
        let fields = type.map { ["Content-Type: \($0)"] } ?? []
        return try ask("POST \(path)", fields: fields, body: Array(body.utf8))
    }
}

extension ServedNode {
    /// Waits until so many requests are parked, by asking the API itself.
    func parks(_ count: UInt64) async throws {
        try eventually("\(count) parked requests") {
            try ask("GET /self").decoded(SelfBody.self).queues["http-parked"] == count
        }
    }
}
