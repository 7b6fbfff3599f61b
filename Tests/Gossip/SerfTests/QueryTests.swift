// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// Queries and their answers: docs/internals/serf-protocol.md §13 to §16.
@Suite(.scoped) struct QueryTests {
    private func answer(_ key: QueryKey, from number: Int, _ payload: [UInt8]?) -> [UInt8] {
        QueryResponse(to: key, from: Sample.name(number), payload: payload).encoded(as: .response)
    }

    @Test func `a query ends as soon as everybody has answered`() throws {
        var serf = Sample.participant(knowing: 3)
        let (key, outputs) = try serf.ask(Question("load"), at: .origin)
        guard case .broadcast(let message, .queries)? = outputs.first,
            case .query(let query)? = outputs.last
        else { return #expect(Bool(false), "\(outputs)") }
        #expect(query.message == message)
        #expect(try serf.answer(key, [0], at: .origin) == [.answered(key, by: "n0", [0])])
        #expect(
            serf.receive(answer(key, from: 1, [1]), at: .origin) == [.answered(key, by: "n1", [1])]
        )
        #expect(
            serf.receive(answer(key, from: 2, [2]), at: .origin)
                == [.answered(key, by: "n2", [2]), .queryEnded(key, silent: [])]
        )
        #expect(serf.receive(answer(key, from: 2, [2]), at: .origin) == [])
        #expect(serf.drops == [.notAsked: 1])
    }

    @Test func `a query that is over says who was silent`() throws {
        var serf = Sample.participant(knowing: 4)
        let (key, _) = try serf.ask(.reachability, at: .origin)
        _ = serf.receive(answer(key, from: 2, nil), at: .origin)
        #expect(serf.nextDeadline == .origin + .milliseconds(3_200))
        #expect(serf.advance(to: .origin + .milliseconds(3_199)) == [])
        #expect(
            serf.advance(to: serf.nextDeadline) == [.queryEnded(key, silent: ["n1", "n3"])]
        )
    }

    @Test func `only those who are asked are missed`() throws {
        var serf = Sample.participant(knowing: 4, tags: ["role": "db"])
        _ = serf.memberUpdated(Sample.announcement(2, tags: ["role": "web"]), at: .origin)
        var question = Question("load")
        question.filters = [.tag("role", expression: "^web$")]
        let (key, outputs) = try serf.ask(question, at: .origin)
        #expect(outputs.count == 1)
        #expect(
            serf.receive(answer(key, from: 2, []), at: .origin).last == .queryEnded(key, silent: [])
        )
    }

    @Test func `a query for no member ends at once`() throws {
        var serf = Sample.participant(knowing: 4, tags: ["role": "db"])
        var question = Question("load")
        question.filters = [.tag("role", is: "d.")]
        let (key, outputs) = try serf.ask(question, at: .origin)
        #expect(outputs.last == .queryEnded(key, silent: []))
        #expect(serf.advance(to: .seconds(60)) == [])
    }

    @Test(arguments: ["", "a.b", #"\d+ [x] {2} (y|z)* ^$?"#, "Grüße\n"])
    func `a filter for one value matches no other`(value: String) throws {
        let filter = QueryFilter.tag("zone", is: value)
        #expect(try filter.matches("n0", ["zone": value]))
        for other in [value + "x", "x" + value, "axb"] {
            #expect(try !filter.matches("n0", ["zone": other]), "\(other)")
        }
    }

    @Test func `the longest answer is known before it is made`() throws {
        var serf = Sample.participant(knowing: 2)
        let query = GossipQuery("load", from: 1)
        _ = serf.receive(query.message, at: .origin)
        let limit = QueryResponse.payloadLimit(to: query.key, from: "n0", within: 1_024)
        #expect(throws: SerfRefusal.tooLong(bytes: 1_025, limit: 1_024)) {
            try serf.answer(query.key, [UInt8](repeating: 0, count: limit + 1), at: .origin)
        }
        let answer = [UInt8](repeating: 0, count: limit)
        let outputs = try serf.answer(query.key, answer, at: .origin)
        #expect(outputs.count == 1)
    }

    @Test func `an answer is sent once, in time, and not above the limit`() throws {
        var serf = Sample.participant(knowing: 2)
        let query = GossipQuery("load", from: 1)
        _ = serf.receive(query.message, at: .origin)
        #expect(throws: SerfRefusal.tooLong(bytes: 1_039, limit: 1_024)) {
            try serf.answer(query.key, [UInt8](repeating: 0, count: 1_000), at: .origin)
        }
        let sent = try serf.answer(query.key, [1], at: .origin)
        #expect(sent == [.send(answer(query.key, from: 0, [1]), to: Sample.endpoint(1))])
        #expect(throws: SerfRefusal.notWaiting) { try serf.answer(query.key, [1], at: .origin) }
        let late = GossipQuery("load", from: 1, id: 2)
        _ = serf.receive(late.message, at: .origin)
        #expect(throws: SerfRefusal.notWaiting) { try serf.answer(late.key, [1], at: .seconds(5)) }
    }

    @Test func `nobody but a member gets answers, even if it is known a moment later`() {
        var serf = Sample.participant(knowing: 2)
        var query = GossipQuery("_serf_ping", from: 9)
        query.flags = GossipQuery.wantsAck
        #expect(serf.receive(query.message, at: .origin) == [.broadcast(query.message, .queries)])
        let outputs = serf.memberJoined(Sample.announcement(9), at: .seconds(1))
        #expect(outputs.last == .send(answer(query.key, from: 0, nil), to: Sample.endpoint(9)))
        #expect(serf.responsesOnHold.isEmpty)
    }

    @Test func `only answers to members are relayed, and not without limit`() {
        var serf = Sample.participant(knowing: 2)
        let response = answer(QueryKey(time: 1, id: 1), from: 5, [])
        let relay = Relay(to: Sample.endpoint(1), name: "n1", response).encoded
        #expect(serf.receive(relay, at: .origin) == [.send(response, to: Sample.endpoint(1))])
        let stranger = Relay(to: Sample.endpoint(8), name: "n1", response).encoded
        #expect(serf.receive(stranger, at: .origin) == [])
        let event = UserEvent(time: 1, name: "x", payload: []).message
        #expect(
            serf.receive(Relay(to: Sample.endpoint(1), name: "n1", event).encoded, at: .origin)
                == []
        )
        for _ in 1..<SerfLimits.relays { _ = serf.receive(relay, at: .origin) }
        #expect(serf.receive(relay, at: .origin) == [])
        #expect(serf.drops == [.unknownAddress: 1, .misplaced: 1, .relayLimit: 1])
        #expect(serf.receive(relay, at: .seconds(1)) != [])
    }

    @Test func `queries about keys never reach the application`() throws {
        var serf = Sample.participant(knowing: 2)
        let key = [UInt8](repeating: 7, count: 32)
        for (number, operation) in KeyOperation.allCases.enumerated() {
            let query = GossipQuery(
                MemberName(operation.rawValue),
                payload: KeyOperation.payload(key: key),
                from: 1,
                id: UInt32(number)
            )
            #expect(
                serf.receive(query.message, at: .origin).last
                    == .changeKeys(operation, key: key, for: query.key)
            )
        }
        let empty = GossipQuery("_serf_use-key", from: 1, id: 99)
        let refusal = KeyResponse(failure: "").payload
        #expect(
            serf.receive(empty.message, at: .origin).last
                == .send(answer(empty.key, from: 0, refusal), to: Sample.endpoint(1))
        )
    }

    @Test func `so many queries run at the same time, and no more`() throws {
        var serf = Sample.participant(knowing: 2)
        for _ in 0..<SerfLimits.runningQueries { _ = try serf.ask(Question("q"), at: .origin) }
        #expect(throws: SerfRefusal.tooManyQueries(limit: SerfLimits.runningQueries)) {
            try serf.ask(Question("q"), at: .origin)
        }
    }
}

