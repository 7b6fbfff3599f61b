// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import TestSupport
import Testing

@testable import pingctl

/// `pingctl status` and `pingctl doctor` against servers that say what the test wants.
@Suite(.scoped) struct StatusTests {
    private static let finding = FindingBody(
        code: "udp-blocked",
        severity: "error",
        member: "web3",
        since: "2026-12-23T03:12:44.123Z",
        summary: "web3 is dead: it answers over TCP, but not over UDP.",
        advice: "Allow UDP to port 7946 of web3 (10.0.0.3) in the firewall.",
        evidence: ["A ping over UDP got no answer."]
    )
    private static let note = FindingBody(
        code: "versions-differ",
        severity: "note",
        summary: "Members run pingd 0.1.0 and 0.2.0.",
        advice: "Update the older ones."
    )

    private static func promises(_ state: PromiseBody.State) -> [PromiseBody] {
        [
            PromiseBody(
                subject: "members",
                name: nil,
                state: state,
                wanted: "All answer.",
                seen: "4 answer.",
                ageSeconds: 0,
                findings: []
            )
        ]
    }

    private static func json(_ body: some APIBody) -> CannedServer.Answer {
        var json = JSONWriter()
        body.write(to: &json)
        return .json(String(decoding: json.bytes, as: UTF8.self))
    }

    private static func status(
        _ findings: [FindingBody],
        ready: Bool = true,
        traffic: StatusBody.Traffic? = nil
    ) -> CannedServer.Answer {
        let node = StatusBody.Node(
            name: "web1",
            version: "0.2.0",
            address: "10.0.0.1:7946",
            uptimeSeconds: 93_784.5,
            healthScore: 0,
            ready: ready
        )
        var body = StatusBody(
            at: "2026-12-23T03:17:56.500Z",
            node: node,
            counts: .init(alive: 4, suspect: 0, dead: 1, left: 2),
            findings: findings,
            promises: promises(findings.allSatisfy { $0.severity == "note" } ? .kept : .broken)
        )
        body.traffic = traffic
        return json(body)
    }

