// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import GatewayRequests
import Logging
import Memberlist
import TestSupport
import Testing

@testable import pingd

@Suite(.scoped) struct ValueTests {
    @Test(arguments: [
        ("127.0.0.1:1", "127.0.0.1:1"), ("127.0.0.1", "127.0.0.1:7946"), (":5", "0.0.0.0:5"),
        ("[::1]:5", "[::1]:5"), ("[::]", "[::]:7946"), ("localhost:5", "127.0.0.1:5"),
        ("[fe80::1%eth0]", "[fe80::1%eth0]:7946"),
        ("0.0.0.0:0", "0.0.0.0:0"), ("[fe80::1:2]:65535", "[fe80::1:2]:65535"),
    ])
    func `an address may leave out what the default has`(text: String, expected: String) throws {
        #expect("\(try Settings.read(["--bind", text]).bind)" == expected)
    }

    @Test(
        arguments: [
            ("10.0.0.1:7", "10.0.0.1", 7), ("10.0.0.1", "10.0.0.1", nil), ("[::1]", "::1", nil),
        ] as [(String, String, UInt16?)]
    )
    func `an advertised address may leave the port to the bound one`(
        text: String,
        address: String,
        port: UInt16?
    ) throws {
        let settings = try Settings.read(["--advertise", text]).nodeSettings
        #expect(settings.advertiseAddress == address)
        #expect(settings.advertisePort == port)
    }

    @Test(arguments: [
        ("8950", "127.0.0.1:8950"), ("127.0.0.2", "127.0.0.2:8948"),
        ("localhost", "127.0.0.1:8948"),
        ("[::1]:5", "[::1]:5"), ("unix:/p", "unix:/p"), ("apps.example", "apps.example"),
    ])
    func `applications have an address or a host name of their own`(
        text: String,
        expected: String
    ) throws {
        let address = try Settings.read(["--proxy-listen", text]).proxyAddress
        #expect(address.map { "\($0)" } == expected)
    }