/// Expressions of filters: docs/internals/serf-protocol.md §13.2.
@Suite(.scoped) struct ExpressionTests {
    @Test(arguments: [
        ("", "x", true), ("b", "abc", true), ("^b", "abc", false), ("c$", "abc", true),
        ("^(a|b)+$", "abba", true), ("^a{2,3}$", "aaaa", false), ("^a{2,}$", "aaaa", true),
        ("^a{0}$", "", true), ("a{,2}", "a{,2}", true), ("a{x", "a{x", true),
        ("^[^a-c]$", "d", true), ("^[^a-c]$", "b", false), ("^[]a]+$", "]a", true),
        ("^[a-]+$", "a-", true), ("^[\\w.]+$", "a.b_9", true), ("^\\pL+$", "Überß", true),
        ("^\\p{Lu}", "a", false), ("^\\P{Lu}", "a", true), ("(?i)straße", "STRAßE", true),
        ("^.$", "\n", false), ("(?s)^.$", "\n", true), ("^b", "a\nb", false),
        ("(?m)^b$", "a\nb\nc", true), ("\\bweb\\b", "a web-1", true), ("\\bweb\\b", "webs", false),
        ("\\Bx", "ax", true), ("^\\x41\\x{42}\\103$", "ABC", true), ("\\Qa.b\\E", "axb", false),
        ("\\Qa.b\\E+", "a.bbb", true), ("(?P<n>a)(?:b)", "ab", true), ("^(?:(?i)A)b$", "aB", false),
        ("a|", "zzz", true), ("(a*)*b", "aaab", true), ("^\\d\\D\\s\\S$", "1a b", true),
        ("^[[:^alpha:][:upper:]]+$", "A1", true), ("a*?b", "aab", true),
    ])
    func `what is found`(expression: String, text: String, isFound: Bool) throws {
        var budget = WorkBudget(SerfLimits.filterWorkPerSecond)
        let parsed = try #require(try TagExpression(expression, within: &budget), "\(expression)")
        #expect(try parsed.isFound(in: text, within: &budget) == isFound)
    }

