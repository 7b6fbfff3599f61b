// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Memberlist
import TestSupport
import Testing
import WireSecurity

/// The jobs and certificates that two nodes of 0.5.0 have left, opened by today's `pingd`.
@Suite(.scoped) struct QueueAndSiteTests {
    private static let record: String = "journal-v6-queues"
    private static let keyed = ["--key", Data(MixedCluster.key).base64EncodedString()]
    private static let secret: String = "0123456789abcdef"
    /// Takes the place of the recorded authority; no program listens there.
    private let authority = "https://\(TestPort.address())/dir"

    private func expectSame(_ answer: TestResponse, as file: String) throws {
        let losses = try JSONDifference(varying: ["oldestSeconds", "workers", "diedAt"])
            .losses(from: Released.data("\(Self.record)/\(file)"), to: Data(answer.bytes))
        #expect(answer.status == 200 && losses.isEmpty, "\(file): \(losses)")
    }

    /// Each member is the first holder of one queue, and has the copies of the other queue.
    @Test func `two released holders have their jobs in every state, on both disks`() throws {
        let port = TestPort.next()
        let first = try ReleasedJournal("\(Self.record)/one", member: "127.0.0.1:\(port)")
        let one = try NodeProcess("one", Self.keyed + ["--data-dir", first.path])
        let second = try ReleasedJournal("\(Self.record)/two", member: one.address)
        let two = try NodeProcess("two", Self.keyed + ["--data-dir", second.path], port: port)
        for node in [one, two] { try node.wait(forMembers: 2) }
        for name in ["backups", "orders"] {
            try eventually("both copies of \(name) to count") {
                let queue = try? one.ask("GET /queues/\(name)").decoded(QueueBody.self)
                return queue?.waiting == 2 && queue?.onOneDisk == 0 && queue?.notKnown == []
            }
        }
        try expectSame(one.ask("GET /queues"), as: "queues.json")
        for name in ["backups", "orders"] { try finishJobs(of: name, at: two) }
    }

    private func finishJobs(of name: String, at node: NodeProcess) throws {
        func lease() throws -> [String?] {
            try node.ask("POST /queues/\(name)/lease?limit=9&lease=1h")
                .decoded(LeasedJobsBody.self).jobs.map(\.text)
        }
        try expectSame(node.ask("GET /queues/\(name)/dead"), as: "\(name)-dead.json")
        let again = try node.ask(
            "POST /queues/\(name)/jobs?minCopies=2",
            fields: ["Idempotency-Key: k"],
            body: #"{"text":"done"}"#
        )
        try expectSame(again, as: "\(name)-done.json")
        #expect(try lease() == ["small", String(repeating: "large", count: 200)])
        let leased = try JSONDecoder()
            .decode(LeasedJobsBody.self, from: Released.data("\(Self.record)/\(name)-leased.json"))
        let tokens = #"{"tokens":\#(leased.jobs.map(\.token))}"#
        let ended: TokensResultBody = try node.ask("POST /queues/\(name)/ack", body: tokens)
            .decoded()
        #expect(ended.done == 1 && ended.expired == [])
        #expect(try node.ask("POST /queues/\(name)/retry", body: #"{"all":true}"#).status == 200)
        let queue: QueueBody = try node.ask("GET /queues/\(name)").decoded()
        // The retried job that was out of time may be so again.
        #expect(queue.running == 2 && queue.delayed == 2 && queue.waiting + queue.dead == 2)
        #expect(queue.waiting > 0)
    }

    @Test func `a released gateway has its certificates and its account`() throws {
        let journal = try ReleasedJournal("\(Self.record)/one", authority: authority)
        let account = URL(filePath: journal.path + "/acme-account.json")
        let before = try Data(contentsOf: account)
        let node = try gateway(journal)
        try expectSame(node.ask("GET /certificates"), as: "certificates.json")
        try node.stop()
        #expect(!node.program.errors.text.contains("unusable"))
        #expect(try Data(contentsOf: account) == before)
    }

    @Test func `today's gateway describes its sites as a released one did`() async throws {
        let node = try gateway(ReleasedJournal("\(Self.record)/one", authority: authority))
        let peer = try await MixedCluster.member(beside: node)
        let reply = try await peer.call("pingd.sites", of: "one", body: [], timeout: .seconds(60))
        let lines = String(decoding: reply, as: UTF8.self).split(separator: "\n").map(String.init)
        try Released.expectKept("methods/site-forms.txt", in: lines)
    }

    @Test func `today's gateway describes and checks sites with rules as 0.6.0 did`() async throws {
        let rules = [
            "max-body=1MB", "timeout=10m", "buffer=false", "compress=true", "allow=10.0.0.0/8",
            "header=X-Frame-Options: DENY",
        ]
        let lines = try await sites(
            rules.flatMap { ["--site", "shop.test/git " + $0] }
                + ["--publish", "shop.test=shop,old.test=old", "--public-maintenance", "old.test"]
        )
        try Released.expectKept("methods/site-rules.txt", in: lines)
    }

    @Test func `today's gateway describes logins, answers and all other hosts as 0.8.0 did`()
        async throws
    {
        let rules = [
            "admin auth=login/verify", "admin auth-headers=Remote-User", "api strip-prefix=true",
            "api request-header=X-Tenant: a", "old redirect=/new/", "metrics respond=404",
        ]
        let lines = try await sites(
            rules.flatMap { ["--site", "shop.test/" + $0] }
                + ["--publish", "shop.test=shop,shop.test/api=api,*=rest"]
        )
        try Released.expectKept("methods/site-guards.txt", in: lines)
    }

