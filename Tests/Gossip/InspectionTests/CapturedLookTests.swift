// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Foundation
import GatewayAPI
import Glibc
import Reactor
import TLS
import TestSupport
import Testing
import Wire
import WireSecurity

@testable import Inspection

/// What real programs have answered, served over sockets.
@Suite(.scoped) struct CapturedLookTests {
    struct Case: Decodable, Sendable {
        struct Member: Decodable, Sendable {
            let name: String
            let addr: String
            let port: Int
            let state: String
            let meta: Hex
        }

        let name: String
        let request: Hex?
        let answer: Hex?
        let key: Hex?
        let members: [Member]?
        let capturedAt: Int64?

        static func named(_ words: String, in file: String) throws -> Case {
            try #require(
                Vectors.cases("clusters/" + file, as: Case.self).first { $0.name.contains(words) }
            )
        }

        func settings(_ transport: GossipTransport?) throws -> LookSettings {
            var settings = LookSettings.forTest
            settings.transport = transport
            settings.keyring = try Keyring(key.map { [$0.bytes] } ?? [])
            let words = name.split(separator: "\"")
            settings.label = words.count > 1 ? Array(words[1].utf8) : []
            if let capturedAt { settings.clock = { capturedAt * 1_000 } }
            return settings
        }

        /// Answers only the captured request; an encrypted one differs by its nonce.
        func served() throws -> ScriptedMember {
            let (request, answer) = (try #require(request).bytes, try #require(answer).bytes)
            return try ScriptedMember { connection, _ in
                let received = try connection.receive()
                guard received == request || (request[0] == 10 && received.count == request.count)
                else { return }
                try connection.send(answer)
            }
        }

        func view(_ transport: GossipTransport?) async throws -> MemberView {
            try await Inspector(settings(transport)).look(at: served().address).get()
        }
    }

