// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayRequests
import GatewayTraffic
import Memberlist
import TestSupport
import Testing

@testable import pingd

/// Files as editors, shells and people leave them.
@Suite(.scoped) struct SavedFileTests {
    /// The same text as different programs save it.
    private static func forms(_ text: String) -> [[UInt8]] {
        let windows = text.replacingOccurrences(of: "\n", with: "\r\n")
        return [text, windows, "\u{FEFF}" + windows].map { Array($0.utf8) }
    }

    @Test func `settings, keys and tokens may have a mark and the line ends of Windows`() throws {
        for bytes in Self.forms("# café\nname: größe\nprofile: wan\n") {
            let file = try TemporaryFile(bytes)
            let configuration = try Settings.read(["--config", file.path])
            #expect(configuration.node.name == "größe", "\(bytes.prefix(4))")
            #expect(configuration.profile == .wan)
        }
        for bytes in Self.forms("[\n  \"\(KeyTests.key)\"\n]\n") {
            let file = try TemporaryFile(bytes)
            try file.setMode(0o600)
            #expect(try Settings.read(["--keyring", file.path]).keys.count == 1)
        }
        for bytes in Self.forms("# for Prometheus\ns3cret read\n") {
            let file = try TemporaryFile(bytes)
            let tokens = try Settings.read(["--http-token-file", file.path]).httpTokens
            #expect(tokens == [BearerToken(Array("s3cret".utf8), Grant([.read]))])
        }
    }

    @Test func `a file in another encoding is refused with its line`() throws {
        let file = try TemporaryFile(Array("name: a\nlabel: caf".utf8) + [0xE9, 0x0A])
        let sentence = "\(file.path):2: not UTF-8; save the file in UTF-8 (--config)"
        #expect(try Settings.refusal(["--config", file.path])?.sentence == sentence)
    }

