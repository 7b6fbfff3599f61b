// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Inspection
import MemberAddresses
import Reactor
import TestSupport
import Testing
import Wire

/// Looks and walks over sockets, at members that behave and at others.
@Suite(.scoped) struct WalkTests {
    private static func table(_ addresses: [SocketAddress]) -> [PushNodeState] {
        addresses.enumerated().map { Answer.entry("m\($0.offset)", at: $0.element) }
    }

    private static func addresses(_ count: Int) -> [SocketAddress] {
        (0..<count).map { _ in ScriptedMember.freeAddress() }
    }

    @Test func `members that agree are asked once each`() async throws {
        let addresses = Self.addresses(12)
        let members = try addresses.map {
            try ScriptedMember(at: $0, table: { _ in Self.table(addresses) })
        }
        let (_, report) = try await Inspector(.forTest).walk(
            from: [addresses[3], addresses[3]],
            .forTest
        )
        #expect(report.verdict == .well && report.answered == 12)
        #expect(members.allSatisfy { $0.server.connections == 1 })
    }

    @Test(arguments: [true, false])
    func `a difference counts only if the second look has it`(lasts: Bool) async throws {
        let addresses = Self.addresses(2)
        let table = Self.table(addresses)
        _ = try ScriptedMember(at: addresses[0], table: { _ in table })
        _ = try ScriptedMember(at: addresses[1], table: { lasts || $0 == 0 ? [table[1]] : table })
        let (_, report) = try await Inspector(.forTest).walk(from: [addresses[0]], .forTest)
        #expect(report.findings.map(\.code) == (lasts ? ["views-differ"] : []))
        #expect(report.verdict == (lasts ? .wrong : .well))
    }

    @Test func `the transport is guessed at one member`() async throws {
        let addresses = Self.addresses(4)
        let members = try addresses.map { address in
            try ScriptedMember(at: address) { connection, _ in
                guard try connection.receive().first == 2 else { return }
                try connection.send(PushPull(join: false, nodes: Self.table(addresses)).encoded())
            }
        }
        let given = [ScriptedMember.freeAddress()] + addresses
        let (survey, report) = try await Inspector(.forTest).walk(from: given, .forTest)
        #expect(survey.program == .dskit && report.answered == 4)
        #expect(members.map(\.server.connections) == [2, 1, 1, 1])
    }

    @Test func `if no guess works at the first member, the others are left alone`() async throws {
        let members = try (0..<3).map { _ in
            try ScriptedMember { connection, _ in _ = try connection.receive() }
        }
        let (survey, report) = try await Inspector(.forTest).walk(
            from: members.map(\.address),
            .forTest
        )
        #expect(members.map(\.server.connections) == [2, 0, 0])
        #expect(
            members.map { survey.look(at: $0.address)?.failure } == [
                .closed, .transportUnknown, .transportUnknown,
            ]
        )
        #expect(report.verdict == .unknown)
    }

    @Test func `a bad answer costs one line about that member`() async throws {
        let addresses = Self.addresses(6)
        _ = try ScriptedMember(at: addresses[0], table: { _ in Self.table(addresses) })
        let whole = PushPull(join: false, nodes: Self.table(addresses)).encoded()
        let huge: [UInt8] = [6, 0x81, 0xAC] + "UserStateLen".utf8 + [0xCE, 0x01, 0x40, 0, 1]
        let answers: [[UInt8]] = [
            huge, Array(whole.dropLast()), Array("HTTP/1.1 400 Bad Request\r\n\r\n".utf8),
            StreamFrame.error("go away").encoded(),
            StreamFrame.ack(Ack(sequenceNumber: 1)).encoded(),
        ]
        for (address, answer) in zip(addresses.dropFirst(), answers) {
            _ = try ScriptedMember(at: address) { connection, _ in
                _ = try connection.bytes(29)
                try connection.send(answer)
            }
        }
        let (survey, report) = try await Inspector(.forTest).walk(from: [addresses[0]], .forTest)
        #expect(
            addresses.map { survey.look(at: $0)?.failure } == [
                nil, .tooLarge, .malformed("it ends after \(whole.count - 1) bytes"),
                .malformed("this is an HTTP port, not the gossip port"), .refused("go away"),
                .malformed("it has no member table"),
            ]
        )
        #expect(report.silent.count == 5 && report.findings == [] && report.verdict == .unknown)
    }

    @Test func `an answer that goes on for ever is cut off`() async throws {
        let member = try ScriptedMember { connection, _ in
            _ = try connection.bytes(29)
            // A compress object that a node would still take.
            try connection.send([9, 0x81, 0xA3] + "Buf".utf8 + [0xDB, 0x01, 0x40, 0x80, 0])
            for _ in 0..<21 { try connection.send([UInt8](repeating: 0, count: 1 << 20)) }
        }
        #expect(try await Inspector(.forTest).look(at: member.address).failure == .tooLarge)
    }

    @Test func `a member that trickles has no more time than a silent one`() async throws {
        let member = try ScriptedMember { connection, _ in
            try connection.send([9, 0x81, 0xA3] + "Buf".utf8 + [0xDA, 0xFF, 0xFF])
            for _ in 0..<60_000 {
                try connection.send([0])
                pause(for: .milliseconds(10))
            }
        }
        var settings = LookSettings.forTest
        settings.timeout = .milliseconds(200)
        let failure = try await Inspector(settings).look(at: member.address).failure
        // On a busy machine the time may be over before the first byte.
        #expect([.slow, .silent, .unreachable(.timedOut)].contains(failure))
    }

    @Test func `tables lead no further than the limits`() async throws {
        let addresses = Self.addresses(5)
        let members = try addresses.map {
            try ScriptedMember(at: $0, table: { _ in Self.table(addresses) })
        }
        func asked(_ limit: (inout WalkSettings) -> Void) async throws -> Int {
            var limits = WalkSettings.forTest
            limit(&limits)
            let before = members.reduce(0) { $0 + $1.server.connections }
            let (_, report) = try await Inspector(.forTest).walk(from: [addresses[0]], limits)
            #expect(report.verdict == .unknown)
            return members.reduce(0) { $0 + $1.server.connections } - before
        }
        #expect(try await asked { $0.addressLimit = 3 } == 3)
        #expect(try await asked { $0.followsTables = false } == 1)
        #expect(try await asked { $0.timeLimit = .zero } == 0)
    }

    @Test func `an address outside the allowed networks is not dialled`() async throws {
        let member = try ScriptedMember(at: ScriptedMember.freeAddress(), table: { _ in [] })
        var settings = LookSettings.forTest
        settings.allowedNetworks = [try #require(NetworkPrefix(cidr: "127.0.0.2/32"))]
        let inspector = try Inspector(settings)
        #expect(await inspector.look(at: member.address).failure == .notAllowed)
        #expect(await inspector.ping([member.address]).isEmpty)
        #expect(member.server.connections == 0)
    }
}
