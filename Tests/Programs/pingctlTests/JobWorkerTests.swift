// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// `pingctl consume --queue` with a command.
@Suite(.scoped) struct JobWorkerTests {
    /// Prints the payload, and then waits until the test opens the gate.
    private static let gated = #"awk 1; until [ -e "$GATE" ]; do sleep 0.05; done"#

    private let gate = Temporary.path()

    private func worker(
        at url: String,
        _ options: String = "",
        queue: String = "q",
        _ script: String
    )
        throws -> RunningProgram
    {
        try TestProgram("pingctl").start(
            "consume --url \(url) --queue \(queue) \(options) -- sh -c".split(separator: " ")
                .map(String.init) + [script],
            environment: ["PATH": "/usr/bin:/bin", "GATE": gate]
        )
    }

    private func openGate() throws { try Data().write(to: URL(filePath: gate)) }

    private func wait(for text: String, times: Int = 1, in stream: CollectedText) throws {
        try #require(stream.wait(for: text, times: times) != nil, "\(text): \(stream.text)")
    }

    @Test func `no job waits behind a stopped worker`() throws {
        let nodes = try NodeProcess.holders(2)
        let workers = try nodes.map { try worker(at: $0.url, "--lease 1s", "awk 1") }
        try eventually("both workers") { try nodes[0].queue().workers == 2 }
        // Its request stays open, so it is even handed a job.
        workers[0].send(signal: SIGSTOP)
        try nodes[0].add(20, with: "--backoff 1ms")
        try eventually("all jobs") { Set(workers[1].output.lines()).count == 20 }
    }

    @Test func `a healthy job that outlasts its lease several times runs once`() throws {
        let node = try NodeProcess.holder("one")
        // A machine that stalls for most of a lease does lose it, and gets a longer one.
        let runsOnce = try [1, 5, 20].contains { seconds in
            let queue = "q\(seconds)"
            try node.add(1, to: queue, with: "--backoff 1ms")
            let script = "echo $PINGCTL_JOB_ATTEMPT; sleep \(3 * seconds).5; echo end"
            let busy = try worker(
                at: node.url,
                "--lease \(seconds)s --parallel 2",
                queue: queue,
                script
            )
            defer { busy.kill() }
            try wait(for: "end", in: busy.output)
            return busy.output.lines() == ["1", "end"]
        }
        #expect(runsOnce)
    }

    @Test func `an outage makes no dead letters at the default attempts`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(3, with: "--backoff 5ms")
        let busy = try worker(at: node.url, "--parallel 3", #"[ -e "$GATE" ] && awk 1"#)
        try wait(for: "(attempt 8 of 60)", times: 3, in: busy.errors)
        try openGate()
        try eventually("the end of all jobs") { try node.queue().bytes == 0 }
        busy.send(signal: SIGTERM)
        #expect(try busy.waitForExit() == 0)
        #expect(busy.output.waitForEnd().split(separator: "\n").sorted() == ["1", "2", "3"])
    }

    @Test func `a job that fails or is killed does not wait out its lease`() throws {
        let node = try NodeProcess.holder("one")
        let id = try node.run("send --queue q --text x --backoff 1ms -o name").output.dropLast()
        let report = "echo $PINGCTL_QUEUE $PINGCTL_JOB_ID $PINGCTL_JOB_ATTEMPT"
        let once = "--lease 1h --count 1"
        let failing = try worker(at: node.url, once, "echo no database >&2; exit 3")
        #expect(try failing.waitForExit() == 1)
        #expect(failing.errors.waitForEnd().contains("job \(id) (attempt 1 of 60): no database"))
        let hanging = try worker(at: node.url, once + " --kill-after 50ms", "sleep 1000")
        #expect(try hanging.waitForExit() == 1)
        #expect(hanging.errors.waitForEnd().contains("sh was killed after 50ms"))
        let healthy = try worker(at: node.url, once, report)
        #expect(try healthy.waitForExit() == 0)
        #expect(healthy.output.waitForEnd() == "q \(id) 3\n")
    }