    @Test func `applications do not have the address of the API`() {
        #expect(throws: StartFailure.self) {
            try Settings.read(["--http", "127.0.0.1:5", "--proxy-listen", "127.0.0.1:5"])
        }
    }

    @Test func `join addresses of every form are accepted`() throws {
        let texts = [
            "host", "host:1", "n/host:1", "[::1]:1", "::1", "[::1]", "10.0.0.1", "a.b:65535",
        ]
        #expect(try Settings.read(["--join", texts.joined(separator: ",")]).node.join == texts)
    }

    @Test func `tags become one JSON object with sorted keys`() throws {
        let configuration = try Settings.read(["--meta", "zone=1a", "--meta", #"a=x=y,/"é"#])
        #expect(
            String(decoding: configuration.tags, as: UTF8.self)
                == #"{"a":"x=y,/\"é","zone":"1a"}"#
        )
        #expect(try Settings.read().tags == [])
    }

    @Test func `tags of the environment and of the file mean the same as flags`() throws {
        let flags = try Settings.read(["--meta", "a=1", "--meta", "b=2"]).tags
        #expect(try Settings.read(environment: ["PINGD_META": "a=1, b=2"]).tags == flags)
        #expect(try Settings.read(file: "meta:\n  a: 1\n  b: '2'\n").tags == flags)
        #expect(try Settings.read(file: "meta: [a=1, b=2]").tags == flags)
    }

    @Test func `what others can reach is announced`() throws {
        func announced(_ flags: String...) throws -> String {
            let settings = try Settings.read(flags)
            return String(decoding: settings.announcedMetadata, as: UTF8.self)
        }
        let http = #"{"pingd":{"v":1,"http":"127.0.0.1:8946"}}"#
        let lanes = #"{"pingd":{"v":1}}"#
        #expect(try announced() == lanes)
        #expect(try announced("--no-lanes") == "")
        #expect(try announced("--meta", "a=b") == #"{"a":"b","pingd":{"v":1}}"#)
        #expect(try announced("--meta", "a=b", "--no-lanes") == #"{"a":"b"}"#)
        let plain = try announced("--bind", "127.0.0.1:1", "--no-lanes")
        #expect(plain == #"{"pingd":{"http":"127.0.0.1:8946"}}"#)
        #expect(try announced("--bind", "127.0.0.1:1") == http)
        #expect(try announced("--advertise", "127.0.0.1") == http)
        #expect(try announced("--bind", "127.0.0.1:1", "--http", "unix:/x") == lanes)
        let tagged = try announced("--bind", "[::1]:1", "--http", "[::1]:2", "--meta", "a=b")
        #expect(tagged == #"{"a":"b","pingd":{"v":1,"http":"[::1]:2"}}"#)
    }

    @Test func `in a Serf cluster metadata is a map of texts`() throws {
        func announced(_ flags: String...) throws -> [UInt8] {
            try Settings.read(["--serf"] + flags).announcedMetadata
        }
        let zone = [0xA4] + Array("zone".utf8) + [0xA2] + Array("1a".utf8)
        let pingd = [0xA5] + Array("pingd".utf8)
        #expect(try announced("--no-lanes") == [0xFF, 0x80])
        #expect(try announced("--meta", "zone=1a", "--no-lanes") == [0xFF, 0x81] + zone)
        #expect(try announced() == [0xFF, 0x81] + pingd + [0xA1, 0x31])
        let address = Array("1@127.0.0.1:8946".utf8)
        let expected = [0xFF, 0x82] + pingd + [0xA0 | UInt8(address.count)] + address + zone
        #expect(try announced("--meta", "zone=1a", "--bind", "127.0.0.1:1") == expected)
        #expect(try Settings.read(["--serf"]).nodeSettings.lanes)
    }

    /// JSON takes four bytes more for each tag.
    @Test func `tags that fit into Serf's form are accepted, and no more`() throws {
        let flags = (0..<60).flatMap { ["--meta", "k\($0 + 100)=v\($0 % 10)"] } + ["--no-lanes"]
        #expect(try Settings.read(["--serf"] + flags).announcedMetadata.count == 484)
        #expect(try Settings.refusal(flags) != nil)
        let more = (0..<4).flatMap { ["--meta", "x\($0)=01234567"] }
        let refusal = try Settings.refusal(["--serf"] + flags + more)
        #expect(refusal?.sentence.contains("the tags have 532 bytes;") == true)
    }

    @Test func `tags leave room for the address of the API`() throws {
        let value = String(repeating: "x", count: 480)
        #expect(
            try Settings.refusal(["--bind", "127.0.0.1:1", "--meta", "k=" + value])
                == StartFailure(
                    sentence:
                        "--meta: the tags have 488 bytes, 528 with those of pingd itself; "
                        + "the limit is 512",
                    exitStatus: .usage
                )
        )
    }

    @Test func `512 bytes of metadata pass, one more does not`() throws {
        let value = String(repeating: "x", count: 512 - #"{"k":""}"#.utf8.count)
        let flags = ["--no-lanes", "--meta"]
        #expect(try Settings.read(flags + ["k=" + value]).tags.count == 512)
        #expect(
            try Settings.refusal(flags + ["k=x" + value])
                == StartFailure(
                    sentence: "--meta: the tags have 513 bytes; the limit is 512",
                    exitStatus: .usage
                )
        )
    }

    @Test(arguments: ["true", "TRUE", "yes", "on", "1"])
    func `truth has several words`(word: String) throws {
        #expect(try Settings.read(environment: ["PINGD_HTTP_INSECURE": word]).gateway.insecure)
    }

    @Test func `warn is warning`() throws {
        #expect(try Settings.read(["--log-level", "warn"]).logLevel == .warning)
    }

    @Test func `the settings of node and gateway are those of the configuration`() throws {
        let configuration = try Settings.read([
            "--name", "n", "--bind", "[::1]:1", "--advertise", "10.0.0.1:2", "--join", "a,b",
            "--http", "127.0.0.1:3", "--http-host", "h", "--http-threads", "4", "--ping", "5s",
            "--no-pong", "--profile", "wan", "--meta", "a=b", "--label", "l",
        ])
        let node = configuration.nodeSettings
        #expect(node.name == "n")
        #expect(node.bindAddress == "::1")
        #expect(node.bindPort == 1)
        #expect(node.advertiseAddress == "10.0.0.1")
        #expect(node.advertisePort == 2)
        #expect(node.join == ["a", "b"])
        #expect(node.profile == .wan)
        #expect(node.metadata == Array(#"{"a":"b","pingd":{"v":1},"pingd.found":"0"}"#.utf8))
        #expect(node.lanes)
        #expect(node.label == Array("l".utf8))
        #expect(configuration.pingPong.interval == .seconds(5))
        #expect(configuration.pingPong.answers == false)
        let gateway = configuration.gatewaySettings
        #expect(gateway.listen == .tcp(host: "127.0.0.1", port: 3))
        #expect(gateway.hosts == ["h"])
        #expect(gateway.threads == 4)
        #expect(gateway.version == ProgramVersion.text)
    }

    @Test func `a node that joins once is not told to join in the background`() throws {
        let configuration = try Settings.read(["--join", "a", "--join-once"])
        #expect(configuration.nodeSettings.join == [])
    }
}
