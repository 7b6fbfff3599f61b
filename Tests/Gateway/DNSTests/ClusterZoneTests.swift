// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import DNS

/// The answers to queries about members and services.
@Suite(.scoped) struct ClusterZoneTests {
    private static let six: [UInt8] = [0xFD] + [UInt8](repeating: 0, count: 14) + [3]

    private let zone: ClusterZone
    private var directory: ZoneDirectory

    init() throws {
        zone = try #require(ClusterZone(domain: "Pingd."))
        let named = try #require(DNSName(host: "api.example.org"))
        var services: [String: ZoneDirectory.Listing] = [:]
        services["api"] = .init(
            [
                .init(member: "Web1", host: .address([10, 0, 0, 1]), port: 80),
                .init(member: "no name", host: .address([10, 0, 0, 9]), port: 81),
                .init(member: "web3", host: .address(Self.six), port: 82),
                .init(member: "web4", host: .name(named), port: 83),
            ]
        )
        services["idle"] = .init([])
        services["hidden"] = .init([], isComplete: false)
        services["canary"] = .init(
            [(80, 10), (81, 1), (80, 9)].map { (port: UInt16, weight: Int) in
                .init(member: "Web1", host: .address([10, 0, 0, 1]), port: port, weight: weight)
            }
        )
        services["many"] = .init(
            (0..<200).map {
                .init(member: "m\($0)", host: .address([10, 1, 0, UInt8($0)]), port: 1)
            }
        )
        directory = ZoneDirectory(server: [10, 0, 0, 1]) { [services] in services[$0] }
        directory.add(member: "Web1", at: [10, 0, 0, 1])
        directory.add(member: "db.example.org", at: [10, 0, 0, 2])
        directory.add(member: "web3", at: Self.six)
    }

    private func query(_ name: String, _ type: DNSType, packetBytes: UInt16? = nil) -> DNSMessage {
        var query = DNSMessage()
        (query.id, query.wantsRecursion) = (7, true)
        let labels = name.split(separator: ".").map { Array($0.utf8) }
        query.questions = [DNSQuestion(name: DNSName(labels: labels), type: type)]
        if let packetBytes {
            let content = DNSRecord.Content.options(packetBytes: packetBytes)
            query.records = [DNSRecord(name: DNSName(labels: []), lifetime: 0, content: content)]
        }
        return query
    }

