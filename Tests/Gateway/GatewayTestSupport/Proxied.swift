// SPDX-License-Identifier: Apache-2.0

import Glibc
import HTTPClient
import HTTPServer
import Synchronization
import TestSupport
import Testing

@testable import GatewayRequests
@testable import GatewayTraffic
@testable import Memberlist

/// A gateway of node1 that is asked for what an application beside node2 says.
struct Proxied {
    /// What lies between the two.
    enum Way: CaseIterable, Sendable {
        /// Nothing: calls are carried by hand, and held to the rules.
        case calls
        /// Two nodes with a lane, without keys and with.
        case lane, sealedLane
    }

    let served: ServedNode
    let upstream: Upstream
    private let calls: CallPair?
    private var stations: [Station] = []

    static func run(
        over way: Way = .calls,
        _ change: (inout ProxySettings, inout GatewaySettings) -> Void = { _, _ in },
        caller: String = "node1",
        to upstreamAddress: String? = nil,
        _ body: (Proxied) async throws -> Void
    ) async throws {
        let upstream = try Upstream.start()
        var settings = ProxySettings()
        settings.upstream = try UpstreamAddress(
            upstreamAddress ?? "http://\(upstream.server.boundAddress)"
        )
        settings.connectTime = .seconds(900)
        var gateway = GatewaySettings(version: "9.8.7")
        // However slowly a test sends, under a sanitizer too.
        gateway.limits.bodyTimeout = .seconds(900)
        gateway.limits.bodyProgressTimeout = .seconds(900)
        change(&settings, &gateway)
        gateway.listen = .tcp(host: "127.0.0.1", port: TestPort.next())
        switch way {
        case .calls: try await run(upstream, settings, gateway, caller: caller, body)
        case .lane: try await run(upstream, settings, gateway, keys: [], body)
        case .sealedLane:
            let key = [UInt8](repeating: 7, count: 32)
            try await run(upstream, settings, gateway, keys: [key], body)
        }
        await upstream.server.shutdown(grace: .zero)
    }

    private static func run(
        _ upstream: Upstream,
        _ settings: ProxySettings,
        _ gateway: GatewaySettings,
        caller: String,
        _ body: (Proxied) async throws -> Void
    ) async throws {
        var desk = ProxyBackend(settings, of: "node2")
        if let address = settings.upstream { desk = try desk.serving(UpstreamSettings(address)) }
        let calls = try CallPair(desk, caller: caller)
        let node = ScriptedNode()
        node.script.withLock { script in
            script.snapshot = MemberSnapshot(
                version: 1,
                localName: "node1",
                members: [
                    Member("node1"), Member("node2"), Member("node3", .dead), Member("n ö"),
                ]
            )
            script.call = { calls.call($0, $1) }
        }
        try await ServedNode.run(node, { $0 = gateway }) { served in
            try await body(Proxied(served: served, upstream: upstream, calls: calls))
        }
        desk.stop()
    }

    private static func run(
        _ upstream: Upstream,
        _ settings: ProxySettings,
        _ gateway: GatewaySettings,
        keys: [[UInt8]],
        _ body: (Proxied) async throws -> Void
    ) async throws {
        // Neither node takes the other for dead while it is busy, under a sanitizer for seconds.
        // Neither watches the other, since dials that cross would count as lanes that have ended.
        let patience = 100
        let two = try await Station.start(
            "node2",
            proxy: settings,
            keys: keys,
            suspicionMult: patience,
            detectsCrashes: false
        )
        let one = try await Station.start(
            "node1",
            gateway: gateway,
            keys: keys,
            join: [two.node.boundAddress],
            suspicionMult: patience,
            detectsCrashes: false
        )
        try one.sees("node2")
        let stations = [one, two]
        try await body(
            Proxied(served: one.served, upstream: upstream, calls: nil, stations: stations)
        )
        for station in stations { await station.stop() }
    }

    /// Waits until no call is under way.
    func settled(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await eventually("calls to end") { try await callsUnderWay() == 0 }
        var ends: [String] = []
        for station in stations {
            let counters = try #require(await station.node.report()).counters
            for counter in counters where counter.name.hasPrefix("lane-ended-") {
                ends += repeatElement(counter.name, count: Int(counter.value))
            }
        }
        // A lane dials again if its peer is busy for two seconds, and then drops one connection.
        let dropped = ends.count { $0.hasSuffix("-superseded") || $0.hasSuffix("-crossed") }
        let lost = ends.count { $0.hasSuffix("-lost") }
        if ends.contains("lane-ended-closed-superseded"), lost <= dropped {
            ends.removeAll { ["-superseded", "-crossed", "-lost"].contains(where: $0.hasSuffix) }
        }
        #expect(ends == [], sourceLocation: sourceLocation)
        guard let calls else { return }
        #expect(calls.violations.withLock { $0 } == [], sourceLocation: sourceLocation)
    }

    private func callsUnderWay() async throws -> UInt64 {
        if let calls { return UInt64(calls.under.withLock { $0 }) }
        var sum: UInt64 = 0
        for station in stations {
            let report = try #require(await station.node.report())
            sum += try #require(report.queues.first { $0.name == "calls" }).value
        }
        return sum
    }
}
