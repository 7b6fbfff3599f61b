// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import DNS

/// Members that find each other by multicast DNS.
@Suite(.scoped) struct ClusterServiceTests {
    private static let own = ClusterService.Member(address: [10, 0, 0, 7], port: 7_946)

    private func service(_ cluster: String = "demo") throws -> ClusterService {
        try #require(ClusterService(cluster: cluster))
    }

    private func response(
        to question: DNSQuestion,
        isLegacy: Bool = true,
        called name: String = "web1"
    ) throws -> DNSMessage? {
        var query = DNSMessage()
        query.id = 77
        query.questions = [question]
        return try service().response(
            to: DNSMessage(query.encoded),
            of: Self.own,
            called: name,
            isLegacy: isLegacy
        )
    }

    @Test func `a member that asks finds the one that answers`() throws {
        let service = try service()
        let query = try DNSMessage(service.question)
        let response = try #require(
            service.response(to: query, of: Self.own, called: "web1", isLegacy: true)
        )
        let read = try DNSMessage(response.encoded)
        #expect(read == response)
        #expect(service.members(in: read) == [Self.own])
    }

    @Test func `members of another cluster are neither found nor answered`() throws {
        let (one, other) = (try service(), try service("other"))
        let question = try DNSMessage(other.question)
        #expect(one.response(to: question, of: Self.own, called: "a", isLegacy: true) == nil)
        let response = try #require(
            other.response(to: question, of: Self.own, called: "a", isLegacy: true)
        )
        #expect(one.members(in: response) == [])
        #expect(other.members(in: question) == [])
    }

    /// What `serf agent -node=serf1 -bind=10.9.9.2 -discover=demo` of Debian 12 has sent.
    private static let ofSerf = """
        0000840000000004000000000a5f736572665f64656d6f045f746370056c6f63616c0000\
        0c0001000000780008057365726631c00cc02d0021000100000078000a000a00011f0a02\
        766d00c047000100010000007800040a090902c02d001000010000007800141353657266\
        202764656d6f2720636c7573746572
        """

    @Test func `the answer of a Serf agent names it`() throws {
        let digits = Array(Self.ofSerf)
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap { place in
            UInt8(String(digits[place...(place + 1)]), radix: 16)
        }
        let members = try service().members(in: DNSMessage(bytes))
        #expect(members == [ClusterService.Member(address: [10, 9, 9, 2], port: 7_946)])
    }

    /// A Serf agent answers exactly this.
    @Test func `the question is a PTR of the service that Serf names`() throws {
        let bytes = try service().question
        let name = Array("\u{A}_serf_demo\u{4}_tcp\u{5}local\u{0}".utf8)
        #expect(bytes == [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0] + name + [0, 12, 0, 1])
    }

    @Test func `an old resolver gets its question back, and a record for ten seconds`() throws {
        let name = try service().name
        let question = DNSQuestion(name: name, type: .pointer)
        let legacy = try #require(try response(to: question))
        #expect(legacy.id == 77 && legacy.questions == [question])
        #expect(legacy.records.allSatisfy { $0.lifetime == 10 })
        let plain = try #require(try response(to: question, isLegacy: false))
        #expect(plain.id == 0 && plain.questions.isEmpty)
        #expect(plain.records.allSatisfy { $0.lifetime == 120 })
    }

    @Test func `each record can be asked for by itself, in capitals too`() throws {
        let upper = try #require(DNSName(["WEB1", "_SERF_demo", "_tcp", "LOCAL"]))
        for (type, count) in [(DNSType.service, 1), (.text, 1), (.any, 2), (.address, 0)] {
            let answers = try response(to: DNSQuestion(name: upper, type: type))?.answerCount ?? 0
            #expect(answers == count, "\(type)")
        }
        let host = try #require(DNSName(["pingd-0a000007", "local"]))
        #expect(try response(to: DNSQuestion(name: host, type: .address))?.answerCount == 1)
        #expect(try response(to: DNSQuestion(name: host, type: .address6)) == nil)
    }

    @Test func `a long name is cut between two characters`() throws {
        let name = String(repeating: "é", count: 100)
        let question = DNSQuestion(name: try service().name, type: .pointer)
        let records = try #require(try response(to: question, called: name)).records
        guard case .pointer(let instance) = records[0].content else {
            Issue.record("\(records[0])")
            return
        }
        #expect(instance.labels[0] == Array(String(repeating: "é", count: 31).utf8))
    }

    @Test func `a full stop in the name ends a label, and the longest name can be answered`() throws
    {
        #expect(try service("a.b").name == DNSName(["_serf_a", "b", "_tcp", "local"]))
        let longest = try service(String(repeating: "aaa.", count: 42) + "aaaa")
        let response = try #require(
            longest.response(
                to: DNSMessage(longest.question),
                of: Self.own,
                called: String(repeating: "n", count: 63),
                isLegacy: true
            )
        )
        #expect(longest.members(in: try DNSMessage(response.encoded)) == [Self.own])
    }

    @Test(arguments: ["", "a..b", "a.", String(repeating: "a", count: 58)])
    func `a name that is no label is refused`(cluster: String) {
        #expect(ClusterService(cluster: cluster) == nil)
    }
}

/// Messages that somebody made to do harm, or that were cut.
@Suite(.scoped) struct DNSReaderTests {
    private static let head: [UInt8] = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0]

    @Test(
        arguments: [
            // A pointer to itself, one that leads on, and two that lead to each other.
            ([0xC0, 12, 0, 12, 0, 1], DNSError.badName), ([0xC0, 14, 0, 12, 0, 1], .badName),
            ([1, 97, 0xC0, 12, 0, 12, 0, 1], .badName), ([0x40, 0, 0, 12, 0, 1], .badName),
            ([63, 97], .truncated), ([0xC0], .truncated), ([0, 0, 12], .truncated),
            ([], .truncated),
        ] as [([UInt8], DNSError)]
    )
    func `a name without an end is refused`(question: [UInt8], error: DNSError) {
        #expect(throws: error) { try DNSMessage(Self.head + question) }
    }

    @Test func `a message that announces too much is refused before it is read`() {
        var head = Self.head
        head[7] = 200
        head[11] = 200
        #expect(throws: DNSError.tooManyRecords) { try DNSMessage(head + [0, 0, 12, 0, 1]) }
    }

    @Test func `a name of more than 255 bytes is refused`() {
        let label = [63] + [UInt8](repeating: 97, count: 63)
        let name = label + label + label + label + [0]
        #expect(throws: DNSError.badName) { try DNSMessage(Self.head + name + [0, 12, 0, 1]) }
    }
}