    @Test(
        arguments: ["--config", "--keyring", "--http-token-file", "--http-tls-cert"],
        [String.Encoding.utf16, .utf16LittleEndian, .utf16BigEndian, .utf32]
    )
    func `a file in a wide encoding is refused, with or without a mark`(
        flag: String,
        encoding: String.Encoding
    ) throws {
        let file = try TemporaryFile(Array(try #require("name: a\n".data(using: encoding))))
        try file.setMode(0o600)
        let check = try TestProgram("pingd").run(["--check-config", flag, file.path])
        #expect(check.errors.contains("not UTF-8; save the file in UTF-8"), "\(check.errors)")
    }

    @Test func `bytes of another encoding in a flag or variable are refused`() throws {
        let lost = String(decoding: [0x63, 0xE9], as: UTF8.self)
        let refusal = try Settings.refusal(["--name", lost])
        #expect(refusal?.exitStatus == .usage)
        #expect(refusal?.sentence.hasPrefix("--name: is not UTF-8; ") == true)
        let directory = try Settings.refusal(environment: ["PINGD_DATA_DIR": lost])
        #expect(directory?.sentence.hasPrefix("PINGD_DATA_DIR: is not UTF-8; ") == true)
        let file = try Settings.refusal(["--config", lost])
        #expect(file?.sentence.hasPrefix("--config: is not UTF-8; ") == true)
    }

    @Test(arguments: ["null", "Null", "NULL", "~", ""])
    func `null in every spelling is no value`(word: String) throws {
        #expect(try Settings.read(file: "name: \(word)\nlabel: \(word)").node.name == "machine")
        let tags = try Settings.read(file: "meta: {zone: \(word)}").tags
        #expect(String(decoding: tags, as: UTF8.self) == #"{"zone":""}"#)
        let refusal = try Settings.refusal(file: "join: [a, \(word)\n]")
        guard !word.isEmpty else { return }
        #expect(refusal?.sentence == "FILE:1: join: is empty; give a value or leave it out")
        #expect(try Settings.read(file: "name: '\(word)'").node.name == word)
    }

    @Test func `a text with commas is a list, as in a variable`() throws {
        let tags = try Settings.read(file: "meta: [zone=1a, role=web]").tags
        #expect(try Settings.read(file: "meta: zone=1a,role=web").tags == tags)
        let nodes = try Settings.read(file: "disable-tcp-pings-for-node: web2, web3").node
        #expect(nodes.disableTcpPingsForNode == ["web2", "web3"])
        let flag = try Settings.read(["--disable-tcp-pings-for-node", "web2, web3"]).node
        #expect(flag.disableTcpPingsForNode == ["web2", "web3"])
        #expect(try Settings.read(file: "http-host: a, b").gateway.hosts == ["a", "b"])
        #expect(
            try Settings.read(file: "http-allow: read, send").gateway.allowed == [.read, .send]
        )
        #expect(try Settings.read(file: "proxy-path: /a, /b").proxy.paths == ["/a", "/b"])
    }

    @Test func `a comma within one tag or path stays`() throws {
        let tags = try Settings.read(file: "meta: note=hello, world").tags
        #expect(String(decoding: tags, as: UTF8.self) == #"{"note":"hello, world"}"#)
        #expect(try Settings.read(file: "meta: ['a=1,b=2']").tags == Array(#"{"a":"1,b=2"}"#.utf8))
        #expect(try Settings.read(file: "proxy-path: /a,b").proxy.paths == ["/a,b"])
    }

    @Test(arguments: ["http-allow", "proxy-methods", "proxy-path", "cidrs-allowed"])
    func `an empty list of what is permitted does not permit everything`(name: String) throws {
        let sentence = try #require(try Settings.refusal(file: "\n\(name): []")).sentence
        #expect(sentence.hasPrefix("FILE:2: \(name): "), "\(sentence)")
        let variable = try #require(Setting.named(name)).variable
        #expect(try Settings.refusal(environment: [variable: ""])?.exitStatus == .configuration)
        #expect(try Settings.refusal(["--\(name)", ""])?.exitStatus == .usage)
    }

    @Test func `a list of permissions whose items were taken out permits nothing`() throws {
        let refusal = try Settings.refusal(file: "http-allow:\n#  - read\n")
        #expect(refusal?.sentence == "FILE:1: http-allow: is empty; give a value or leave it out")
    }

    @Test(arguments: ["bind", "http", "advertise", "join"])
    func `a URL is not an address`(name: String) throws {
        let refusal = try Settings.refusal(file: "\(name): http://127.0.0.1:21600")
        let beginning =
            "FILE:1: \(name): \"http://127.0.0.1:21600\" is a URL; write host:port alone"
        #expect(refusal?.sentence.hasPrefix(beginning) == true, "\(String(describing: refusal))")
    }

    @Test func `a host name is not a URL and has no port`() throws {
        for name in ["http://web1.example", "web1.example:8946"] {
            let refusal = try Settings.refusal(file: "http-host: ['\(name)']")
            let beginning = "FILE:1: http-host: \"\(name)\" is not a hostname"
            #expect(refusal?.sentence.hasPrefix(beginning) == true)
        }
    }

    @Test(arguments: [
        "*", "null", "console.example.com", "https://", "https://a.example/", "https://a.example/x",
        "ftp://a.example", "https://a b", "https://a.example:0", "https://a.example:70000",
        "https://user@a.example", "https://[::1", "https://[x]", "https://a.example?",
    ])
    func `what browsers never call a page's origin is refused`(origin: String) throws {
        let refusal = try Settings.refusal(file: "http-origin: ['\(origin)']")
        let shown = origin.replacing("user@", with: "...@")
        let beginning = "FILE:1: http-origin: \"\(shown)\" is not the origin of a web page"
        #expect(refusal?.sentence.hasPrefix(beginning) == true, "\(String(describing: refusal))")
    }

    @Test func `an origin is what browsers call it`() throws {
        let given = "https://Console.Example.com:443, http://localhost:3000, http://[::1]:80"
        let origins = try Settings.read(["--http-origin", given]).gateway.origins
        let expected = ["https://console.example.com", "http://localhost:3000", "http://[::1]"]
        #expect(origins.map(\.description) == expected)
        let odd = try Settings.read(["--http-origin", "http://a.test:, https://b.test:080"])
        #expect(odd.gateway.origins.map(\.description) == ["http://a.test", "https://b.test:80"])
    }

    @Test func `a port alone is a port, where an address can be left out`() throws {
        #expect("\(try Settings.read(file: "bind: 7000").bind)" == "0.0.0.0:7000")
        #expect("\(try Settings.read(file: "http: 7000").http)" == "127.0.0.1:7000")
        let sentence = "\"7000\" is not a node to join; write it like host, host:7946 or [::1]:7946"
        #expect(try Settings.refusal(["--join", "7000"])?.sentence == "--join: \(sentence)")
    }

    @Test(arguments: [
        ("bind: [::1]:21600", "[::1]:21600"), ("name: a\nbind: [::1]:5\nhttp: :5", "[::1]:5"),
        ("bind: [::1]", "[::1]"), ("join: [a, [::1]:7946]", "[::1]:7946"),
        ("join:\n  - [fe80::1]:7946\n", "[fe80::1]:7946"),
    ])
    func `an IPv6 address without quotation marks is named`(text: String, address: String) throws {
        let refusal = try #require(try Settings.refusal(file: text))
        let ending = "; put the IPv6 address in quotation marks: \"\(address)\""
        #expect(refusal.sentence.hasSuffix(ending), "\(refusal.sentence)")
    }

    @Test func `white space that cannot be seen is named`() throws {
        let tab = try Settings.refusal(file: "meta:\n\tzone: a")
        #expect(tab?.sentence.hasPrefix("FILE:2: not valid YAML: ") == true)
        #expect(tab?.sentence.hasSuffix("; indent with spaces") == true)
        let space = try Settings.refusal(file: "name: a\nbind:\u{A0}:5\nhttp: :6")
        #expect(space?.sentence.hasSuffix("; replace the no-break space by a space") == true)
    }

    @Test func `a key may have a line end behind it`() throws {
        let file = try TemporaryFile("[\"\(KeyTests.key)\\n\"]")
        try file.setMode(0o600)
        let key = [UInt8](repeating: 1, count: 16)
        #expect(try Settings.read(["--keyring", file.path]).keys == [key])
        #expect(try Settings.read(environment: ["PINGD_KEY": KeyTests.key + "\n"]).keys == [key])
    }
}

/// Variables that begin like those of settings.
@Suite(.scoped) struct MistypedVariableTests {
    private func meant(_ name: String, _ value: String = "x") throws -> String? {
        try Settings.read(environment: [name: value]).given.mistypedVariables.first?.meant
    }

