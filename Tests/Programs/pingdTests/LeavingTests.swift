// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import pingd

/// What a signal to end does to what is under way.
@Suite(.scoped) struct LeavingTests {
    private struct Call: Decodable { let id: String }

    @Test(arguments: ["caller", "called"])
    func `a call is finished although one of its two nodes is told to end`(ending: String) throws {
        let called = try NodeProcess("called", ["--profile", "local"])
        let caller = try NodeProcess("caller", ["--profile", "local", "--join", called.address])
        for node in [caller, called] { try node.wait(forMembers: 2) }
        #expect(try called.ask("GET /rpc/next?methods=work").status == 204)
        let call = try TestConnection(
            caller.httpAddress,
            request: "POST /rpc/called/work?timeout=60s",
            body: Array("x".utf8)
        )
        let taken: Call = try called.ask("GET /rpc/next?methods=work&wait=60s").decoded()
        let program = ending == "caller" ? caller.program : called.program
        program.send(signal: SIGTERM)
        #expect(program.errors.wait(for: "leaving") != nil)
        let reply = try called.ask("POST /rpc/\(taken.id)/reply", body: "done")
        #expect(reply.status == 204)
        let answer = try call.lastResponse()
        #expect(answer.status == 200 && answer.body == "done")
        #expect(try program.waitForExit() == 0)
    }

    @Test func `a node that was down during a leave learns of it`() throws {
        let first = try NodeProcess("first", ["--profile", "local"])
        let joining = ["--profile", "local", "--join", first.address]
        let keeping = joining + ["--data-dir", try Temporary.folder().path]
        let leaving = try NodeProcess("leaving", joining)
        let down = try NodeProcess("down", keeping)
        for node in [first, leaving, down] { try node.wait(forMembers: 3) }
        down.program.send(signal: SIGTERM)
        #expect(try down.program.waitForExit() == 0)
        _ = try leaving.ask("POST /leave")
        #expect(try leaving.program.waitForExit() == 0)
        try eventually { try first.ask("GET /members?state=left").body.contains("leaving") }
        let back = try NodeProcess("down", keeping)
        try eventually { try back.ask("GET /members?state=left").body.contains(#""leaving""#) }
    }

    @Test func `a signal during the start ends the program as asked`() async throws {
        let configuration = try Settings.read([
            "--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0",
        ])
        let output = DaemonOutput(configuration)
        let (events, continuation) = AsyncStream.makeStream(of: DaemonEvent.self)
        let daemon = Daemon(
            configuration: configuration,
            logger: output.logger,
            transcript: output.transcribe,
            supervisor: Supervisor([:]),
            sockets: InheritedSockets([:]),
            read: { configuration },
            events: events,
            post: { continuation.yield($0) },
            whenListening: {}
        )
        continuation.yield(.stop(signal: SIGTERM))
        #expect(await daemon.run() == .success(.done))
    }

    @Test(.whenAsked) func `a Serf member is not forgotten on one node's word alone`() throws {
        let first = try NodeProcess("first", ["--serf", "--profile", "wan"])
        let others = try ["witness", "gone"].map {
            try NodeProcess($0, ["--serf", "--profile", "wan", "--join", first.address])
        }
        for node in others + [first] { try node.wait(forMembers: 3) }
        others[1].program.send(signal: SIGKILL)
        for node in [first, others[0]] {
            try eventually { try node.ask("GET /members/gone").body.contains(#""state":"dead""#) }
        }
        others[0].program.send(signal: SIGSTOP)
        #expect(try first.ask("POST /members/gone/forget").status == 503)
        others[0].program.send(signal: SIGCONT)
        try eventually { try first.ask("POST /members/gone/forget").status == 200 }
    }
}