    @Test func `today's gateway describes a login server's host as 0.9.0 did`() async throws {
        let rules = ["auth=login/verify", "auth-host=login.test", "intended=true"]
        let lines = try await sites(
            rules.flatMap { ["--site", "shop.test/admin " + $0] } + ["--publish", "shop.test=shop"]
        )
        try Released.expectKept("methods/site-logins.txt", in: lines)
    }

    @Test func `today's gateway describes limits, and reviews and retires hostnames as 0.10.0 did`()
        async throws
    {
        let folder = try Temporary.folder()
        let claims = """
            claim blog.example.com blog 0 1799413662000
            retired wiki.example.com wiki 2 1799413901000

            """
        try Temporary.write(secret: claims, to: folder.appending(path: "hostnames").path())
        let rules = ["rate-limit=10/m POST", "deny=203.0.113.7"]
        let lines = try await sites(
            rules.flatMap { ["--site", "shop.example.com " + $0] } + [
                "--publish", "shop.example.com=shop", "--public-domain", "example.com",
                "--data-dir", folder.path(),
            ],
            bodies: ["", "review blog shop.example.com", "retire blog"]
        )
        // The words of an objection are no part of the format.
        try Released.expectKept(
            "methods/site-claims.txt",
            in: lines.map { $0.replacing(#/^(objection \S+) .+/#) { "\($0.1) WORDS" } }
        )
    }

    /// The lines of the replies of `pingd.sites`, from a gateway with these arguments.
    private func sites(_ arguments: [String], bodies: [String] = ["", "check"]) async throws
        -> [String]
    {
        let listener = ["--public-listen", TestPort.address()]
        let node = try NodeProcess("one", Self.keyed + listener + arguments)
        try eventually("the node to be ready") { try node.ask("GET /readyz").status == 200 }
        let peer = try await MixedCluster.member(beside: node)
        var lines: [String] = []
        for body in bodies {
            let reply =
                try await peer
                .call("pingd.sites", of: "one", body: Array(body.utf8), timeout: .seconds(60))
            lines += String(decoding: reply, as: UTF8.self).split(separator: "\n").map(String.init)
        }
        return lines
    }

    @Test func `today's gateway and a released one share a certificate`() async throws {
        let node = try gateway(ReleasedJournal("\(Self.record)/one", authority: authority))
        let peer = try await MixedCluster.member(beside: node)
        try await peer.updateMetadata(
            Array(#"{"pingd.acme":"1","pingd":{"v":1}}"#.utf8),
            timeout: .seconds(60)
        )
        func certificates() throws -> CertificatesBody {
            try node.ask("GET /certificates").decoded()
        }
        try eventually("the gateway to be known") { try certificates().gateways.count == 2 }
        let file = Released.folder.appending(path: "methods/certificates.json")
        let call = """
            {"authority":"\(authority)","wanted":["shop.example.com"],"certificates":{},"report":
            {"position":{"run":1,"version":2},"base":0,"entries":[{"host":"shop.example.com",
            "version":2,"isWanted":true,"history":{"stamp":0,"failures":0,"starts":[],"wasted":[],
            "pausedUntil":0,"refusedUntil":0}}]}}
            """
        var reply = Data()
        // The node sends a key only to a gateway that it has counted in a round.
        try await eventually("the certificate") {
            reply = try await exchange(Data(call.utf8), by: peer)
            return reply.contains("PRIVATE KEY".utf8)
        }
        if Released.isRecording, (try? Data(contentsOf: file)) == nil { try reply.write(to: file) }
        let released = try Data(contentsOf: file)
        let difference = JSONDifference(
            varying: ["authority", "run", "version"],
            growing: ["entries"]
        )
        #expect(try difference.losses(from: released, to: reply) == [])
        // A call has the form of a reply.
        var message = try #require(JSONSerialization.jsonObject(with: released) as? [String: Any])
        message["authority"] = authority
        _ = try await exchange(JSONSerialization.data(withJSONObject: message), by: peer)
        try eventually("the certificates of the released gateway to count") {
            try certificates().certificates.allSatisfy { $0.gateways == ["one", "released"] }
        }
    }

    /// Calls `pingd.certificates`, sealed as docs/internals/formats.md says.
    private func exchange(_ message: Data, by peer: Node) async throws -> Data {
        let key = ContentHash.sha256(Array("pingd.certificates\0\(Self.secret)".utf8))
        let cipher = try #require(KeyringCipher(try Keyring([key])))
        let names = Array("released\0one\0".utf8)
        let body = cipher.seal(Array(message), associatedData: names + [0])
        let reply =
            try await peer
            .call("pingd.certificates", of: "one", body: body, timeout: .seconds(60))
        return Data(try reply.withUnsafeBytes { try cipher.open($0, associatedData: names + [1]) })
    }

    private func gateway(_ journal: ReleasedJournal) throws -> NodeProcess {
        let secret = Temporary.path()
        try #require(
            FileManager.default.createFile(
                atPath: secret,
                contents: Data(Self.secret.utf8),
                attributes: [.posixPermissions: 0o600]
            )
        )
        let node = try NodeProcess(
            "one",
            Self.keyed + [
                "--data-dir", journal.path, "--publish", "shop.example.com=shop",
                "--public-redirect", "www.example.com=shop.example.com",
                "--service-sticky", "shop=cookie",
                "--public-listen", "\(TestPort.address()),https://\(TestPort.address())",
                "--public-acme", "ops@example.com", "--public-acme-directory", authority,
                "--public-acme-secret-file", secret,
            ]
        )
        // The certificates are served at once; the tag follows with the first round.
        try eventually("the stored certificates, and the gateway's tag") {
            let body = try? node.ask("GET /certificates").decoded(CertificatesBody.self)
            return body?.certificates.count(where: \.isValid) == 2 && body?.gateways == ["one"]
        }
        return node
    }
}
