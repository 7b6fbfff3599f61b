// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import pingctl

/// `pingctl members` writes files for other programs, and has them read again.
@Suite(.scoped) struct MemberFileTests {
    private func run(
        _ arguments: [String],
        _ server: CannedServer,
        environment: [String: String] = ["PATH": "/usr/bin:/bin"]
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingctl")
            .run(["members", "--url", server.url] + arguments, environment: environment)
    }

    private func members(_ members: [String]) throws -> [MemberBody] {
        let body = Data(Samples.members(members).utf8)
        return try JSONDecoder().decode(MembersBody.self, from: body).members
    }

    // MARK: The lines

    @Test func `a line of a template is written for each member, any other once`() throws {
        let lines = try MemberLines(
            template: "upstream web {\n  server {{host}}:{{ meta.port }};\n}\n"
        )
        let web = #"{"port":8080,"pingd":{"v":1}}"#
        let text = lines.text(
            for: try members([
                Samples.member("a", meta: web), Samples.member("b"), Samples.member("c", meta: web),
            ])
        )
        #expect(
            text.text == """
                upstream web {
                  server 127.0.0.1:8080;
                  server 127.0.0.1:8080;
                }

                """
        )
        #expect(text.omissions == [], "a member without the tag is no mistake")
    }

    @Test(arguments: [
        "8080; } evil {", "8080\\n", "a b", "\\u2028", "$(id)", "`id`", "a#b", "a\\\"b", "é",
        "../../etc/passwd", "{}", "a|b", "a;b", "a\\\\b", "a'b", "<b>", "a*", "%s",
    ])
    func `what could change the meaning of a line is not written`(value: String) throws {
        let lines = try MemberLines(template: "server {{meta.port}};")
        let hostile = Samples.member("evil", meta: "{\"port\":\"\(value)\"}")
        let good = Samples.member("good", meta: #"{"port":"8080"}"#)
        let text = lines.text(for: try members([hostile, good]))
        #expect(text.text == "server 8080;\n")
        #expect(text.omissions.count == 1)
        #expect(text.omissions[0].hasPrefix("left evil out: "))
    }

    @Test func `hosts have names that are names of other hosts`() throws {
        let names = [
            "web1", "web-2.example", "localhost", "a.localhost", "LOCALHOST", "web 3", "web3#",
            "10.0.0.1", "-a", "a..b", "web_4", String(repeating: "a", count: 64), "ip6-localhost",
            "localhost.localdomain", "localhost6.localdomain6", "ip6-allnodes",
        ]
        let text = MemberLines.hosts.text(for: try members(names.map { Samples.member($0) }))
        #expect(text.text == "127.0.0.1 web1\n127.0.0.1 web-2.example\n127.0.0.1 web_4\n")
        #expect(text.omissions.count == names.count - 3)
    }

    @Test func `IPv6 has brackets where a port follows`() throws {
        let member = Samples.member("a").replacingOccurrences(of: "127.0.0.1", with: "[fd00::1]")
        let lines = try MemberLines(template: "{{ip}} {{host}} {{port}} {{address}}")
        let text = lines.text(for: try members([member])).text
        #expect(text == "fd00::1 [fd00::1] 7947 [fd00::1]:7947\n")
    }

    @Test(arguments: [
        ("plain", "has no placeholder"), ("", "has no placeholder"),
        ("{{nam}}", "placeholder {{nam}}"), ("{{name", "without }}"),
        ("{{meta.}}", "placeholder {{meta.}}"),
    ])
    func `a template that cannot be meant is refused`(template: String, reason: String) throws {
        let outcome = try TestProgram("pingctl").run(["members", "-o", "template=\(template)"])
        #expect(outcome.status == 64)
        #expect(outcome.errors.contains(reason), "\(outcome.errors)")
    }

    @Test func `a template with CRLF repeats only the lines with a placeholder`() throws {
        let lines = try MemberLines(template: "web {\r\n {{name}}\u{301};\r\n}\r\n")
        let text = lines.text(for: try members([Samples.member("a"), Samples.member("b")])).text
        #expect(text == "web {\r\n a\u{301};\r\n b\u{301};\r\n}\r\n")
    }

    @Test func `a template comes from the file after @, unless it has a placeholder`() throws {
        let file = try TemporaryFolder().write("\u{FEFF}{{name}}\n", to: "template")
        let list = try members([Samples.member("a")])
        for (argument, text) in [("@" + file, "a\n"), ("@host {{name}}", "@host a\n")] {
            let lines = try MemberFormat(argument: "template=" + argument)?.lines()
            #expect(lines?.text(for: list).text == text)
        }
        #expect(throws: PingctlError.unreadableFile(path: file + "x", errno: ENOENT)) {
            try MemberFormat(argument: "template=@\(file)x")?.lines()
        }
    }

    /// `<` and `>` stand for the marks.
    @Test(arguments: [
        ("", "<\nnew\n>\n"), ("a\r\n<\r\nold\r\n>\r\nb\r\n", "a\r\n<\r\nnew\r\n>\r\nb\r\n"),
        ("a\r\n", "a\r\n<\r\nnew\r\n>\r\n"), ("< \nold\n>", "<\nnew\n>\n"),
        ("a\n<\r\nold\r\n>\r\nb\n<\nold\n>\n", "a\nb\n<\nnew\n>\n"),
        ("<\nmine\n<\nold\n>\n", "<\nmine\n<\nnew\n>\n"),
    ])
    func `a hosts file has one block, whatever ends its lines`(before: String, after: String) {
        func bytes(_ text: String) -> [UInt8] {
            let marks = ["<": "# BEGIN pingctl members", ">": "# END pingctl members"]
            return text.unicodeScalars.flatMap { (marks[String($0)] ?? String($0)).utf8 }
        }
        #expect(HostsBlock.put("new\n", into: bytes(before)) == bytes(after))
    }

    // MARK: A node that has not found its cluster

    private static func list(_ names: [String], complete: Bool) -> CannedServer.Answer {
        let field = "\"complete\":\(complete),"
        let body = Samples.members(names.map { Samples.member($0) })
        return .json(body.replacingOccurrences(of: "\"complete\":true,", with: field))
    }

    @Test func `a list that is not complete is shown with a warning, and not written`() throws {
        let server = try CannedServer(Self.list(["a"], complete: false))
        let file = try TemporaryFolder().write("old\n", to: "members")
        let outcome = try run(["-o", "hosts", "--file", file, "--", "echo", "run"], server)
        #expect(outcome.status == 75 && outcome.output == "", "\(outcome)")
        #expect(try String(contentsOfFile: file, encoding: .utf8) == "old\n")
        let shown = try run(["-o", "name"], server)
        #expect(shown.status == 2 && shown.output == "a\n")
        #expect(shown.errors.contains("node1 has not found its cluster"))
    }

    @Test func `--watch waits for a complete list, and says so once`() throws {
        let answers = [
            Self.list([], complete: false), Self.list([], complete: false),
            Self.list(["a"], complete: true), .problem(401, "unauthorized", detail: "who?"),
        ]
        let server = try CannedServer { count in answers[min(count, 3)] }
        let outcome = try run(["-o", "template={{name}}", "--watch", "--", "wc", "-l"], server)
        #expect(outcome.output == "1\n")
        #expect(outcome.errors.ranges(of: "has not found its cluster").count == 1)
        #expect(!server.requests[2].contains("after="))
    }

    // MARK: The file

    @Test func `a command that has failed is run by the next pingctl, until it succeeds`() throws {
        let folder = try TemporaryFolder()
        let server = try CannedServer(.json(Samples.twoMembers))
        let words = ["-o", "hosts", "--file", folder.path + "/hosts", "--"]
        #expect(try run(words + ["false"], server).status == 1)
        #expect(try run(words + ["echo", "run"], server).output == "run\n")
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == ["hosts"])
    }

    @Test(.enabled(if: TestRun.hasNamespaces, "needs root"), .whenAsked, arguments: ["rw", "ro"])
    func `a file that is a mount is overwritten, also in a read-only folder`(mode: String) throws {
        let (outside, inside) = (try TemporaryFolder(), try TemporaryFolder())
        let hosts = try outside.write("127.0.0.1 localhost\n", to: "hosts")
        let mount = try inside.write("", to: "hosts")
        let server = try CannedServer(.json(Samples.twoMembers))
        let script = """
            mount --bind -o \(mode) \(inside.path) \(inside.path) &&
            mount --bind \(hosts) \(mount) &&
            exec "$0" members --url \(server.url) -o hosts --file \(mount)
            """
        let outcome = try TestProgram(installed: "unshare").run(
            ["--mount", "sh", "-c", script, try TestProgram("pingctl").path],
            environment: ["PATH": TestProgram.searchPath]
        )
        #expect(outcome.status == 0, "\(outcome.errors)")
        let text = try String(contentsOfFile: hosts, encoding: .utf8)
        #expect(text.hasPrefix("127.0.0.1 localhost\n") && text.contains(" node2\n"))
    }

    @Test func `lines are printed, for members that are there`() throws {
        let server = try CannedServer(.json(Samples.twoMembers))
        let outcome = try run(["-o", "hosts", "--name", "n*"], server)
        #expect(outcome.output == "127.0.0.1 node1\n127.0.0.1 node2\n")
        #expect(server.requests[0].hasPrefix("GET /members?state=alive%2Csuspect&name=n%2A HTTP"))
        let dead = try CannedServer(.json(Samples.twoMembers))
        _ = try run(["-o", "hosts", "--state", "dead"], dead)
        #expect(dead.requests[0].hasPrefix("GET /members?state=dead HTTP"))
    }

    @Test func `a hosts file keeps its other lines, its mode and its place behind a link`() throws {
        let folder = try TemporaryFolder()
        let (file, link) = (folder.path + "/hosts", folder.path + "/link")
        try Data("127.0.0.1 localhost".utf8).write(to: URL(fileURLWithPath: file))
        try FileManager.default.setAttributes([.posixPermissions: 0o640], ofItemAtPath: file)
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: file)
        func content() throws -> String { try String(contentsOfFile: file, encoding: .utf8) }
        _ = try run(["-o", "hosts", "--file", link], try CannedServer(.json(Samples.twoMembers)))
        let expected = """
            127.0.0.1 localhost
            # BEGIN pingctl members
            127.0.0.1 node1
            127.0.0.1 node2
            # END pingctl members

            """
        #expect(try content() == expected)
        try Data((expected + "10.0.0.9 printer\n").utf8).write(to: URL(fileURLWithPath: file))
        let fewer = try CannedServer(.json(Samples.members([Samples.member("node2")])))
        _ = try run(["-o", "hosts", "--file", link], fewer)
        let kept = expected.replacingOccurrences(of: "127.0.0.1 node1\n", with: "")
        #expect(try content() == kept + "10.0.0.9 printer\n")
        let attributes = try FileManager.default.attributesOfItem(atPath: file)
        #expect(attributes[.posixPermissions] as? Int == 0o640)
        let ofLink = try FileManager.default.attributesOfItem(atPath: link)
        #expect(ofLink[.type] as? FileAttributeType == .typeSymbolicLink)
        #expect(!FileManager.default.fileExists(atPath: file + ".part"))
    }

    @Test func `a command is run after a change, and not without one`() throws {
        let folder = try TemporaryFolder()
        let (file, log) = (folder.path + "/members", folder.path + "/log")
        let command = ["--", "sh", "-c", "cat >>\(log); cat \(file) >>\(log)"]
        let template = ["-o", "template={{name}}", "--file", file]
        for _ in 0..<2 {
            let server = try CannedServer(.json(Samples.members([Samples.member("a")])))
            let outcome = try run(template + command, server)
            #expect(outcome.status == 0)
        }
        #expect(try String(contentsOfFile: log, encoding: .utf8) == "a\na\n")
    }

    @Test func `changes that follow each other run the command once`() throws {
        let server = try CannedServer { count in
            let names = ["a", "b", "c", "d"].prefix(count + 1).map { Samples.member($0) }
            switch count {
            case 0...3: return .json(Samples.members(names, version: UInt64(count + 1)))
            // Nothing changes any more.
            case 4: return .json(Samples.members(names, version: 4))
            default: return .problem(401, "unauthorized", detail: "who are you?")
            }
        }
        let words = ["-o", "template={{name}}", "--watch", "--", "sh", "-c", "tr '\\n' ' '; echo"]
        let outcome = try run(words, server)
        #expect(outcome.output == "a \na b c d \n")
        #expect(outcome.status == 77)
    }

    @Test func `a command that fails is run again`() throws {
        let folder = try TemporaryFolder()
        let marker = folder.path + "/tried"
        let server = try CannedServer { count in
            count < 2
                ? .json(Samples.members([Samples.member("a")], version: 1))
                : .problem(401, "unauthorized", detail: "who are you?")
        }
        let script = "if [ -e \(marker) ]; then echo done; else touch \(marker); exit 3; fi"
        let words = ["-o", "template={{name}}", "--watch", "--", "sh", "-c", script]
        let outcome = try run(words, server)
        #expect(outcome.output == "done\n")
        #expect(outcome.errors.hasPrefix("pingctl: sh exited with code 3\n"))
        #expect(server.requests[1].hasPrefix("GET /members?state=alive%2Csuspect&after=1&wait=1s "))
    }

    @Test(arguments: [
        ["--file", "x"], ["--", "true"], ["-o", "hosts", "--watch"], ["-o", "hosts", "web1"],
        ["-o", "hosts", "--file", "-"],
        ["-o", "hosts", "--url", "http://127.0.0.1:1", "--url", "http://127.0.0.1:2"],
    ])
    func `what does not go together is refused`(words: [String]) throws {
        let server = try CannedServer(.json(Samples.twoMembers))
        let own = words.contains("--url") ? [] : ["--url", server.url]
        let command = words.firstIndex(of: "--") ?? words.endIndex
        let outcome = try TestProgram("pingctl")
            .run(["members"] + words[..<command] + own + words[command...])
        #expect(outcome.status == 64, "\(outcome.errors)")
    }

    @Test func `what is not a regular file is not replaced`() throws {
        let pipe = try Temporary.pipe()
        let server = try CannedServer(.json(Samples.twoMembers))
        let outcome = try run(["-o", "hosts", "--file", pipe], server)
        #expect(outcome.status == 64)
        #expect(try TestProgram(installed: "test").run(["-p", pipe]).status == 0)
    }
}
