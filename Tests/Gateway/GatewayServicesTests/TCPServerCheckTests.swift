// SPDX-License-Identifier: Apache-2.0

import HTTPClient
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import GatewayTraffic

/// The default check of `tcp://` services, over sockets.
@Suite(.scoped) struct TCPServerCheckTests {
    private func node(checking server: ScriptedServer) async throws -> Station {
        let node = try await Station.start("db1")
        try node.offer(at: server.url, every: .milliseconds(5), speaksHTTP: false)
        return node
    }

    @Test func `a server of MySQL gets whole logins, and fails while it blocks the node`()
        async throws
    {
        let (logins, blocks) = (Counted(), Counted())
        let server = try ScriptedServer { connection, _ in
            guard blocks.value == 0 else {
                return try connection.send([3, 0, 0, 0, 0xFF, 0x69, 4])
            }
            try connection.send([5, 0, 0, 0, 10] + "8.4\0".utf8)
            let login: [UInt8] = try connection.bytes(Int(try connection.bytes(4)[0]))
            if login.dropFirst(32).starts(with: "pingd-check\0".utf8) { logins.add(1) }
            try connection.send([3, 0, 0, 2, 0xFF, 0x15, 4])
        }
        let node = try await node(checking: server)
        try eventually { logins.value > 5 }
        try node.sees(healths: "healthy")
        blocks.add(1)
        try node.sees(healths: "failing")
        try eventually {
            try node.served.ask("GET /services/api/instances/default").body.contains("error 1129")
        }
    }

    @Test func `a server that closes at once fails, and one that only receives gets no byte`()
        async throws
    {
        let (closes, ends, bytes) = (Counted(), Counted(), Counted())
        let server = try ScriptedServer { connection, _ in
            guard closes.value == 0 else { return }
            connection.endSending()
            bytes.add(try connection.restUntilClose().count)
            ends.add(1)
        }
        let node = try await node(checking: server)
        try eventually { ends.value > 5 }
        try node.sees(healths: "healthy")
        #expect(bytes.value == 0)
        closes.add(1)
        try node.sees(healths: "failing")
    }

    @Test func `a server of SSH is still checked, but accepts no more connections`() async throws {
        let server = try ScriptedServer { connection, _ in
            try connection.send("SSH-2.0-OpenSSH_10.0\r\n")
        }
        let node = try await node(checking: server)
        let instance = node.gateway.core.node?.traffic.services.table.all.first
        let client = try #require(instance?.serving.best.application.backend.upstream)
        try eventually("unseen checks") { client.statistics.completed > server.connections + 10 }
        try node.sees(healths: "healthy")
        server.stop()
        try node.sees(healths: "failing")
    }
}