    private func ask(
        _ query: DNSMessage,
        by carrier: ClusterZone.Carrier = .packet,
        chance: UInt32 = 0
    ) throws -> DNSMessage {
        let response = zone.response(
            to: query.encoded,
            by: carrier,
            chance: chance,
            from: directory
        )
        return try DNSMessage(try #require(response).bytes)
    }

    private func addresses(_ name: String, _ type: DNSType, chance: UInt32 = 0) throws -> [[UInt8]]
    {
        try ask(query(name, type), chance: chance).records.compactMap { record in
            if case .address(let address) = record.content { address } else { nil }
        }
    }

    @Test func `a service has the addresses of its instances, in changing order`() throws {
        #expect(try addresses("api.service.pingd", .address) == [[10, 0, 0, 1], [10, 0, 0, 9]])
        #expect(try addresses("api.service.pingd", .address, chance: 5).first == [10, 0, 0, 9])
        #expect(try addresses("api.service.pingd", .address6) == [Self.six])
        #expect(try addresses("db.example.org.node.pingd", .address) == [[10, 0, 0, 2]])
    }

    @Test func `a name in any case is found, and is repeated as it was asked`() throws {
        let query = query("wEB1.NoDe.PINGD", .address)
        let response = try ask(query)
        #expect(response.id == 7 && response.wantsRecursion && response.answerCount == 1)
        #expect(response.questions[0].name.labels == query.questions[0].name.labels)
        #expect(response.records[0].name.labels == query.questions[0].name.labels)
        #expect(response.records[0].lifetime == 1)
    }

    @Test(arguments: ["api.service.pingd", "_api._tcp.service.pingd"])
    func `each host of an SRV record leads to its instance`(name: String) throws {
        let response = try ask(query(name, .service))
        let hosts = [
            "web1.node.pingd", "0a000009.addr.pingd", "web3.node.pingd", "api.example.org",
        ]
        let expected = try zip(80..., hosts).map { port, host in
            DNSRecord.Content.service(
                port: UInt16(port),
                host: try #require(DNSName(host: host)),
                weight: 25_600
            )
        }
        #expect(response.records.prefix(response.answerCount).map(\.content) == expected)
        let found = try hosts.dropLast().flatMap { try addresses($0, .any) }
        #expect(found == [[10, 0, 0, 1], [10, 0, 0, 9], Self.six])
        #expect(response.records.dropFirst(4).map(\.content) == found.map { .address($0) })
    }

    @Test func `members whose names differ in case are not taken for each other`() throws {
        var tests = self
        tests.directory.add(member: "web1", at: [10, 0, 0, 5])
        let host = try #require(DNSName(host: "0a000001.addr.pingd"))
        let first = try tests.ask(query("api.service.pingd", .service)).records.first
        #expect(first?.content == .service(port: 80, host: host, weight: 25_600))
    }

    @Test(arguments: [
        ("idle.service.pingd", DNSResponseCode.noError), ("web3.node.pingd", .noError),
        ("service.pingd", .noError), ("example.org.node.pingd", .noError), ("pingd", .noError),
        ("nope.service.pingd", .noSuchName), ("web9.node.pingd", .noSuchName),
        ("x.api.service.pingd", .noSuchName), ("0a00000z.addr.pingd", .noSuchName),
    ])
    func `an empty answer says whether the name exists`(name: String, code: DNSResponseCode) throws
    {
        let response = try ask(query(name, .address))
        #expect(response.code == code && (response.answerCount, response.authorityCount) == (0, 1))
        #expect(response.records.map(\.content) == [.other(.zone)])
    }

    @Test mutating func `no name is denied while members may be missing`() throws {
        directory.isComplete = false
        for name in ["nope.service.pingd", "web9.node.pingd"] {
            #expect(try ask(query(name, .address)).code == .serverFailure)
        }
        #expect(try ask(query("web1.node.pingd", .address)).answerCount == 1)
    }

    @Test func `weights keep their ratio when they are divided by 256`() throws {
        let host = try #require(DNSName(host: "web1.node.pingd"))
        let records = try ask(query("canary.service.pingd", .service)).records.map(\.content)
        #expect(records[0] == .service(port: 80, host: host, weight: 19 * 256))
        #expect(records[1] == .service(port: 81, host: host, weight: 256))
        #expect(ClusterZone.scaled([1_900, 100]) == [4_864, 256])
        #expect(ClusterZone.scaled([10_000, 1]) == [65_535, 6])
    }

    @Test func `the top of the zone names its server`() throws {
        let records = try ask(query("pingd", .server)).records.map(\.content)
        #expect(records == [.other(.server), .address([10, 0, 0, 1])])
        #expect(try ask(query("pingd", .any)).answerCount == 2)
    }

    @Test func `instances that are not known are not denied`() throws {
        #expect(try ask(query("hidden.service.pingd", .address)).code == .serverFailure)
    }

    @Test func `nothing is said of a cluster that is not known`() throws {
        let bytes = query("nope.service.pingd", .address).encoded
        let response = try #require(zone.response(to: bytes, by: .packet, chance: 0, from: nil))
        #expect(try response.code == .serverFailure && DNSMessage(response.bytes).records.isEmpty)
    }

    @Test func `other domains, transfers and operations are refused`() throws {
        #expect(try ask(query("example.org", .address)).code == .refused)
        #expect(try ask(query("pingd", DNSType(rawValue: 252)), by: .stream).code == .refused)
        var odd = query("pingd", .zone, packetBytes: 512)
        odd.records[0].lifetime = 1 << 16
        #expect(try ask(odd).records.map(\.lifetime) == [1 << 24], "BADVERS")
        let sent = zone.response(to: odd.encoded, by: .packet, chance: 0, from: directory)
        #expect(try #require(sent).bytes[2] & 0x04 == 0, "BADVERS is not authoritative")
        odd.operation = 5
        #expect(try ask(odd).code == .notImplemented)
        #expect(try ask(DNSMessage()).code == .formatError)
    }

    @Test(arguments: [
        (ClusterZone.Carrier.packet, UInt16?.none, 29), (.packet, 100, 29), (.packet, 4_096, 74),
        (.publicPacket, 4_096, 0), (.stream, nil, 200),
    ])
    func `a response has the records that fit, and says if some are missing`(
        carrier: ClusterZone.Carrier,
        packetBytes: UInt16?,
        count: Int
    ) throws {
        let query = query("many.service.pingd", .address, packetBytes: packetBytes)
        let response = try ask(query, by: carrier)
        #expect(response.answerCount == count && response.isTruncated == (count < 200))
        #expect(response.records.count(where: \.isOptions) == query.records.count)
    }

    @Test func `broken bytes and responses get no response`() throws {
        let query = query("api.service.pingd", .address)
        for bytes in [[], Array(query.encoded.dropLast()), try ask(query).encoded] {
            #expect(zone.response(to: bytes, by: .packet, chance: 0, from: directory) == nil)
        }
    }
}
