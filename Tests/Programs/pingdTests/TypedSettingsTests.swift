// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import Memberlist
import TLS
import TestSupport
import Testing

@testable import pingd

/// Settings as people bring them from other programs.
@Suite(.scoped) struct TypedSettingsTests {
    @Test func `the page marks the settings that a reload applies`() throws {
        let page = try String(
            contentsOf: Repository.file("docs/reference/settings.md"),
            encoding: .utf8
        )
        for setting in Setting.all {
            let row = page.split(separator: "\n").first { $0.hasPrefix("| `\(setting.name)` |") }
            #expect(row?.contains("●") == setting.reloads, "\(setting.name)")
        }
    }

    @Test(arguments: [
        ("keep-dead", "3d", "72h"), ("keep-left", "1h30m", "90m"), ("profile", "WAN", "wan"),
        ("inbox-bytes", "1MiB", "1048576"), ("http-max-body", "2MB", "2000000"),
        ("receive-buffer-bytes", "64KiB", "65536"), ("log-level", "DEBUG", "debug"),
        ("log-level", "ERR", "error"), ("log-format", "JSON", "json"),
    ])
    func `ordinary spellings mean the same`(name: String, typed: String, plain: String) throws {
        let one = try Settings.read(["--" + name, typed])
        #expect(one.differences(from: try Settings.read(["--" + name, plain])).isEmpty)
    }

    @Test func `a time that is too long is not called no duration`() throws {
        let refusal = try Settings.refusal(["--keep-dead", "90d"])
        #expect(refusal?.sentence.hasSuffix("out of range; use 0s to 1000h") == true)
    }

    @Test func `a tag ends its key at the first equals sign, also before an accent`() throws {
        #expect(
            try Settings.read(["--meta", "k=\u{301}=v"]).tags == Array("{\"k\":\"\u{301}=v\"}".utf8)
        )
    }

    @Test func `all keys of a file of Serf are answered at once`() throws {
        let file = #"{"bind":":1","node_name":"a","tags":{},"protocol":5,"event_handlers":[]}"#
        let sentence = try #require(try Settings.refusal(file: file)).sentence
        for part in ["name for node_name", "meta for tags", "pingctl events", "leave out protocol"]
        {
            #expect(sentence.contains(part), "\(sentence)")
        }
    }

    @Test func `all flags of Serf are answered at once`() throws {
        let refusal = try #require(
            try Settings.refusal(["--tag", "a=b", "-node=a", "--join", "b"])
        )
        #expect(refusal.sentence.contains("use --meta for --tag, --name for -node (see"))
        #expect(refusal.exitStatus == .usage)
    }

    @Test func `what stands for a setting of Serf exists, and is in the recipe`() throws {
        let page = try String(
            contentsOf: Repository.file("docs/operate/other-clusters.md"),
            encoding: .utf8
        )
        for serf in SerfSetting.all {
            guard case .setting(let name, _) = serf.counterpart else { continue }
            #expect(Setting.named(name) != nil, "\(name)")
            #expect(page.contains("`\(serf.key)`") && page.contains("`\(name)`"), "\(serf.key)")
        }
    }

    @Test func `the second example of the help joins the first`() throws {
        let examples = PingdCommand.configuration.discussion.split(separator: "\n")
            .filter { $0.hasPrefix("  pingd --name") }
            .map { $0.split(separator: " ").dropFirst().map(String.init) }
        let (first, second) = (try Settings.read(examples[0]), try Settings.read(examples[1]))
        #expect(second.node.join == ["localhost:\(first.bind.port)"])
    }

    @Test func `PEM may be indented, and a wrong file blames its own setting`() throws {
        let authority = try CertificateAuthority(name: "test", days: 1)
        let own = try TemporaryFile(try authority.issue("a", hosts: "DNS:localhost", days: 1))
        let lines = String(decoding: authority.certificate, as: UTF8.self).split(separator: "\n")
        let indented = try TemporaryFile(lines.map { "    \($0)\n" }.joined())
        let flags = ["--http-tls-cert", own.path]
        #expect(try Settings.refusal(flags + ["--http-tls-client-ca", indented.path]) == nil)
        for flag in ["--http-tls-client-ca", "--http-tls-key"] {
            let refusal = try Settings.refusal(flags + [flag, try TemporaryFile("words").path])
            #expect(refusal?.sentence.hasPrefix(flag + ": ") == true, "\(refusal?.sentence ?? "")")
        }
    }
}
