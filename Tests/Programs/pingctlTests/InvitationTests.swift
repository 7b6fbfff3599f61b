// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// A machine of its own: its user has no key yet.
private func home() throws -> [String: String] { ["HOME": try Temporary.folder().path()] }

private func host(_ name: String, _ arguments: [String] = [], _ variables: [String: String] = [:])
    throws -> NodeProcess
{
    try NodeProcess(
        name,
        ["--data-dir", Temporary.path()] + arguments,
        environment: home().merging(variables) { $1 }
    )
}

extension NodeProcess {
    fileprivate func pingctl(_ arguments: String..., input: String = "") throws
        -> TestProgram.Outcome
    {
        try TestProgram("pingctl").run(arguments + ["--url", url], input: input)
    }

    fileprivate func invitation() throws -> String {
        let outcome = try pingctl("invite")
        try #require(outcome.status == 0, "\(outcome.errors)")
        return outcome.output.trimmingCharacters(in: .newlines)
    }

    fileprivate var key: String { get throws { String(try invitation().prefix { $0 != "@" }) } }

    /// The first line of its log with this text.
    fileprivate func logged(_ text: String) throws -> String {
        try program.errors.firstLine(text) { $0.contains(text) ? $0 : nil }
    }
}

/// A node always has a key, and only an invitation shares it with another machine.
@Suite(.scoped) struct InvitationTests {
    @Test func `the nodes of one user share a private key file`() throws {
        let user = try home()
        let first = try NodeProcess("first", environment: user)
        try NodeProcess("second", ["--join", first.address], environment: user).wait(forMembers: 2)
        let file = "\(user["HOME"] ?? "")/.local/state/pingd/key"
        let mode = try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions]
        #expect(mode as? Int == 0o600)
        #expect(try String(contentsOfFile: file, encoding: .utf8) == first.key + "\n")
    }

    @Test func `an uninvited node is no member, and is told the command`() throws {
        let web1 = try host("web1")
        let guest = try host("guest", ["--join", web1.address])
        let line = try guest.logged("not joined")
        #expect(line.contains("the cluster has another key") && line.contains("pingctl invite"))
        #expect(try web1.pingctl("members", "-o", "name").output == "web1\n")
    }

    @Test func `a node that can write no key file is closed too`() throws {
        let homeless = ["HOME": Temporary.path()]
        let first = try NodeProcess("first", environment: homeless)
        let second = try NodeProcess("second", ["--join", first.address], environment: homeless)
        #expect(try second.logged("not joined").contains("another key"))
        #expect(try first.pingctl("invite").errors.contains("no file on this machine has"))
    }

    @Test func `an invitation adds a running host, which stays over restarts of both`() throws {
        let (web1, web2) = (try host("web1"), try host("web2"))
        let invitation = try web1.invitation()
        #expect(try web2.pingctl("join", "-", input: invitation + "\r\n").status == 0)
        try web1.wait(forMembers: 2)
        #expect(try web2.pingctl("keys").output == web1.pingctl("keys").output)
        #expect(try web2.pingctl("join", "-", input: invitation).status == 0)
        let key = try web1.key
        for node in [web1, web2] {
            try node.stop()
            #expect(!node.program.errors.waitForEnd().contains(key))
        }
        for node in [try web2.successor(), try web1.successor()] { try node.wait(forMembers: 2) }
    }

    @Test func `PINGD_JOIN takes the line, and a rotation outlasts it`() throws {
        let web1 = try host("web1")
        let web2 = try host("web2", [], ["PINGD_JOIN": web1.invitation()])
        try web1.wait(forMembers: 2)
        #expect(try web1.pingctl("keys", "rotate").status == 0)
        let again = try web2.restarted()
        try again.wait(forMembers: 2)
        #expect(try again.key == web1.key)
    }

    @Test func `a flag with an address keeps the key of PINGD_JOIN`() throws {
        let web1 = try host("web1")
        let web2 = try host("web2", ["--join", web1.address], ["PINGD_JOIN": web1.invitation()])
        try web2.wait(forMembers: 2)
    }

    @Test func `a damaged or outdated invitation changes nothing, and says why`() throws {
        let (web1, web2) = (try host("web1"), try host("web2"))
        let (invitation, own) = (try web1.invitation(), try web2.key)
        #expect(try web1.pingctl("keys", "rotate").status == 0)
        for (text, status, words) in [
            (invitation, 1, "the invitation is outdated"), ("", 64, "no invitation"),
            (String(invitation.dropFirst(3)), 64, "its key is not"),
            (String(invitation.prefix(30)), 64, "not KEY@ADDRESS"),
            (invitation + "\nConnection closed.", 64, "other text follows"),
            (own.reversed().dropFirst() + "=@" + TestPort.address(), 1, "cannot connect"),
        ] {
            let outcome = try web2.pingctl("join", "-", input: text)
            #expect(outcome.status == status && outcome.errors.contains(words), "\(outcome)")
            #expect(!(outcome.output + outcome.errors).contains(invitation.dropFirst(5).prefix(20)))
        }
        #expect(try web2.restarted().key == own)
    }

    @Test func `a node that has had members keeps its key`() throws {
        let (web1, folder) = (try host("web1"), Temporary.path())
        let other = try NodeProcess("other", ["--data-dir", folder])
        let friend = try NodeProcess("friend", ["--join", other.address])
        try other.wait(forMembers: 2)
        #expect(try friend.pingctl("leave", "--yes").status == 0)
        try other.stop()
        let again = try other.successor()
        let outcome = try again.pingctl("join", "-", input: web1.invitation())
        #expect(outcome.status == 1 && outcome.errors.contains("has had other members"))
        #expect(try again.key == TestKey.text)
        try again.stop()
        let start = try TestProgram("pingd").run(
            ["--bind", other.address, "--http", other.httpAddress, "--data-dir", folder],
            environment: ["PINGD_JOIN": web1.invitation()]
        )
        #expect(start.status == 78 && start.errors.contains("has never had this key"))
    }

    @Test func `a new key in the settings takes effect at a node that was always alone`() throws {
        let data = ["--data-dir", Temporary.path()]
        try NodeProcess("web1", data, environment: home()).stop()
        let again = try NodeProcess("web1", data, environment: ["PINGD_KEY": TestKey.text])
        #expect(try again.key == TestKey.text)
    }

    @Test func `a journal with members and without a key stops the start, with the step`() throws {
        let folder = Temporary.path()
        let web1 = try NodeProcess("web1", ["--data-dir", folder])
        let web2 = try NodeProcess("web2", ["--join", web1.address])
        try web1.wait(forMembers: 2)
        for node in [web2, web1] { try node.stop() }
        try FileManager.default.removeItem(atPath: folder + "/keyring")
        for more in [[], ["--check-config"], ["--gossip-insecure"]] {
            let start = try TestProgram("pingd").run(
                ["--bind", web1.address, "--http", web1.httpAddress, "--data-dir", folder] + more
            )
            #expect(start.status == 78 && start.errors.contains("set PINGD_KEY on every host"))
        }
        #expect(!FileManager.default.fileExists(atPath: folder + "/keyring"))
    }

    @Test func `an invitation is refused as an argument, and is never printed`() throws {
        let invitation = TestKey.text + "@127.0.0.1:7946"
        let check = ["--bind", TestPort.address(), "--http", "127.0.0.1:0", "--check-config"]
        let pingd = try TestProgram("pingd")
        let outcomes = [
            try TestProgram("pingctl").run(["join", invitation]),
            try pingd.run(check + ["--join", invitation]),
            try pingd.run(check, environment: ["PINGD_JOIN": invitation]),
            try pingd.run(check, environment: ["PINGD_JOIN": TestKey.text]),
        ]
        #expect(outcomes.map(\.status) == [64, 64, 0, 78])
        #expect(!outcomes.contains { ($0.output + $0.errors).contains(TestKey.text) })
    }

    @Test func `a node never falls back to open gossip, and names the flag`() throws {
        let open = try host("open", ["--gossip-insecure"])
        let closed = try host("closed", ["--join", open.address])
        #expect(try closed.logged("not joined").contains("--gossip-insecure"))
        #expect(try open.pingctl("members", "-o", "name").output == "open\n")
    }

    @Test(arguments: [[], ["--serf"]])
    func `in open gossip, only members with the key are instances and holders`(mode: [String])
        throws
    {
        let application = try ScriptedServer { peer, _ in try peer.skipUntilClose() }
        let open =
            mode + [
                "--gossip-insecure", "--service", "db=tcp://127.0.0.1:\(application.listener.port)",
            ]
        let web1 = try host("web1", open)
        let guest = try host("guest", open + ["--join", web1.address])
        let web2 = try host("web2", open, ["PINGD_JOIN": web1.invitation()])
        try web1.wait(forMembers: 3)
        #expect(try web1.logged("has another key, so").contains("name=guest"))
        try eventually("the instance of web2") {
            try web1.pingctl("services", "db").output.contains("web2")
        }
        #expect(try !web1.pingctl("services", "db").output.contains("guest"))
        // Each member is most likely the first holder of one of these.
        for number in 1...8 {
            let sent = try web1.pingctl("send", "--queue", "q\(number)", "--min-copies", "2", "job")
            #expect(sent.status == 0, "\(sent.errors)")
        }
        #expect(try !guest.pingctl("queues").output.contains("q1"))
        #expect(try web1.pingctl("send", "--to", "guest", "hello").status == 0)
        // A rotation goes over lanes, and leaves the stranger out.
        let own = try guest.key
        let rotation = try web1.pingctl("keys", "rotate")
        #expect(rotation.status == 0 && rotation.output.contains("2 of 2"), "\(rotation)")
        #expect(try web2.key == web1.key && guest.key == own)
    }
}
