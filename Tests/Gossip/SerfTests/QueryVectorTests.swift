// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// Replays queries.json: docs/internals/serf-protocol.md §13 to §16.
@Suite(.scoped) struct QueryVectorTests {
    static let cases = Vectors.cases("serf/queries", as: VectorValue.self)

    /// Keys are as in the file: the decoder leaves those of dictionaries alone.
    private static func cases(_ kind: String) -> [VectorValue] {
        cases.filter { $0["kind"].text == kind }
    }

    private static func member(
        _ name: String,
        _ endpoint: Endpoint,
        tags: [String: String] = [:],
        protocolMax: UInt8 = 5
    ) -> Alive {
        Alive(
            incarnation: 1,
            node: MemberName(name),
            endpoint: endpoint,
            metadata: Tags.encoded(tags),
            versions: VersionVector([1, protocolMax, 2, 2, 5, 5])
        )
    }

    /// A node named `self`, and further members.
    private static func serf(
        tags: [String: String] = [:],
        _ others: [Alive] = []
    ) -> SerfParticipant {
        let own = member("self", Endpoint("10.0.0.1:7946"), tags: tags)
        var serf = SerfParticipant(own, settings: SerfSettings(), seed: 7, at: .origin)
        for other in others { _ = serf.memberJoined(other, at: .origin) }
        return serf
    }

    @Test func `filters match whom they match in Serf`() throws {
        let cases = Self.cases("filter")
        #expect(cases.count == 28)
        for vector in cases {
            let tags = vector["tags"].table.mapValues(\.text)
            let matches = try vector["filters"].list.allSatisfy { filter in
                try QueryFilter(Hex(filter.text).bytes)?.matches(vector["node"].name, tags) ?? false
            }
            #expect(matches == vector["match"].bool, "\(vector["decoded"])")
        }
    }

    @Test func `the default timeout grows with the digits of the cluster's size`() {
        for vector in Self.cases("timeout") {
            var serf = Self.serf()
            var settings = SerfSettings()
            settings.gossipInterval = .milliseconds(vector["gossip_interval_ms"].signed)
            let own = serf.members[0].announcement
            serf = SerfParticipant(own, settings: settings, seed: 1, at: .origin)
            for number in 1..<vector["members"].unsigned {
                let name = "m\(number)"
                _ = serf.memberJoined(Self.member(name, Endpoint("10.0.0.2:1")), at: .origin)
            }
            #expect(serf.queryTimeout == .milliseconds(vector["timeout_ms"].signed))
        }
    }

    @Test func `a query is refused above the limit`() {
        for vector in Self.cases("query_size")
        where vector["versions"].list.contains(.text("0.9.4")) {
            var serf = Self.serf()
            let payload = [UInt8](repeating: 0, count: Int(vector["payload_bytes"].unsigned))
            let question = Question(vector["name"].name, payload: payload)
            let asked = try? serf.ask(question, at: .origin)
            #expect((asked != nil) == vector["accepted"].bool, "\(payload.count)")
        }
    }

    @Test func `a query is acknowledged, delivered and passed on as in Serf`() {
        let cases = Self.cases("receive")
        #expect(cases.count == 12)
        for vector in cases {
            let asker = Self.member("asker", Endpoint("10.0.0.77:7946"))
            var serf = Self.serf(tags: vector["tags"].table.mapValues(\.text), [asker])
            let message = Hex(vector["hex"].text).bytes
            var isPassedOn = false
            var sent: [String] = []
            var delivered: [UInt64] = []
            for output in serf.receive(message, at: .origin) {
                switch output {
                case .broadcast(let bytes, .queries): isPassedOn = bytes == message
                case .send(let bytes, let endpoint): sent.append("\(bytes.hex) \(endpoint)")
                case .query(let query): delivered.append(query.time)
                default: Issue.record("\(output)")
                }
            }
            #expect(isPassedOn == vector["gossiped"].bool)
            #expect(delivered == vector["events"].list.map { $0["ltime"].unsigned })
            #expect(
                sent == vector["sent"].list.map { "\($0["hex"].text) \(Endpoint($0["to"].text))" }
            )
        }
    }

    @Test func `answers also come over as many others as the query wants`() throws {
        let cases = Self.cases("relay")
        #expect(cases.count == 16)
        for vector in cases {
            var serf = Self.serf()
            for (index, member) in vector["members"].list.enumerated() {
                let name = member["name"].text
                guard name != "self" else { continue }
                let announcement = Self.member(
                    name,
                    Endpoint("10.0.0.\(10 + index):7946"),
                    protocolMax: UInt8(member["protocol_max"].unsigned)
                )
                _ = serf.memberJoined(announcement, at: .origin)
                if member["status"].text == "failed" {
                    _ = serf.memberGone(MemberName(name), at: .origin)
                }
            }
            var query = GossipQuery()
            query.time = 5
            query.asker = Endpoint("10.9.9.9:7946")
            query.askerName = "asker"
            query.relayFactor = UInt8(vector["relay_factor"].unsigned)
            query.timeout = 5_000_000_000
            _ = serf.receive(query.encoded(as: .query), at: .origin)
            let payload = [UInt8](
                repeating: 1,
                count: Int(vector["response_payload_bytes"].unsigned)
            )
            let outputs = try serf.answer(query.key, payload, at: .origin)
            // The asker is no member, so the answer itself is held back.
            let helpers = outputs.compactMap { output -> Endpoint? in
                if case .send(_, let endpoint) = output { endpoint } else { nil }
            }
            let possible = Set(vector["possible_targets"].list.map { Endpoint($0.text) })
            #expect(Set(helpers).count == helpers.count)
            #expect(possible.isSuperset(of: helpers))
            let most = vector["refused_as_too_large"].bool ? 0 : vector["most_copies"].unsigned
            #expect(helpers.count == Int(most), "\(vector)")
        }
    }

    @Test func `a relayed answer is handed on as it is`() {
        for vector in Self.cases("forward") {
            let sent = vector["sent"].list[0]
            let asker = Endpoint(sent["to"].text)
            var serf = Self.serf([Self.member("asker", asker)])
            let outputs = serf.receive(Hex(vector["received"].text).bytes, at: .origin)
            #expect(outputs == [.send(Hex(sent["hex"].text).bytes, to: asker)])
        }
    }

    @Test func `one acknowledgement and one answer count of each member`() throws {
        for vector in Self.cases("collect") {
            let others = (1..<vector["members"].unsigned)
                .map { Self.member("m\($0)", Endpoint("10.0.0.\($0 + 1):7946")) }
            var serf = Self.serf(others)
            var question = Question("q")
            question.wantsAck = vector["request_ack"].bool
            let key = try serf.ask(question, at: .origin).query
            var acks: [String] = []
            var answers: [String] = []
            for arrival in vector["arrivals"].list {
                let payload = arrival["payload"].text
                var response = QueryResponse(
                    to: key,
                    from: arrival["from"].name,
                    payload: arrival["ack"].bool ? nil : Array(payload.utf8)
                )
                if arrival["other_id"].bool { response.id &+= 1 }
                if arrival["other_ltime"].bool { response.time += 1 }
                for output in serf.receive(response.encoded(as: .response), at: .origin) {
                    switch output {
                    case .acknowledged(_, let member): acks.append("\(member)")
                    case .answered(_, let member, let payload):
                        answers.append("\(member) \(String(decoding: payload, as: UTF8.self))")
                    default: Issue.record("\(output)")
                    }
                }
            }
            #expect(acks == vector["acks"].list.map(\.text))
            #expect(answers == vector["responses"].list.map(\.text))
        }
    }
}

