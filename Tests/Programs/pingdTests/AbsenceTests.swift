// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// Each kind of client against each absence of a member (docs/operate/failures.md, "Restarts").
@Suite(.scoped) struct AbsenceTests {
    enum Absence: CaseIterable {
        case stop, crash, crashWithoutVerdict, overlap, overlapWithSerf, forGood
        /// The clients begin when the member falls silent, or when it is declared dead.
        case silence, silenceWithVerdict

        var isSilence: Bool { self == .silence || self == .silenceWithVerdict }

        /// The members wait for minutes if one returns, so that its start may be slow.
        var flags: [String] {
            switch self {
            case .stop, .crash, .overlap: ["--suspicion-mult", "100"]
            case .crashWithoutVerdict: ["--suspicion-mult", "100", "--no-crash-detection"]
            case .overlapWithSerf: ["--suspicion-mult", "100", "--serf"]
            // The member is dead 3 s after the suspicion, and awaited for 9 s more.
            case .silence, .silenceWithVerdict: ["--suspicion-mult", "1", "--probe-interval", "3s"]
            case .forGood: []
            }
        }
    }

    /// Waits for what has become of a client.
    private typealias Outcome = () throws -> String

    private let site = TestPort.address()
    private let forward = TestPort.address()
    private let dns = TestPort.address()

    /// What becomes of each client if the member stays away.
    private static let outcomesWithoutMember = [
        "a visitor of the only instance": "503",
        "a sticky visitor": "moves",
        "a request to the only instance, by the API": "503 `no-healthy-instance`",
        "a proxied request that names the member": "409 `member-not-alive`",
        "a forwarded connection to the only instance": "is reset",
        "a call": "409 `member-not-alive`",
        "a query that names the member": "has no answer",
        "a message": "502 `delivery-failed`",
        "a packet": "502 `delivery-failed`",
        "a durable message": "stays in the outbox",
        "a DNS query for the member": "NXDOMAIN",
    ]

    /// The outcomes that `client` may have; if the member returns, every client is served.
    private static func allowedOutcomes(of client: String, after absence: Absence) -> [String?] {
        if absence == .forGood { return [outcomesWithoutMember[client]] }
        if client == "a DNS query for the member" { return ["resolves"] }
        if client == "a sticky visitor", absence.isSilence { return ["arrives", "moves"] }
        return ["arrives"]
    }

    /// Answers each request with `name`.
    private func application(_ name: String) throws -> String {
        try ScriptedServer { connection, _ in
            guard (try? connection.request()) != nil else { return }
            let fields = "Connection: close\r\nContent-Length: \(name.count)"
            try connection.send("HTTP/1.1 200 OK\r\n\(fields)\r\n\r\n\(name)")
        }.url
    }