    @Test(arguments: [
        "(", ")", "a)", "[a", "[b-a]", "[a-\\d]", "*", "a**", "a{1001}", "a{3,2}", "(?=a)", "(?!a)",
        "(?<!a)", "\\1", "\\Z", "\\", "\\p{Greek}", "[[:nothing:]]", "(?z)", "\\x{110000}", "\\xg1",
        "(?P<>a)", "((a{100}){100}){100}", String(repeating: "(", count: 500),
        "((((){1000}){1000}){1000}){1000}a", "((x{0}){1000}){1000}", "((?:){40}){40}",
        "(a{30}){40}",
        String(repeating: "|", count: 100_000),
    ])
    func `what is no expression here`(expression: String) throws {
        var budget = WorkBudget(SerfLimits.filterWorkPerSecond)
        #expect(try TagExpression(expression, within: &budget) == nil)
    }
}

/// The work that the filters of received queries may cause.
@Suite(.scoped) struct FilterWorkTests {
    private static let tags = ["role": "web", "long": String(repeating: "a", count: 400)]
    private var serf = Sample.participant(knowing: 2, tags: tags)
    private var queries: UInt32 = 0

    /// Whether the application gets the query.
    private mutating func isAsked(_ tag: String, _ expression: String, second: Int = 0) -> Bool {
        queries += 1
        var query = GossipQuery("load", from: 1, id: queries)
        query.filters = [QueryFilter.tag(tag, expression: expression).encoded]
        let outputs = serf.receive(query.message, at: .seconds(second))
        #expect(outputs.first == .broadcast(query.message, .queries), "it is passed on in any case")
        return outputs.contains { if case .query = $0 { true } else { false } }
    }

    @Test(arguments: [
        // A backtracking engine tries more ways than there are atoms.
        ("^(a|a?)+(a*)*(a|aa)+b$", false),
        ("([" + String(repeating: #"\pN"#, count: 200) + "a]?){1000}$", true),
        ("^([" + String(repeating: #"\pN"#, count: 200) + "a]?){1000}b", false),
    ])
    mutating func `an expensive expression gets its answer`(expression: String, isFound: Bool) {
        #expect(isAsked("long", expression) == isFound)
        #expect(serf.drops == [:])
    }

    @Test mutating func `empty groups count as work`() {
        #expect(!isAsked("role", "(" + String(repeating: "()", count: 2_000) + "){1000}"))
        #expect(serf.drops == [.filterLimit: 1])
    }

    @Test mutating func `a flood of expensive queries is cut off, and ordinary ones pass`() {
        let expensive = "^(a?){1000}$"
        let answers = (0..<50).map { _ in isAsked("long", expensive) }
        let answered = answers.prefix { $0 }.count
        #expect((1...3).contains(answered))
        #expect(serf.drops == [.filterLimit: 50 - answered])
        #expect(isAsked("role", "^(web|db)-?[0-9]*$"))
        #expect(isAsked("long", expensive, second: 1))
    }
}