    private func run(_ words: [String], _ servers: CannedServer...) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(words + servers.flatMap { ["--url", $0.url] })
    }

    @Test func `the first line says that no problems were found, and so does the exit code`() throws
    {
        let server = try CannedServer(Self.status([]))
        #expect(
            try run(["status"], server)
                == .init(
                    status: 0,
                    output: """
                        no problems found
                        node     web1 at 10.0.0.1:7946, pingd 0.2.0, up 1d 2h
                        members  4 alive, 0 suspect, 1 dead, 2 left
                        scope    this node's view

                        """,
                    errors: ""
                )
        )
        #expect(server.requests[0].hasPrefix("GET /status HTTP/1.1"))
        #expect(try run(["status"], try CannedServer(Self.status([Self.note]))).status == 0)
    }

    @Test func `the worst sites have their figures, below a note that hardly anything succeeds`()
        throws
    {
        let sites = (0..<7).map { number in
            var row = TrafficBody.Row(service: "shop", requests: 1_000, errors: 0, perSecond: 1)
            (row.refused, row.abandoned, row.p99Ms) = number == 0 ? (996, 4, 12_500) : (0, 0, 4)
            return TrafficBody.Site(
                site: "s\(number).test",
                gateways: [],
                inMaintenance: [],
                figures: row
            )
        }
        let note = FindingBody(
            code: "requests-unsuccessful",
            severity: "note",
            summary: "None has succeeded.",
            advice: ""
        )
        let traffic = StatusBody.Traffic(sites: sites, omitted: 30, notKnown: ["web2"])
        let outcome = try run(["status"], try CannedServer(Self.status([note], traffic: traffic)))
        #expect(outcome.status == 0)
        #expect(outcome.output.hasPrefix("no problems found: 1 note\n\nnote     None has succ"))
        #expect(
            outcome.output.contains(
                """
                site     s0.test  last minute: 1000 requests, 0 % ok, >99 % 4xx, <1 % abandoned, \
                p99 12.5 s
                site     s1.test  last minute: 1000 requests, 100 % ok, p99 4 ms

                """
            )
        )
        #expect(outcome.output.contains("site     32 more sites, none worse"))
        #expect(outcome.output.contains("The requests at web2 are not known."))
    }

    @Test func `not known is exit code 2, and the matrix has each tested link`() throws {
        var body = DoctorBody(
            at: "2026-12-23T03:17:56.500Z",
            asked: 2,
            answered: 1,
            silent: [],
            findings: [],
            unchecked: ["web2 did not answer the doctor."],
            promises: Self.promises(.unknown)
        )
        (body.pairsTested, body.pairs) = (1, 1)
        let (all, some) = (LinkBody.Packets(sent: 24, lost: 0), LinkBody.Packets(sent: 24, lost: 6))
        body.links = [("web1", "web2", "ok", all), ("web2", "web1", "lossy-link", some)].map {
            LinkBody(
                from: $0.0,
                to: $0.1,
                state: $0.2,
                roundTripMilliseconds: 0.31,
                smallPings: $0.3,
                largePings: all,
                segments: all,
                connection: "answered",
                bulk: "answered"
            )
        }
        let server = try CannedServer(Self.json(body))
        let outcome = try run(["doctor", "--links"], server)
        #expect(outcome.status == 2 && server.requests[0].contains("links=true"))
        let lines = outcome.output.split(separator: "\n").map { $0.split(separator: " ") }
        #expect(outcome.output.hasPrefix("not known: 1 of 2 members answered, 1 of 1 pairs tested"))
        #expect(lines.contains(["1", "web1", "0.3"]) && lines.contains(["2", "web2", "loss:25%"]))
    }

    @Test func `the doctor says how large the cluster is if it has asked only some`() {
        var body = DoctorBody(at: "", asked: 1, answered: 1, silent: [], findings: [], promises: [])
        (body.pairs, body.pairsTested) = (6, 3)
        let line = DoctorCommand.coverage(of: body)
        #expect(line == "1 of 4 members asked, 1 answered, 3 of 6 pairs tested")
    }

    @Test func `what is wrong is named with its cause, since when, and what to do`() throws {
        let outcome = try run(["status"], try CannedServer(Self.status([Self.finding, Self.note])))
        #expect(outcome.status == 1)
        #expect(
            outcome.output == """
                something is wrong: 1 error, 1 note
                node     web1 at 10.0.0.1:7946, pingd 0.2.0, up 1d 2h
                members  4 alive, 0 suspect, 1 dead, 2 left

                error    web3 is dead: it answers over TCP, but not over UDP.
                         udp-blocked since 2026-12-23T03:12:44Z (5m 12s)
                         Allow UDP to port 7946 of web3 (10.0.0.3) in the firewall.

                note     Members run pingd 0.1.0 and 0.2.0.
                         versions-differ
                         Update the older ones.

                """
        )
    }

    @Test func `another member's words cannot steer the terminal`() throws {
        let text = "a\u{1B}[2Jb"
        var finding = FindingBody(code: text, severity: "error", summary: text, advice: text)
        finding.subject = text
        finding.evidence = [text]
        finding.reportedBy = [text]
        finding.reportedAt = text
        let outcome = try run(["status"], try CannedServer(Self.status([finding])))
        #expect(outcome.status == 1 && outcome.output.contains("reported by a"))
        #expect(!outcome.output.unicodeScalars.contains("\u{1B}"))
    }

    @Test func `each of several nodes has its block, and one in trouble decides`() throws {
        let (well, ill) = (
            try CannedServer(Self.status([])), try CannedServer(Self.status([Self.finding]))
        )
        let outcome = try run(["status"], well, ill)
        #expect(outcome.status == 1)
        #expect(outcome.output.hasPrefix("\(well.url)\nno problems found\n"))
        #expect(outcome.output.contains("\n\n\(ill.url)\nsomething is wrong: 1 error\n"))
        let away = try TestProgram("pingctl")
            .run(["status", "--url", well.url, "--url", "http://127.81.70.1:1"])
        #expect(away.status == 2)
    }

    @Test func `another member is asked through the node`() throws {
        let server = try CannedServer(Self.status([]))
        #expect(try run(["--node", "web 2", "status"], server).status == 0)
        #expect(server.requests[0].hasPrefix("GET /nodes/web%202/status HTTP/1.1"))
        let members = try CannedServer(.json(Samples.twoMembers))
        let answers = try CannedServer(.json(Samples.twoMembers))
        _ = try run(["members", "--state", "dead", "--node", "web2"], members, answers)
        // The first one that answers is enough.
        #expect(members.requests[0].hasPrefix("GET /healthz "))
        #expect(members.requests[1].hasPrefix("GET /nodes/web2/members?state=dead "))
        #expect(answers.requests.isEmpty)
    }

    @Test(arguments: [["health"], ["doctor"], ["leave", "--yes"], ["events"], ["ping"]])
    func `a command that no node hands on refuses a member`(words: [String]) throws {
        let outcome = try TestProgram("pingctl").run(words + ["--node", "web2"])
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: --node does not work with this command"))
    }

    @Test func `the doctor names findings with their evidence, and members that are silent`() throws
    {
        let server = try CannedServer(
            Self.json(
                DoctorBody(
                    at: "2026-12-23T03:17:56.500Z",
                    asked: 5,
                    answered: 4,
                    silent: [.init(member: "web5", reason: "It did not answer within 5s.")],
                    findings: [Self.finding],
                    promises: Self.promises(.broken)
                )
            )
        )
        let outcome = try run(["doctor", "--timeout", "5s"], server)
        #expect(outcome.status == 1)
        #expect(
            outcome.output == """
                something is wrong: 4 of 5 members answered; 1 error

                error    web3 is dead: it answers over TCP, but not over UDP.
                         udp-blocked since 2026-12-23T03:12:44Z (5m 12s)
                         - A ping over UDP got no answer.
                         Allow UDP to port 7946 of web3 (10.0.0.3) in the firewall.

                silent   web5: It did not answer within 5s.

                """
        )
        #expect(server.requests[0].hasPrefix("GET /doctor?timeout=5s HTTP/1.1"))
        let json = try run(["doctor", "--json"], server)
        #expect(json.output.hasPrefix(#"{"ok":false,"#) && json.status == 1)
    }

    @Test func `sentences are broken between words on a terminal, and stay whole elsewhere`() {
        var narrow = Paragraphs(columns: 24, isColoured: true)
        narrow.add("no answer over UDP, TCP works", behind: "error  ", colour: .red)
        #expect(
            narrow.text
                == "\u{1B}[31merror  \u{1B}[0mno answer over\n       UDP, TCP works\n"
        )
        var piped = Paragraphs(columns: nil, isColoured: false)
        piped.add("it answers over TCP, but not over UDP\u{1B}", behind: "error  ")
        #expect(piped.text == "error  it answers over TCP, but not over UDP\\u{1b}\n")
    }

    @Test(arguments: [
        ("2026-12-23T03:12:44.123Z", "2026-12-23T03:12:44Z (5m 12s)"),
        ("2026-12-20T03:12:44.123Z", "2026-12-20T03:12:44Z (3d 0h)"),
        // The clocks differ.
        ("2026-12-23T04:12:44.123Z", "2026-12-23T04:12:44Z"), ("soon", "soon"),
    ])
    func `a time is shown with how long ago it was`(time: String, shown: String) {
        let now =
            time.hasPrefix("2026-12-20") ? "2026-12-23T03:12:44.200Z" : "2026-12-23T03:17:56.500Z"
        #expect(ElapsedTime.since(time, now: now) == shown)
    }
}
