// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import Memberlist
import TestSupport
import Testing

@testable import GatewayTestSupport

/// A node checks itself, though no client asks for its status.
@Suite(.scoped) struct FindingHistoryTests {
    @Test func `the history shows when a finding began and ended`() async throws {
        var settings = GatewaySettings(version: "9.8.7")
        settings.selfCheckInterval = .milliseconds(50)
        let port = TestPort.next()
        let early = try await Station.start("early", gateway: settings, join: ["127.0.0.1:\(port)"])
        func waitFor(_ type: String) throws {
            try eventually(type) {
                let history: HistoryBody = try early.served.ask("GET /history?findings=true")
                    .decoded()
                return history.entries.contains { $0.type == type && $0.cause == "not-joined" }
            }
        }
        try waitFor("finding-begin")
        _ = try await Station.start("seed", join: [early.node.boundAddress], port: port)
        try waitFor("finding-end")
    }
}
