// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import TestSupport
import Testing

/// A server whose peers begin their connections with a PROXY header.
@Suite(.scoped) struct BalancedServerTests {
    private let request: String = "GET /hello/a HTTP/1.1\r\nHost: a\r\n\r\n"

    private func connect(_ server: Server, _ text: String) throws -> TestConnection {
        let connection = try TestConnection(server.boundAddress)
        try connection.send(text)
        return connection
    }

    @Test func `the limit of an address holds for the client that the header names`() async throws {
        try await withServer(.tcp(host: "127.0.0.1", port: TestPort.next())) {
            ($0.sendsProxyHeader, $0.connectionsPerAddress) = ({ _ in true }, 1)
        } _: { server, _ in
            var open: [TestConnection] = []
            for (client, status) in [(1, 200), (2, 200), (1, 503)] {
                open.append(
                    try connect(server, "PROXY TCP4 192.0.2.\(client) 10.0.0.1 5 80\r\n" + request)
                )
                #expect(try open.last?.response().status == status)
            }
        }
    }

    @Test func `a slow or broken header is counted, and a check without bytes is not`() async throws
    {
        try await withServer(.tcp(host: "127.0.0.1", port: TestPort.next())) {
            ($0.sendsProxyHeader, $0.limits.headTime) = ({ _ in true }, .milliseconds(50))
        } _: { server, _ in
            let rest: String = try connect(server, "PROXY TC").restUntilClose()
            #expect(rest == "")
            #expect(server.statistics.proxyHeadersLate == 1)
        }
        try await withServer(.tcp(host: "127.0.0.1", port: TestPort.next())) {
            $0.sendsProxyHeader = { _ in true }
        } _: { server, _ in
            for text in ["", "PROXY TC", request] {
                let connection = try connect(server, text)
                connection.endSending()
                #expect((try? connection.restUntilClose()) ?? "" == "")
            }
            #expect(server.statistics.proxyHeadersMalformed == 2)
            #expect(server.statistics.requests == 0)
        }
    }

    @Test func `a long header may come in pieces, and one that never comes holds up no shutdown`()
        async throws
    {
        var silent: TestConnection?
        try await withServer(.tcp(host: "127.0.0.1", port: TestPort.next())) {
            $0.sendsProxyHeader = { _ in true }
        } _: { server, _ in
            silent = try connect(server, "")
            let connection = try connect(server, "\r\n\r\n\0\r\nQU")
            try eventually { server.statistics.connectionsAccepted == 2 }
            try connection.send(Array("IT\n".utf8) + [0x20, 0, 8, 0])
            try connection.send(String(repeating: "x", count: 2_048) + request)
            #expect(try connection.response().body == "hello a")
        }
        #expect(try silent?.restUntilClose() == "")
    }
}
