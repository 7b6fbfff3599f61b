// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Inspection
import Reactor
import TestSupport
import Testing

/// `pingctl inspect` at real programs, healthy and with each fault that views can show.
@Suite(
    .scoped,
    .whenAsked,
    .unlabelled,
    .enabled(
        if: TestRun.has("prometheus-alertmanager", "serf") && Installation.hasGoPeer,
        "no Alertmanager, Serf or Go peer: scripts/test --peers"
    )
)
struct RealInspectionTests {
    private struct Report: Decodable {
        struct Member: Decodable {
            let name: String
            let state: String
            let tags: [String: String]?
        }

        let verdict: String
        let program: String?
        let answered: Int
        let members: [Member]?
        let findings: [FindingBody]

        var codes: [String] { findings.map(\.code) }
    }

    /// Inspects until the report is as expected, because gossip takes its time.
    @discardableResult
    private func inspect(
        _ arguments: [String],
        at place: Place = .loopback,
        until isExpected: (Report) -> Bool
    ) throws -> Report {
        var (output, report): (String, Report?) = ("", nil)
        try eventually("another report than \(output)") {
            output = try TestProgram("pingctl").at(place)
                .run(["inspect", "--json", "--confirm-after", "500ms"] + arguments).output
            report = try JSONDecoder().decode(Report.self, from: Data(output.utf8))
            return report.map(isExpected) ?? false
        }
        return try #require(report)
    }

    /// Takes 100 looks, and returns the lines of the log that warn since.
    private func warnings(
        afterLooksAt address: String,
        in log: CollectedText,
        _ settings: LookSettings = LookSettings()
    ) async throws -> [String] {
        let (mark, inspector) = (log.lineCount, try Inspector(settings))
        let target = try #require(try GivenAddress(address, defaultPort: 1)?.resolved().first)
        for _ in 0..<100 { _ = try await inspector.look(at: target).get() }
        // The library logs each look at debug level.
        try eventually("the looks in the log") {
            log.lines(from: mark).count { $0.contains("Stream connection") } >= 100
        }
        return log.lines(from: mark).filter { line in
            ["[WARN]", "[ERR]", "level=warn", "level=error"].contains { line.contains($0) }
        }
    }

    @Test func `a Go member is read with its key, and 100 looks change nothing`() async throws {
        let key = Data(repeating: 3, count: 16).base64EncodedString()
        let keyed = try GoPeer.start("keyed", ["-key", key, "-compress=true"])
        try inspect([keyed.address, "--key", key]) { $0.verdict == "well" }

        // Without probes, which on a busy machine can be the cause of a warning.
        let calm = ["-probe-interval", "1h"]
        let one = try GoPeer.start("go1", ["-v", "-user-state", "hello"] + calm)
        let two = try GoPeer.start("go2", ["-join", one.address] + calm)
        let report = try inspect([two.address, "--links"]) { $0.verdict == "well" }
        #expect(report.program == "memberlist" && report.members?.map(\.name) == ["go1", "go2"])
        let members = try one.members()
        #expect(try await warnings(afterLooksAt: one.address, in: one.program.errors) == [])
        #expect(try one.members() == members && two.members().count == 2)
    }

    @Test func `Serf's tags and failed members are read, and 100 looks change nothing`()
        async throws
    {
        let one = try SerfAgent.start("s1", ["-tag=role=db"])
        let two = try SerfAgent.start("s2", ["-join=\(one.address)"])
        let report = try inspect([two.address]) { $0.verdict == "well" && $0.answered == 2 }
        #expect(report.program == "serf" && report.members?.first?.tags == ["role": "db"])
        two.program.kill()
        try one.lists("s2", "failed")
        let failed = try inspect([one.address]) { $0.codes == ["member-failed"] }
        #expect(failed.findings.first?.member == "s2")

        // Alone, so that it has no probes.
        let alone = try SerfAgent.start("s3")
        let members = try alone.members()
        #expect(try await warnings(afterLooksAt: alone.address, in: alone.program.output) == [])
        #expect(try alone.members() == members)
    }

    @Test func `Alertmanagers are read, a split is named, and 100 looks change nothing`()
        async throws
    {
        let apart = try Alertmanager.start(["--log.level=debug"])
        #expect(try await warnings(afterLooksAt: apart.address, in: apart.program.errors) == [])
        #expect(try apart.cluster().peers.count == 1)

        let one = try Alertmanager.start()
        let two = try Alertmanager.start(["--cluster.peer=\(one.address)"])
        let report = try inspect([two.address]) { $0.verdict == "well" && $0.answered == 2 }
        #expect(report.program == "alertmanager")
        // A member that has always been alone would be pulled in by one indirect ping.
        try inspect([one.address, apart.address, "--links"]) { $0.codes == ["split"] }
        #expect(try apart.cluster().peers.count == 1 && one.cluster().peers.count == 2)
    }