/// Replays the internal queries of queries.json: docs/internals/serf-protocol.md §14 to §16.
@Suite(.scoped) struct InternalQueryVectorTests {
    private static func cases(_ kind: String) -> [VectorValue] {
        QueryVectorTests.cases.filter { $0["kind"].text == kind }
    }

    private static func announcement(_ name: String, _ endpoint: String) -> Alive {
        Alive(
            incarnation: 1,
            node: MemberName(name),
            endpoint: Endpoint(endpoint),
            metadata: Tags.encoded(["role": "web"]),
            versions: VersionVector([1, 5, 2, 2, 5, 5])
        )
    }

    private static func serf() -> SerfParticipant {
        SerfParticipant(
            announcement("self", "10.0.0.1:7946"),
            settings: SerfSettings(),
            seed: 7,
            at: .origin
        )
    }

    private static func query(_ name: String, _ payload: [UInt8]) -> GossipQuery {
        var query = GossipQuery()
        query.name = MemberName(name)
        query.payload = payload
        query.asker = Endpoint("10.0.0.10:7946")
        query.timeout = 5_000_000_000
        return query
    }

    @Test func `keys are changed and listed as Serf does it`() throws {
        let cases = Self.cases("key_query")
        #expect(cases.count == 18)
        for vector in cases {
            var serf = Self.serf()
            _ = serf.memberJoined(Self.announcement("a", "10.0.0.10:7946"), at: .origin)
            let response = QueryResponse(Hex(vector["response_hex"].text).bytes)
            var query = Self.query(vector["query"].text, vector["request_payload"].bytes)
            query.time = response.time
            query.id = response.id
            let outputs = serf.receive(query.encoded(as: .query), at: .origin)
            guard case .changeKeys(let operation, let key, let asked)? = outputs.last else {
                Issue.record("\(vector["name"].text): \(outputs)")
                continue
            }
            var ring = vector["ring_before"].list.map { Hex($0.text).bytes }
            let result = operation.apply(key, to: &ring)
            #expect(ring == vector["ring_after"].list.map { Hex($0.text).bytes })
            let answer = try serf.answerKeys(asked, result, at: .origin)
            #expect(
                answer == [.send(Hex(vector["response_hex"].text).bytes, to: query.asker)],
                "\(vector["name"].text)"
            )
        }
    }

    @Test func `a node says whom it knows by a name`() {
        let cases = Self.cases("conflict_query")
        for vector in cases {
            var serf = Self.serf()
            for (name, endpoint) in [("a", "10.0.0.10"), ("b", "10.0.0.11"), ("c", "10.0.0.12")] {
                _ = serf.memberJoined(Self.announcement(name, endpoint + ":7946"), at: .origin)
            }
            _ = serf.memberGone("b", at: .origin)
            let query = Self.query("_serf_conflict", Array(vector["asked"].text.utf8))
            let outputs = serf.receive(query.encoded(as: .query), at: .origin)
            let payloads = outputs.compactMap { output -> String? in
                guard case .send(let bytes, _) = output else { return nil }
                return QueryResponse(bytes).payload.hex
            }
            let expected = vector["answered"].bool ? [vector["response_payload"].text] : []
            #expect(payloads == expected)
        }
    }

    @Test func `the majority decides who keeps a name`() {
        for vector in Self.cases("conflict_vote") {
            var vote = ConflictVote(for: Endpoint(vector["own_address"].text))
            for answer in vector["answers"].list { vote.count(Hex(answer.text).bytes) }
            #expect(vote.isOurs == vector["stays"].bool)
        }
    }
}

extension QueryResponse {
    /// A response that is known to be one.
    fileprivate init(_ message: [UInt8]) {
        guard case .response(let response)? = try? SerfMessage(message) else {
            Issue.record("no response: \(message.hex)")
            self.init()
            return
        }
        self = response
    }
}