    /// `back` has the only instances of `web` and `db`, and shares `cart` with `third`.
    private func cluster(_ flags: [String]) throws -> (front: NodeProcess, back: NodeProcess) {
        let third = try NodeProcess(
            "third",
            flags + ["--service", "cart=\(try application("third"))"]
        )
        let common = flags + ["--join", third.address]
        let database = try ScriptedServer { connection, _ in
            while true { try connection.send(try connection.line() + "\r\n") }
        }
        let url = try application("back")
        let back = try NodeProcess(
            "back",
            common + [
                "--upstream", url, "--service", "web=\(url)", "--service", "cart/one=\(url)",
                "--service", "db=tcp://127.0.0.1:\(database.listener.port)", "--service-allow",
                "db=*",
            ]
        )
        let front = try NodeProcess(
            "front",
            common + [
                "--data-dir", Temporary.path(), "--public-listen", site, "--dns", dns,
                "--publish", "shop.test=web,cart.test=cart", "--service-sticky", "cart=cookie",
                "--forward", "\(forward)=db",
            ]
        )
        for node in [third, back, front] { try node.wait(forMembers: 3) }
        for (service, count) in ["web": 1, "db": 1, "cart": 2] {
            try eventually("the instances of \(service)") {
                try front.ask("GET /services/\(service)").body.contains(#""healthy":\#(count)"#)
            }
        }
        try eventually { try front.ask("GET /services/cart").body.contains(#""id":"one""#) }
        return (front, back)
    }

    private func visit(_ host: String, _ fields: [String] = []) throws -> TestConnection {
        try TestConnection(site, request: "POST /", fields: fields, host: host, body: [120])
    }

    private func cookieOfBack() throws -> String {
        var cookie: String?
        try eventually("a visitor at back") {
            let response = try visit("cart.test").lastResponse()
            cookie = response.fields["set-cookie"]?.components(separatedBy: ";").first
            return response.body == "back"
        }
        return "Cookie: " + (try #require(cookie))
    }

    private func lookUpBack() throws -> String {
        let name = ["back", "node", "pingd", ""].flatMap { [UInt8($0.count)] + $0.utf8 }
        let socket = try TestSocket(SOCK_DGRAM, to: dns)
        try socket.send([0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + name + [0, 1, 0, 1])
        let response = try socket.receive()
        return response[3] & 15 == 3 ? "NXDOMAIN" : response[7] == 1 ? "resolves" : "\(response)"
    }

    /// "arrives" if the body has `success`; otherwise the status with its code.
    private func outcome(of connection: TestConnection, success: String) -> Outcome {
        {
            let response = try connection.lastResponse()
            guard response.status != 200 || !response.body.contains(success) else {
                return "arrives"
            }
            guard response.status != 200 else {
                return response.body == "third" ? "moves" : "has no answer"
            }
            let code = response.body.firstMatch(of: /"code":"([a-z-]+)"/)
            return "\(response.status)" + (code.map { " `\($0.1)`" } ?? "")
        }
    }

    /// Begins each kind of client at `front`.
    private func clients(at front: NodeProcess, cookie: String, timeout: String) throws -> [String:
        Outcome]
    {
        func post(_ target: String, _ body: String = "x", success: String) throws -> Outcome {
            let connection = try TestConnection(
                front.httpAddress,
                request: "POST \(target)",
                body: Array(body.utf8)
            )
            return outcome(of: connection, success: success)
        }
        func send(_ fields: String, success: String) throws -> Outcome {
            try post(
                "/send",
                #"{"to":"back","timeout":"\#(timeout)",\#(fields)}"#,
                success: success
            )
        }
        let connection = try TestConnection(forward)
        try connection.send("select\r\n")
        let durable = try front.ask(
            "POST /send",
            body: #"{"to":"back","text":"kept","durable":true}"#
        )
        #expect(durable.status == 202)
        return [
            "a visitor of the only instance": outcome(of: try visit("shop.test"), success: "back"),
            "a sticky visitor": outcome(of: try visit("cart.test", [cookie]), success: "back"),
            "a request to the only instance, by the API": try post(
                "/services/web/proxy/",
                success: "back"
            ),
            "a proxied request that names the member": try post("/proxy/back/", success: "back"),
            "a forwarded connection to the only instance": {
                (try? connection.line()) == "select" ? "arrives" : "is reset"
            },
            "a call": try post("/rpc/back/echo?timeout=60s", "hello", success: "hello"),
            "a query that names the member": try post(
                "/queries/load?to=back&timeout=60s",
                success: "low"
            ),
            "a message": try send(#""text":"x","wait":"delivered""#, success: "delivered"),
            "a packet": try send(#""text":"packet","reliable":false"#, success: "sent"),
        ]
    }

    private func wait(at front: NodeProcess, untilBackIs state: String) throws {
        try eventually { try front.ask("GET /members/back").body.contains(#":"\#(state)""#) }
    }

    /// Takes `back` away, and returns the node at which the clients begin.
    private func begin(_ absence: Absence, of back: NodeProcess, beside front: NodeProcess) throws
        -> NodeProcess
    {
        switch absence {
        case .silence, .silenceWithVerdict: back.program.send(signal: SIGSTOP)
        case .stop, .forGood: try back.stop()
        case .crash, .crashWithoutVerdict:
            back.program.kill()
            // A request that is written before the lane ends may have arrived, and cannot wait.
            try eventually("the lane to end") {
                try front.ask("POST /rpc/back/echo?timeout=200ms").body.contains(
                    /"(unreachable|member-not-alive)"/
                )
            }
        case .overlap, .overlapWithSerf:
            try front.stop()
            try back.stop()
            return try front.successor()
        }
        if [.crash, .silenceWithVerdict].contains(absence) {
            try wait(at: front, untilBackIs: "dead")
        }
        return front
    }

    @Test(.whenAsked, arguments: Absence.allCases)
    func `each client waits for a member that is expected back, and for no other`(absence: Absence)
        throws
    {
        struct Query: Decodable { let id: String }
        var (front, back) = try cluster(absence.flags)
        // A member that goes on gives workers no time to ask, so its worker must wait already.
        let next = "GET /queries/next?names=load&wait=60s"
        let worker = absence.isSilence ? try TestConnection(back.httpAddress, request: next) : nil
        let cookie = try cookieOfBack()
        front = try begin(absence, of: back, beside: front)
        let returns = absence != .forGood
        var waiting = try clients(at: front, cookie: cookie, timeout: returns ? "60s" : "10s")
        if absence == .overlapWithSerf { waiting["a query that names the member"] = nil }
        if absence == .crashWithoutVerdict { try wait(at: front, untilBackIs: "suspect") }
        if absence.isSilence { try wait(at: front, untilBackIs: "dead") }
        var outcomes: [String: String] = [:]
        if returns {
            outcomes["a DNS query for the member"] = try lookUpBack()
            if absence.isSilence {
                back.program.send(signal: SIGCONT)
            } else {
                back = try back.successor()
            }
            if absence != .overlapWithSerf {
                let query: Query = try (worker?.lastResponse() ?? back.ask(next)).decoded()
                #expect(try back.ask("POST /queries/\(query.id)/answer", body: "low").status == 204)
            }
        }
        outcomes.merge(try waiting.mapValues { try $0() }) { $1 }
        if returns {
            try eventually("the packet and the durable message") {
                let inbox = try back.ask("GET /messages").body
                return inbox.contains(#""text":"packet""#) && inbox.contains("kept")
            }
            outcomes["a durable message"] = "arrives"
        } else {
            outcomes["a DNS query for the member"] = try lookUpBack()
            let isKept = try front.ask("GET /outbox").body.contains("back")
            outcomes["a durable message"] = isKept ? "stays in the outbox" : "is gone"
        }
        let everyClient = Set(Self.outcomesWithoutMember.keys)
        #expect(everyClient == Set(outcomes.keys) || absence == .overlapWithSerf)
        for (client, outcome) in outcomes {
            let allowed = Self.allowedOutcomes(of: client, after: absence)
            #expect(allowed.contains(outcome), "\(client): \(outcome)")
        }
    }
}
