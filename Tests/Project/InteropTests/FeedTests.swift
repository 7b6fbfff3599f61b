// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// What a Go node says is heard over HTTP, and what is broadcast over HTTP reaches it.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct FeedTests {
        /// With LAN timings: in the local profile a broadcast is sent twice, perhaps to one node.
        @Test func `a broadcast reaches Go nodes byte for byte`() throws {
            let first = try GoPeer.start("go1")
            let second = try GoPeer.start("go2", ["-join", first.address])
            let lan = ["--profile", "lan", "--join", first.address]
            let swift = try NodeProcess.local("swift1", lan)
            try swift.sees(alive: "go1", "go2", "swift1")
            let answer = try swift.curl("/broadcast", ["--data", #"{"text":"to all"}"#])
            #expect(answer.status == 202)
            #expect(answer.body.contains(#""members":2"#))
            try first.message(Array("to all".utf8))
            try second.message(Array("to all".utf8))
        }

        @Test func `the limit that a too large broadcast is told holds`() throws {
            struct Problem: Decodable {
                let code: String
                let limit: Int
            }
            try MessageTests.pair { swift, go in
                let large = String(repeating: "x", count: 3_000)
                let refusal = try swift.curl(
                    "/broadcast",
                    ["--data", #"{"text":"\#(large)"}"#]
                )
                #expect(refusal.status == 413)
                let problem = try JSONDecoder().decode(Problem.self, from: Data(refusal.body.utf8))
                #expect(problem.code == "payload-too-large")
                for (length, status) in [(problem.limit, 202), (problem.limit + 1, 413)] {
                    let text = String(repeating: "y", count: length)
                    let answer = try swift.curl(
                        "/broadcast",
                        ["--data", #"{"text":"\#(text)"}"#]
                    )
                    #expect(answer.status == status)
                }
                try go.message(Array(String(repeating: "y", count: problem.limit).utf8))
            }
        }

        @Test func `a Go node's messages and its standing are told over HTTP`() throws {
            let swift = try NodeProcess.local("swift1")
            let go = try GoPeer.start("go1", ["-join", swift.address])
            try swift.sees(alive: "go1", "swift1")
            try go.send(Array("by stream".utf8), to: "swift1", reliable: true)
            _ = try swift.inbox(holds: 1)
            try go.send(Array("by packet".utf8), to: "swift1", reliable: false)
            let messages = try swift.inbox(holds: 2)
            #expect(messages[0] == .init(from: nil, via: "stream", text: "by stream"))
            #expect(messages[1] == .init(from: "go1", via: "packet", text: "by packet"))
            try go.run(GoPeer.Order(cmd: "leave"))
            try swift.members("go1 left", within: .untilSynced) {
                $0["go1"]?.state == "left"
            }
            // curl gives up after a while, and has written what came.
            let heard = try TestProgram(installed: "curl").at(swift.place).run(
                ["--silent", "--max-time", "1", "\(swift.url)/events?after=0"],
                input: [],
                within: .seconds(30)
            ).output
            let types = heard.split(separator: "\n").filter { $0.hasPrefix("event: ") }
                .map { $0.dropFirst(7) }
            #expect(
                types == ["member-join", "member-join", "message", "message", "member-leave"]
            )
            #expect(heard.contains(#""name":"go1""#))
        }

        @Test func `a broadcast of another pingd is shown once, a Go node's at least once`() throws
        {
            // The profile's two copies could both go to go1. Of twelve, swift2 gets several.
            let first = try NodeProcess.local("swift1", ["--retransmit-mult", "12"])
            // Without lanes, so that the broadcast is gossiped.
            let second = try NodeProcess.local("swift2", ["--join", first.address, "--no-lanes"])
            let go = try GoPeer.start("go1", ["-join", first.address])
            try second.sees(alive: "go1", "swift1", "swift2")
            try first.sees(alive: "go1", "swift1", "swift2")
            let answer = try first.curl("/broadcast", ["--data", #"{"text":"once"}"#])
            #expect(answer.status == 202)
            _ = try second.inbox(holds: 1)
            try eventually("all of it to be told", within: .untilSynced) {
                try first.curl("/self").body.contains(#""user-broadcasts":0"#)
            }
            try eventually("a second copy to come", within: .untilSynced) {
                try second.counters()["broadcast-repeats-dropped"] ?? 0 > 0
            }
            // The Go library sends each broadcast twice, sometimes both times to one member.
            try eventually("the Go node's broadcast to come", within: .untilSynced) {
                try go.run(GoPeer.Order(cmd: "broadcast", data: Data("news".utf8)))
                return try second.inbox(holds: 1).contains { $0.text == "news" }
            }
            let all = try second.inbox(holds: 2)
            #expect(all.filter { $0.text == "once" }.count == 1)
            #expect(all.first { $0.text == "news" }?.from == "go1")
        }
    }
}
