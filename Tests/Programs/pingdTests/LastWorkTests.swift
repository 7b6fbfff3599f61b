// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import TestSupport
import Testing

/// What becomes of the messages and jobs that a node has accepted when it ends.
@Suite(.scoped) struct LastWorkTests {
    private static func texts(at node: NodeProcess) throws -> Set<String> {
        var texts: Set<String> = []
        var after: UInt64 = 0
        while true {
            let page: MessagesBody = try node.ask("GET /messages?limit=1000&after=\(after)")
                .decoded()
            guard let last = page.messages.last else { return texts }
            texts.formUnion(page.messages.compactMap(\.text))
            after = last.seq
        }
    }

    /// Beside a stream the node refuses the last messages, and otherwise it stores them.
    @Test(arguments: [false, true])
    func `a message that got 200 is on the disk after a stop, without its sender's help`(
        hasStream: Bool
    ) throws {
        let front = try NodeProcess("front")
        let back = try NodeProcess(
            "back",
            ["--join", front.address, "--data-dir", Temporary.path()]
        )
        for node in [front, back] { try node.wait(forMembers: 2) }
        let stream = hasStream ? try TestConnection(back.httpAddress, request: "GET /events") : nil
        _ = try stream?.head()
        var sent: Set<String> = []
        for number in 1...100_000 {
            guard !back.program.hasEnded else { break }
            if number == 20 { back.program.send(signal: SIGTERM) }
            let body = #"{"to":"back","text":"\#(number)","timeout":"1s"}"#
            if try front.ask("POST /send", body: body).status == 200 { sent.insert("\(number)") }
        }
        #expect(try back.program.waitForExit() == 0 && !sent.isEmpty)
        front.program.kill()
        #expect(try sent.subtracting(Self.texts(at: back.successor())) == [])
    }

    @Test func `a node that stops under long polls leaves no job without its worker`() async throws
    {
        let cluster = try QueueCluster(holders: 1)
        let holder = try cluster.holder(0)
        var front = try NodeProcess("poller", ["--join", holder.address])
        let received = Watched(0)
        for round in 1...3 {
            try front.wait(forMembers: 3)
            let workers = (0..<8).map { [front] _ in
                inBackground {
                    while let jobs = try? front.lease("&lease=10m") {
                        received.update { $0 += jobs.count }
                    }
                }
            }
            // Jobs keep coming, so that some reply is on its way whenever the polls end.
            for number in 1...100_000 {
                guard !front.program.hasEnded else { break }
                if number == 10 { front.program.send(signal: SIGTERM) }
                try holder.add(1...2)
            }
            for worker in workers { try await worker.value }
            try eventually("round \(round) to leave only received jobs running") {
                try holder.queue().running == received.value
            }
            front = try front.successor()
        }
        #expect(try received.value > 0 && holder.queue().failing == 0)
    }

    @Test func `two holders that retire together hand all jobs over, whatever the grace`() throws {
        let arguments = ["--leave-on-stop", "--shutdown-timeout", "1ms"]
        let cluster = try QueueCluster(holders: 4, arguments)
        // Together they are more than the 1 MiB that one call between holders carries.
        let body = #"{"text":"\#(String(repeating: "x", count: 40_000))"}"#
        for _ in 1...30 {
            #expect(try cluster.front.ask("POST /queues/q/jobs", body: body).status < 300)
        }
        try cluster.waitForRepair(of: 30)
        let holders = try [cluster.holder(0), cluster.holder(1)]
        for holder in holders { holder.program.send(signal: SIGTERM) }
        for holder in holders {
            #expect(try holder.program.waitForExit() == 0)
            #expect(!holder.program.errors.waitForEnd().contains("leaves with jobs"))
        }
        try cluster.waitForRepair(of: 30)
    }

    @Test func `a node that retires says that it keeps durable messages`() throws {
        let away = try NodeProcess("away")
        let node = try NodeProcess(
            "one",
            ["--data-dir", Temporary.path(), "--leave-on-stop", "--join", away.address]
        )
        try eventually { try node.ask("GET /members/away").status == 200 }
        try away.stop()
        let body = #"{"to":"away","text":"x","durable":true}"#
        #expect(try node.ask("POST /send", body: body).status == 202)
        try node.stop()
        let log = node.program.errors.waitForEnd()
        #expect(log.contains(#/error .*leaves with messages.*outbox=1/#), "\(log)")
    }

    @Test func `a holder that retires beside a drained one says that it keeps jobs`() throws {
        let cluster = try QueueCluster(holders: 2, ["--leave-on-stop"])
        try cluster.front.add(1...3)
        let (leaving, drained) = try (cluster.holder(0), cluster.holder(1))
        #expect(try drained.ask("POST /jobs/drain").status == 200)
        try eventually { try leaving.queue().holders == [leaving.name] }
        try leaving.stop()
        let log = leaving.program.errors.waitForEnd()
        #expect(log.contains(#/error .*leaves with jobs.*count=3/#), "\(log)")
        try eventually("status to name the holder") {
            let status = try cluster.front.ask("GET /status").body
            return try cluster.front.queue().notKnown == [leaving.name]
                && status.contains(#""ok":false"#) && status.contains(leaving.name)
        }
    }
}
