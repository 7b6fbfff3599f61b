// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing
import Wire

@testable import pingctl

/// `pingctl inspect` as people run it.
@Suite(.scoped, .unlabelled) struct InspectTests {
    private func inspect(_ arguments: String...) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(
            ["inspect", "--timeout", "1m", "--cidrs-allowed", "127.0.0.1/32"] + arguments
        )
    }

    private func body(_ outcome: TestProgram.Outcome) throws -> InspectionBody {
        try JSONDecoder().decode(InspectionBody.self, from: Data(outcome.output.utf8))
    }

    /// A member that lists only itself.
    private func member(_ name: String, state: [UInt8]) throws -> String {
        let port = TestPort.next()
        let entry = PushNodeState(
            name: MemberName(name),
            endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: port),
            metadata: [],
            incarnation: 1,
            state: 0,
            versions: .standard
        )
        _ = try ScriptedServer(port: port) { connection, _ in
            _ = try connection.bytes(29)
            try connection.send(PushPull(join: false, nodes: [entry], userState: state).encoded())
        }
        return "127.0.0.1:\(port)"
    }

    @Test func `an encrypted cluster with a label is read with a keyring as Windows saves it`()
        throws
    {
        let key = Data(repeating: 7, count: 32).base64EncodedString()
        let flags = ["--key", key, "--label", "prod"]
        let first = try NodeProcess("web1", flags + ["--meta", "role=db"])
        let second = try NodeProcess("web2", flags + ["--join", first.address])
        for node in [first, second] { try node.wait(forMembers: 2) }
        let keyring = Temporary.path()
        try Data("\u{FEFF}[\r\n  \"\(key)\"\r\n]\r\n".utf8).write(to: URL(filePath: keyring))

        let outcome = try inspect(
            "localhost:\(second.port)",
            "--keyring",
            keyring,
            "--label",
            "prod",
            "--json"
        )
        let found = try body(outcome)
        #expect(found.members?.map(\.name) == ["web1", "web2"] && found.findings == [])
        #expect(found.members?.allSatisfy { $0.tcp == true && $0.udp == true } == true)
        #expect(found.members?.first?.tags?["role"] == "db")

        let names = try inspect(first.address, "--key", key, "--label", "prod", "-o", "name")
        #expect(names == .init(status: 0, output: "web1\nweb2\n", errors: ""))
        let keyless = try inspect(first.address, "--label", "prod")
        #expect(keyless.status == 2 && keyless.output.contains("pass the key with --key"))
    }

    @Test func `without an answer the members are not known, and not none`() throws {
        let outcome = try inspect(TestPort.address(), "-o", "json")
        let found = try body(outcome)
        #expect(outcome.status == 2 && found.verdict == .unknown && !found.ok)
        #expect(found.members == nil && found.counts == nil)
        #expect(found.silent.map(\.reason) == ["cannot connect: Connection refused"])
    }

    @Test func `all is well only with the listed members, and the output says what is unseen`()
        throws
    {
        let address = try member("last", state: [])
        let page = try inspect(address, "--no-ping")
        #expect(
            page.status == 0 && page.output.contains("no problems found with the 1 listed member:")
        )
        #expect(page.output.contains("unseen   Members that stopped more than half a minute ago"))
        #expect(try body(inspect(address, "--no-ping", "--json")).unseen.count == 2)
    }

    @Test func `a split ends with 1, and foreign names stay text`() throws {
        let (one, two) = (
            try member("a\u{1B}[2J\nb", state: []), try member("c", state: [1, 2, 3])
        )
        let outcome = try inspect(one, two, "--no-ping", "--confirm-after", "5ms")
        #expect(outcome.status == 1 && outcome.output.contains("something is wrong"))
        #expect(outcome.output.contains("state    3 bytes\n"))
        #expect(!outcome.output.contains("\u{1B}") && !outcome.output.contains("\nb"))
    }

    @Test func `a silence's comment is shown only on request, as text`() throws {
        func field(_ number: UInt8, _ bytes: [UInt8]) -> [UInt8] {
            [number << 3 | 2, UInt8(bytes.count)] + bytes
        }
        let record = field(1, field(1, Array("id-1".utf8)) + field(9, Array("secret\u{1B}c".utf8)))
        let part = field(1, Array("sil".utf8)) + field(2, [UInt8(record.count)] + record)
        let address = try member("am", state: field(1, part))
        let counted = try inspect(address, "--no-ping")
        #expect(counted.status == 0 && counted.output.contains("sil: silences 1"))
        #expect(!counted.output.contains("secret"))
        #expect(try !inspect(address, "--no-ping", "--json").output.contains("secret"))
        let shown = try inspect(address, "--no-ping", "--contents").output
        #expect(shown.contains("secret") && !shown.contains("\u{1B}"))
    }

    @Test(arguments: [
        (["127.0.0.1:0"], "not a gossip address"), (["http://a"], "not a gossip address"),
        (["--key", "c2hvcnQ="], "--key must be"), (["--kind", "serf", "--tls"], "over TLS"),
        (["--cidrs-allowed", "10.0.0.0/33"], "not a network"),
        (["--keyring", "EMPTY"], "not a keyring"),
        (["--cacert", "EMPTY"], "no certificate"),
        (["--links", "--no-ping"], "not both"), (["--concurrency", "0"], "from 1 to 64"),
    ])
    func `what cannot work is refused before a member is asked`(arguments: [String], words: String)
        throws
    {
        let server = try ScriptedServer { _, _ in }
        let address = "127.0.0.1:\(server.listener.port)"
        let arguments = try arguments.map { $0 == "EMPTY" ? try Temporary.emptyFile() : $0 }
        let outcome = try TestProgram("pingctl").run(["inspect", address] + arguments)
        #expect(outcome.status == 64 && outcome.errors.contains(words), "\(outcome)")
        #expect(server.connections == 0)
    }
}