    @Test(arguments: [
        ("memberlist", GossipProgram.memberlist), ("serf", .serf), ("consul", .consul),
        ("nomad", .nomad), ("alertmanager-plain", .alertmanager), ("dskit", .dskit),
        ("dskit-snappy", .dskit),
    ])
    func `each program is recognised, with its members`(file: String, program: GossipProgram)
        async throws
    {
        let looks = Vectors.cases("clusters/" + file, as: Case.self).filter { $0.members != nil }
        #expect(!looks.isEmpty)
        for look in looks {
            let view = try await look.view(nil)
            #expect(view.program == program, "\(look.name)")
            #expect(view.state.parts.allSatisfy { $0.problem == nil }, "\(look.name)")
            let found = view.members.map {
                "\($0.name) \($0.address?.description ?? "") \($0.state) \($0.metadata.hex)"
            }
            #expect(
                found
                    == look.members?.map {
                        "\($0.name) \($0.addr):\($0.port) \($0.state) \($0.meta)"
                    }
            )
        }
    }

    @Test(arguments: [("consul", "without the key"), ("docker-swarm", "without the key")])
    func `an encrypted answer asks for the key`(file: String, words: String) async throws {
        let member = try Case.named(words, in: file).served()
        #expect(try await Inspector(.forTest).look(at: member.address).failure == .keyNeeded)
        #expect(member.server.connections == 1)
    }

    @Test func `an answer that no key opens is told from a broken one`() async throws {
        let look = try Case.named("LAN pool", in: "consul")
        var settings = LookSettings.forTest
        settings.keyring = try Keyring([[UInt8](repeating: 9, count: 32)])
        #expect(try await Inspector(settings).look(at: look.served().address).failure == .wrongKey)
    }

    @Test func `Serf's state names a failed member that the table has dropped`() async throws {
        let view = try await Case.named("45 s later", in: "serf").view(.plain)
        #expect(view.state.failed == ["s4"] && view.state.left == ["s3"])
        #expect(view.state.events.map { "\($0.name) \($0.payload.hex)" } == ["deploy 7631"])
        #expect(view.members.first?.tags == ["role": "db"])
        let findings = Self.report(of: view).findings
        #expect(findings.map { "\($0.code) \($0.member ?? "")" } == ["member-failed s4"])
    }

    @Test func `a silence is read with its matchers, times, author and comment`() async throws {
        let state = try await Case.named("look", in: "alertmanager-plain").view(.plain).state
        let silence = try #require(state.silences.first)
        #expect(silence.id == "dc744f63-2733-4bde-b9c4-b0052638d810")
        #expect(silence.matchers == ["job=\"db\""])
        #expect([silence.author, silence.comment] == ["ops", "maintenance"])
        #expect(silence.starts / 1_000 == 1_798_260_539)
        #expect(silence.ends / 1_000 == 1_798_264_139)
        #expect(state.parts.map(\.counts) == [["notifications": 1], ["silences": 1]])
    }

    @Test func `rings, partitions and zones are read`() async throws {
        let ring = try await Case.named("one ring", in: "dskit").view(.dskit).state.instances
        let first = try #require(ring.first { $0.id == "ingester-0" })
        #expect([first.ring, first.address] == ["collectors/ring", "127.0.0.11:3100"])
        #expect([first.state, first.zone] == ["ACTIVE", "zone-a"])
        #expect(first.heartbeat == 1_798_260_613_000)
        #expect(first.tokens == [67_329_855, 1_405_978_756, 2_977_052_950, 3_508_553_383])
        let parts = try await Case.named("partition ring", in: "dskit").view(.dskit).state.parts
        #expect(parts.last?.counts == ["partitions": 1, "active": 1, "owners": 1])
        let zoned = try await Case.named("snappy", in: "dskit-snappy").view(.dskit)
        #expect(zoned.members.first?.tags == ["role": "bridge", "zone": "zone-a"])
    }

    @Test func `a captured owner is tied to its partition`() async throws {
        let view = try await Case.named("partition ring", in: "dskit").view(.dskit)
        let entries = view.state.partitions
        #expect(
            entries.map(\.isPartition) == [true, false] && Set(entries.map(\.partition)).count == 1
        )
        #expect(entries.allSatisfy { $0.isActive && abs($0.changed - 1_798_260_613) < 86_400 })
    }

    @Test func `a crashed instance in a ring is named`() async throws {
        let view = try await Case.named("100 s later", in: "dskit").view(.dskit)
        let findings = Self.report(of: view).findings
        #expect(findings.map(\.code) == ["instance-lost"])
        #expect(
            findings.first?.summary.hasPrefix("crash is ACTIVE in the ring collectors/") == true
        )
    }

    @Test func `instances of another cluster in a ring are named`() async throws {
        let view = try await Case.named("another cluster", in: "dskit").view(.dskit)
        let findings = Self.report(of: view).findings
        #expect(findings.map(\.code) == ["foreign-instances"])
        #expect(findings.first?.evidence.first?.hasSuffix("mimir-0 and mimir-2.") == true)
    }

    @Test(arguments: [("alertmanager-tls", GossipTransport.alertmanagerTLS), ("dskit", .dskit)])
    func `over TLS, a look shows its certificate and checks the member's`(
        file: String,
        transport: GossipTransport
    ) async throws {
        let look = try Case.named("look", in: file)
        let (authority, other) = (try IssuedCertificate("/CN=ca"), try IssuedCertificate("/CN=x"))
        let member = try Self.served(look, by: authority.identity(for: [authority]))
        var settings = try look.settings(transport)
        settings.serverName = "localhost"
        func failure(_ trust: ServerTrust) async throws -> LookFailure? {
            settings.trust = trust
            return try await Inspector(settings).look(at: member.address).failure
        }
        let bundle = try CertificateFile(
            path: "bundle.pem",
            text: Array(Data(contentsOf: URL(filePath: authority.bundlePath)))
        )
        #expect(try await failure(ServerTrust(authority.file(), showing: bundle, key: nil)) == nil)
        #expect(try await failure(ServerTrust(authority.file())) != nil)
        let untrusted = try await failure(ServerTrust(other.file(), showing: bundle, key: nil))
        #expect(untrusted?.sentence.hasPrefix("TLS failed: self-signed certificate") == true)
    }

    private static func served(_ look: Case, by identity: ServerIdentity) throws -> ScriptedMember {
        let (request, answer) = (try #require(look.request).bytes, try #require(look.answer).bytes)
        return try ScriptedMember { connection, _ in
            let now = UnixTime.now.seconds
            let tls = try identity.accept(on: connection.socket.descriptor, at: now)
            guard tls.shakeHands() == .done else { return }
            _ = fcntl(connection.socket.descriptor, F_SETFL, O_NONBLOCK)
            var (received, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 32 << 10))
            while received.count < request.count {
                let result = try buffer.withUnsafeMutableBytes { try tls.read(into: $0) }
                if result == .bytes(0) { return }
                if result == .wouldBlock { try connection.socket.wait(for: POLLIN) }
                if case .bytes(let count) = result { received += buffer[..<count] }
            }
            guard received == request else { return }
            _ = try answer.withUnsafeBytes { try tls.write($0, .init(start: nil, count: 0)) }
            try connection.socket.wait(for: POLLIN)
        }
    }

    /// The report on two looks with this answer, a second apart.
    private static func report(of view: MemberView) -> SurveyReport {
        var (survey, later) = (ClusterSurvey(), view)
        let address = view.members.first { $0.state == .alive }?.address ?? Answer.address(1)
        survey.record(.success(view), from: address)
        let earlier = survey
        later.at += 1_000
        survey.record(.success(later), from: address)
        return SurveyReport(survey, earlier: earlier)
    }
}