    @Test func `Alertmanagers with TLS are read with a client certificate`() throws {
        let certificate = try IssuedCertificate("/CN=alertmanager")
        let (file, own, bundle) = (Temporary.path(), certificate.path, certificate.bundlePath)
        let pair = "cert_file: \(own), key_file: \(bundle)"
        let configuration = """
            tls_server_config: {\(pair), client_ca_file: \(own),
              client_auth_type: RequireAndVerifyClientCert}
            tls_client_config: {\(pair), ca_file: \(own), server_name: localhost}
            """
        try Data(configuration.utf8).write(to: URL(filePath: file))
        let one = try Alertmanager.start(["--cluster.tls-config=\(file)"])
        _ = try Alertmanager.start([
            "--cluster.tls-config=\(file)", "--cluster.peer=\(one.address)",
        ])
        let trust = [one.address, "--cacert", own, "--tls-server-name", "localhost"]
        let report = try inspect(trust + ["--client-cert", bundle]) {
            $0.verdict == "well" && $0.answered == 2
        }
        #expect(report.program == "alertmanager")
        let refused = try TestProgram("pingctl").run(["inspect"] + trust)
        #expect(refused.status == 2 && refused.output.contains("TLS failed"), "\(refused)")
    }

    @Test func `a member that advertises a wrong address is named`() throws {
        let one = try Alertmanager.start()
        let wrong = try Alertmanager.start([
            "--cluster.peer=\(one.address)", "--cluster.advertise-address=\(TestPort.address())",
        ])
        let report = try inspect([one.address, wrong.address]) {
            $0.codes.contains("wrong-address")
        }
        #expect(
            try report.findings.first { $0.code == "wrong-address" }?.member == wrong.cluster().name
        )
    }

    /// Three Alertmanagers on hosts of their own, and a fourth host to look from.
    private func hosts() throws -> (network: PartedNetwork, addresses: [String]) {
        let network = try PartedNetwork(west: 4, east: 0)
        let addresses = network.west.prefix(3).map { $0.endpoint(9_094) }
        for (host, address) in zip(network.west, addresses) {
            let folder = try Temporary.folder().path
            try Data("route: {receiver: a}\nreceivers: [{name: a}]\n".utf8)
                .write(to: URL(filePath: folder + "/a.yml"))
            let program = try TestProgram(installed: "prometheus-alertmanager").at(host).start([
                "--config.file=\(folder)/a.yml", "--storage.path=\(folder)",
                "--web.listen-address=127.0.0.1:9093", "--cluster.listen-address=\(address)",
                "--cluster.peer=\(addresses[0])", "--cluster.pushpull-interval=1h",
            ])
            try program.errors.firstLine("its API") { $0.contains("Listening on") ? () : nil }
        }
        try inspect([addresses[0]], at: network.west[3]) {
            $0.verdict == "well" && $0.answered == 3
        }
        return (network, addresses)
    }

    @Test(.enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2"))
    func `UDP that is blocked to a member is named, with the silence that it lacks`() throws {
        let (network, addresses) = try hosts()
        try network.refuseArrivals(at: network.west[2], "ipproto udp")
        let added = try TestProgram(installed: "amtool").at(network.west[0]).run([
            "--alertmanager.url=http://127.0.0.1:9093", "silence", "add", "job=db", "--author=ops",
            "--comment=maintenance",
        ])
        let report = try inspect([addresses[0]], at: network.west[3]) {
            $0.codes == ["udp-blocked", "silences-differ"]
        }
        let (blocked, silences) = (report.findings[0], report.findings[1])
        #expect(blocked.advice.contains(network.west[2].host))
        #expect(silences.summary.contains(try #require(blocked.member)))
        #expect(silences.evidence.first == "Its ID is \(added.output.prefix(36)).")
    }

    @Test(.enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2"))
    func `UDP that is blocked between two members is named by the tests of pairs`() throws {
        let (network, addresses) = try hosts()
        try network.refuseArrivals(at: network.west[2], "from \(network.west[1].host) ipproto udp")
        let report = try inspect([addresses[0], "--links"], at: network.west[3]) {
            $0.codes == ["link-broken"]
        }
        #expect(report.findings[0].advice.contains("\(addresses[1]) and \(addresses[2])"))
    }
}
