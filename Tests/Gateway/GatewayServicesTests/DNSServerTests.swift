// SPDX-License-Identifier: Apache-2.0

import Counting
import Glibc
import Reactor
import Synchronization
import TestSupport
import Testing

@testable import DNS
@testable import GatewayCluster
@testable import GatewayDNS
@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// The DNS listener over real sockets, before a node that answers as the test says.
@Suite(.scoped) struct DNSServerTests {
    private let node: ScriptedNode = ScriptedNode()
    private let server: DNSServer
    private var address: String { "\(server.address)" }

    init() async throws {
        let zone = try #require(ClusterZone(domain: "pingd"))
        let address = SocketAddress.ipv4(address: 0x7F00_0001, port: TestPort.next())
        server = try await DNSServer.start(zone, at: address)
        TestScope.atEnd { [server] in server.stop() }
        server.serve(Roster(node, history: MemberHistory()))
    }

    private func set(_ members: [Member]) {
        node.script.withLock { script in
            let version = script.snapshot.version + 1
            script.snapshot = MemberSnapshot(version: version, localName: "a", members: members)
        }
    }

    private static func member(_ name: String, _ state: Member.State, _ offer: String) -> Member {
        Member(name, state, meta: #"{"pingd.svc":"api:\#(offer)"}"#)
    }

    private static func query(_ name: String, id: UInt16 = 1) throws -> [UInt8] {
        var query = DNSMessage()
        query.id = id
        query.questions = [DNSQuestion(name: try #require(DNSName(host: name)), type: .address)]
        return query.encoded
    }

    private static func framed(_ message: [UInt8]) -> [UInt8] {
        [0, UInt8(message.count)] + message
    }

    private func ask(_ name: String) throws -> DNSMessage {
        let socket = try TestSocket(SOCK_DGRAM, to: address)
        try socket.send(Self.query(name))
        return try DNSMessage(socket.receive())
    }

    private func response(_ connection: TestConnection) throws -> DNSMessage {
        let length = try connection.bytes(2)
        return try DNSMessage(connection.bytes(Int(length[0]) << 8 | Int(length[1])))
    }

    @Test func `a name that a missing record may have is not denied`() throws {
        set([Self.member("b", .alive, "hfit000000:80;~00000700001")])
        #expect(try ask("api.service.pingd").answerCount == 1)
        #expect(try ask("db.service.pingd").code == .serverFailure)
        set([Self.member("b", .alive, "hfit000000:80;_00000700002")])
        #expect(try ask("db.service.pingd").code == .noSuchName)
    }

    @Test func `only healthy instances that other machines reach are answered`() throws {
        let others = [
            Self.member("b", .alive, "hfit000000"), Self.member("c", .alive, "href000000:80"),
            Self.member("d", .suspect, "hfit000000:80"), Self.member("e", .dead, "hfit000000:80"),
        ]
        set([Self.member("a", .alive, "hfit000000:80:10.0.0.1")] + others)
        #expect(try ask("api.service.pingd").records.map(\.content) == [.address([10, 0, 0, 1])])
        #expect(try ask("d.node.pingd").records.map(\.content) == [.address([127, 0, 0, 1])])
        #expect(try ask("e.node.pingd").code == .noSuchName)
        set([Self.member("a", .alive, "hout000000:80:10.0.0.1")] + others)
        let empty = try ask("api.service.pingd")
        #expect(empty.code == .noError && empty.answerCount == 0)
    }

    @Test func `suspects are answered if no other instance is healthy`() throws {
        set([
            Self.member("b", .suspect, "hfit000000:80:10.0.0.2"),
            Self.member("c", .suspect, "href000000:80"), Self.member("d", .dead, "hfit000000:80"),
        ])
        #expect(try ask("api.service.pingd").records.map(\.content) == [.address([10, 0, 0, 2])])
    }

    @Test func `a node that has not found its cluster answers SERVFAIL`() throws {
        set([Member("a")])
        node.script.withLock { $0.readiness.wantsToJoin = true }
        #expect(try ask("b.node.pingd").code == .serverFailure)
        node.script.withLock { $0.readiness.hasJoined = true }
        #expect(try ask("b.node.pingd").code == .noSuchName)
    }

    @Test func `queries over TCP are answered in order, however they are split`() throws {
        set([Member("a")])
        let bytes = try (1...3).flatMap { Self.framed(try Self.query("a.node.pingd", id: $0)) }
        let connection = try TestConnection(address)
        try connection.send(Array(bytes.dropLast(5)))
        #expect(try [response(connection).id, response(connection).id] == [1, 2])
        try connection.send(Array(bytes.suffix(5)))
        connection.endSending()
        #expect(try response(connection).answerCount == 1)
        #expect(try connection.restUntilClose() == "")
    }

    @Test func `broken messages are counted and dropped`() throws {
        let socket = try TestSocket(SOCK_DGRAM, to: address)
        try socket.send([1, 2, 3])
        try socket.send(Self.query("a.node.pingd", id: 9))
        #expect(try DNSMessage(socket.receive()).id == 9)
        for bytes in [Self.framed([1, 2, 3]), [0xFF, 0xFF]] {
            let connection = try TestConnection(address)
            try connection.send(bytes)
            #expect(try connection.restUntilClose() == "")
        }
        #expect(server.readings.counters["dns-dropped"] == 3)
    }

    @Test func `idle connections cannot keep a client out`() throws {
        let idle = try (0..<DNSListener.connectionLimit).map { _ in try TestConnection(address) }
        let connection = try TestConnection(address)
        try connection.send(Self.framed(Self.query("a.node.pingd", id: 4)))
        #expect(try response(connection).id == 4)
        #expect(try idle[0].restUntilClose() == "")
    }
}