    @Test func `a worker leases only what it can start, and finishes that after SIGTERM`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(5)
        let busy = try worker(at: node.url, "--parallel 3 --lease 1h", Self.gated)
        try wait(for: "\n", times: 3, in: busy.output)
        #expect(try node.queue().running == 3)
        busy.send(signal: SIGTERM)
        try wait(for: "finishing 3 jobs", in: busy.errors)
        try openGate()
        #expect(try busy.waitForExit() == 0)
        let queue = try node.queue()
        #expect(queue.waiting == 2 && queue.running + queue.delayed == 0)
    }

    @Test func `a second signal ends the commands, and gives their jobs back`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(1, with: "--backoff 1h")
        let busy = try worker(at: node.url, "--lease 1h", "echo $$; exec sleep 1000")
        let command = try busy.output.firstLine("the command's process") { Int32($0) }
        busy.send(signal: SIGINT)
        try wait(for: "finishing 1 job", in: busy.errors)
        busy.send(signal: SIGTERM)
        #expect(try busy.waitForExit() == 128 + SIGTERM)
        #expect(kill(command, 0) != 0)
        try eventually("the job's return") { try node.queue().waiting == 1 }
    }

    @Test func `a job that comes with the signal is given back`() throws {
        let isStopped = Watched(false)
        let server = try CannedServer { count in
            guard count == 0 else { return .json(#"{"done":1,"expired":[]}"#) }
            _ = isStopped.wait { $0 ? true : nil }
            return .json(Self.lease(attempt: 2))
        }
        let busy = try worker(at: server.url, "", "awk 1")
        try eventually("the lease") { server.requests.count == 1 }
        busy.send(signal: SIGSTOP)
        isStopped.update { $0 = true }
        try eventually("the answer") { server.answers == 1 }
        busy.send(signal: SIGTERM)
        busy.send(signal: SIGCONT)
        #expect(try busy.waitForExit() == 0)
        #expect(busy.output.waitForEnd() == "")
        #expect(server.requests.last?.hasPrefix("POST /queues/q/release?begun=false ") == true)
    }

    @Test func `a worker waits for its node, and acknowledges across a restart`() throws {
        let first = try NodeProcess.holder("one")
        try first.add(1)
        first.program.kill()
        let busy = try worker(at: first.url, "--lease 1h --count 1", Self.gated)
        try wait(for: "connection refused; trying again", in: busy.errors)
        let second = try first.restarted()
        try wait(for: "1\n", in: busy.output)
        second.program.kill()
        try openGate()
        try wait(for: "acknowledging jobs: ", in: busy.errors)
        let third = try second.restarted()
        #expect(try busy.waitForExit() == 0)
        #expect(try third.queue().bytes == 0)
    }

    @Test func `a worker waits for a holder`() throws {
        let front = try NodeProcess("front")
        let busy = try worker(at: front.url, "--count 1", "awk 1")
        try wait(for: "trying again", in: busy.errors)
        let back = try NodeProcess.holder("back", ["--join", front.address])
        try back.wait(forMembers: 2)
        try back.add(1)
        #expect(try busy.waitForExit() == 0 && busy.output.waitForEnd() == "1\n")
    }

    @Test func `an extension is repeated after a failure, and a lost lease is reported`() throws {
        let server = try CannedServer { count in
            switch count {
            case 0: .json(Self.lease(attempt: 1))
            case 1: .problem(503, "holder-unavailable", detail: "No answer.", retryable: true)
            case 2: .json(#"{"done":1,"expired":[]}"#)
            case 3: .problem(409, "lease-expired", detail: "Over.")
            default: .json(#"{"done":0,"expired":["t"]}"#)
            }
        }
        let busy = try worker(at: server.url, "--lease 1s --count 1", Self.gated)
        try wait(for: "job 17 has lost its lease", in: busy.errors)
        try openGate()
        #expect(try busy.waitForExit() == 0)
        let routes = server.requests.compactMap { $0.firstMatch(of: #/POST /queues/q/(\w+)/#)?.1 }
        #expect(routes == ["lease", "extend", "extend", "extend", "ack"])
        #expect(server.requests[..<4].allSatisfy { $0.contains("%3A\(busy.pid) HTTP") })
    }

    @Test(arguments: ["--drain", "--count 6"])
    func `a later queue gets its turn only while the earlier one is empty`(end: String) throws {
        let node = try NodeProcess.holder("one")
        try node.add(3, to: "bulk")
        try node.add(2, to: "urgent")
        let pingctl = "\(try TestProgram("pingctl").path) --url \(node.url)"
        // A request that waits at urgent gets the new job first, and gives it back.
        let script = """
            job=$PINGCTL_QUEUE$(cat); echo $job; [ $job = bulk1 ] || exit 0
            \(pingctl) send --queue urgent --text 3 >&2
            until \(pingctl) queues urgent --columns waiting | grep -q 1; do sleep 0.05; done
            """
        let busy = try worker(at: node.url, "--queue bulk \(end)", queue: "urgent", script)
        #expect(try busy.waitForExit() == 0)
        let order = busy.output.waitForEnd().split(separator: "\n")
        #expect(order == ["urgent1", "urgent2", "bulk1", "urgent3", "bulk2", "bulk3"])
    }

    @Test func `a job that a busy worker gets from another queue is given back whole`() throws {
        let node = try NodeProcess.holder("one")
        let script = "echo $PINGCTL_QUEUE $PINGCTL_JOB_ATTEMPT; " + Self.gated
        let busy = try worker(at: node.url, "--queue b --lease 1h", queue: "a", script)
        try eventually("both requests") {
            try ["a", "b"].map { try node.queue($0).workers } == [1, 1]
        }
        try node.add(1, to: "b")
        try wait(for: "b 1", in: busy.output)
        try node.add(1, to: "a")
        try eventually("the job's return") { try node.queue("a").waiting == 1 }
        try openGate()
        try wait(for: "a 1", in: busy.output)
    }

    @Test func `a queue whose holder is away does not hold up a later one`() throws {
        let server = try CannedServer { _, request in
            request.hasPrefix("POST /queues/a/")
                ? .problem(503, "holder-unavailable", detail: "No answer.", retryable: true)
                : .json(request.contains("/lease") ? Self.lease(attempt: 1) : Self.done)
        }
        let busy = try worker(at: server.url, "--queue q --count 1", queue: "a", "awk 1")
        #expect(try busy.waitForExit() == 0 && busy.output.waitForEnd() == "x\n")
    }

    @Test func `without --lease the worker extends by the lease of the queue`() throws {
        let server = try CannedServer { count in
            let lease = Self.lease(attempt: 1).dropLast() + #","leaseSeconds":2}"#
            return .json(count == 0 ? String(lease) : Self.done)
        }
        _ = try worker(at: server.url, "", Self.gated)
        try eventually("an extension") { server.requests.count > 1 }
        #expect(!server.requests[0].contains("lease="))
        #expect(server.requests[1].hasPrefix("POST /queues/q/extend?lease=2s&"))
    }

    private static let done = #"{"done":1,"expired":[]}"#

    /// The answer to a lease, with one job that has two attempts.
    private static func lease(attempt: Int) -> String {
        #"{"queue":"q","jobs":[{"id":"17","token":"t","attempt":\#(attempt),"attempts":2,"#
            + #""bytes":1,"base64":"eA=="}]}"#
    }
}