    @Test(arguments: [
        ("PINGD_HTPP", "PINGD_HTTP"), ("PINGD_JION", "PINGD_JOIN"),
        ("PINGD_HTTP_TOKENFILE", "PINGD_HTTP_TOKEN_FILE"),
        ("PINGD_TOKEN_FILE", "PINGD_HTTP_TOKEN_FILE"), ("PINGD_DATADIR", "PINGD_DATA_DIR"),
        ("PINGD_HTTP-HOST", "PINGD_HTTP_HOST"), ("PINGD_CONFG", "PINGD_CONFIG"),
    ])
    func `a mistyped variable is noticed`(name: String, meant: String) throws {
        #expect(try self.meant(name, "http://127.0.0.1") == meant)
    }

    @Test(arguments: [
        "PINGD_REAL_PROGRAMS", "PINGD_REQUIRE_PEERS", "PINGD_LONG_TESTS", "PINGD_COMMIT",
        "PINGD_SCRATCH", "PINGD_RECORD_RELEASE", "PINGD_GOPEER", "PINGD_PROGRAMS",
        "PINGD_BENCH_SECONDS", "PINGD_DESCRIPTION", "PINGD_HOSTILE_PACKETS",
        "PINGD_URL", "PINGD_SERVICE_HOST", "PINGD_SERVICE_PORT", "PINGD_SERVICE_PORT_HTTP",
        "PINGD_PORT_7946_TCP_ADDR", "PINGCTL_URL", "NOTIFY_SOCKET",
    ])
    func `variables of others are left alone`(name: String) throws {
        #expect(try meant(name) == nil)
    }

    @Test func `the address that Kubernetes gives for a service is none of pingd's`() throws {
        #expect(try meant("PINGD_HTTP_PORT", "tcp://10.0.0.1:8946") == nil)
    }
}
