// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import JSONText
import TestSupport
import Testing

@testable import pingctl

/// The errors and attributes of jobs, and the commands that show and steer jobs.
@Suite(.scoped) struct JobSteeringTests {
    private func consume(_ options: String, at node: NodeProcess, _ script: String) throws
        -> TestProgram.Outcome
    {
        let words = "consume --url \(node.url) --queue q \(options) -- sh -c".split(separator: " ")
        return try TestProgram("pingctl").run(
            words.map(String.init) + [script],
            environment: ["PATH": "/usr/bin:/bin", "PINGCTL_JOB_ATTRIBUTE_OUTER": "outer"]
        )
    }

    private func ids(_ command: String, at node: NodeProcess) throws -> [Substring] {
        try node.run("queues \(command) -o name").output.split(separator: "\n")
    }

    @Test func `each failed job keeps its own error, which stays text in every list`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(3, with: "--backoff 1h")
        let script = #"n=$(cat); printf 'trace\n\033[2Jbad %s\n' $n >&2; exit $((n + 63))"#
        let worker = try consume("--count 3 --parallel 3 --no-retry-exit 7,65", at: node, script)
        #expect(worker.status == 1 && worker.errors.contains("trace\n"))
        let jobs = try node.run("queues jobs q").output
        #expect(
            jobs.contains(#/delayed +1/60 .* 1 +exit code 64: \\u\{1b\}\[2Jbad 1\n/#),
            "\(jobs)"
        )
        #expect(jobs.contains(#/ 3 +exit code 66: .*bad 3\n/#) && !jobs.contains("bad 2"))
        let dead = try node.run("queues dead q").output
        #expect(dead.contains(#/worker .* 2 +exit code 65: .*bad 2\n/#), "\(dead)")
        let id = try #require(try ids("dead q", at: node).first)
        let shown = try node.run("queues show q \(id)").output
        #expect(shown.hasSuffix("bad 2\n  trace\n  \\u{1b}[2Jbad 2\n"), "\(shown)")
        let listed = try node.run("queues").errors
        #expect(listed.contains("the latest error of q: exit code 6"))
        let status = try node.ask(["status"]).output
        #expect(![jobs, dead, shown, listed, status].joined().contains("\u{1B}"))
    }

    @Test(arguments: ["x", "é", "😀", "line\n", "\n"])
    func `a long standard error leaves its end, within the node's limit`(filler: String) {
        let errors = Array((String(repeating: filler, count: 2_000) + "cause\n").utf8)
        let text = JobErrorText.make("exit code 1", errors: errors)
        #expect(text.utf8.count <= JobErrorText.limitBytes && !text.contains("\u{FFFD}"))
        #expect(text.hasPrefix("exit code 1: ") && text.hasSuffix("cause"))
        #expect(JobErrorText.headline(of: text).hasSuffix("cause"))
    }

    @Test func `an indented line is not the headline of an error`() {
        let errors = "BEGIN\npsql: connection lost\n\tThis probably means\n\tthat it ended.\n"
        let text = JobErrorText.make("exit code 2", errors: Array(errors.utf8))
        #expect(JobErrorText.headline(of: text) == "exit code 2: psql: connection lost")
    }

    @Test(arguments: ["--text x", "--file -", "--lines"])
    func `a command gets the attributes of its job, and none of another`(payload: String) throws {
        let node = try NodeProcess.holder("one")
        try node.run("send --queue q \(payload) --attribute trace-id=a=\"b", input: "x")
        let script = "awk 1; env | grep ^PINGCTL_JOB_ATTRIBUTE | LC_ALL=C sort"
        let expected = """
            x
            PINGCTL_JOB_ATTRIBUTES={"trace-id":"a=\\"b"}
            PINGCTL_JOB_ATTRIBUTE_TRACE_ID=a="b

            """
        #expect(try consume("--drain", at: node, script).output == expected)
    }

    @Test func `jobs are listed over several pages, run now, cancelled and purged`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(1_003, with: "--delay 1h")
        let all = try ids("jobs q", at: node)
        try #require(Set(all).count == 1_003 && all.count == 1_003)
        #expect(try ids("jobs q --limit 2", at: node).count == 2)
        #expect(try node.run("queues run q \(all[0])").output == "ended the delay of 1 job\n")
        #expect(try ids("jobs q --state waiting", at: node) == [all[0]])
        #expect(try node.run("queues cancel q \(all[1])").output == "cancelled 1 job\n")
        try node.run("queues cancel q \(all[1])", exitingWith: 1)
        try node.run("queues cancel q \(all[1]) \(all[2])", exitingWith: 2)
        let dry = try node.run("queues purge q --dry-run").errors
        #expect(dry == "pingctl: this deletes 1001 jobs of q: 1 waiting, 1000 delayed, 0 running\n")
        #expect(try node.run("queues purge q --state delayed").output == "deleted 1000 jobs\n")
        #expect(try ids("jobs q", at: node) == [all[0]])
    }

    @Test func `settings count for new jobs, and a drain does not call a paused queue done`() throws
    {
        let node = try NodeProcess.holder("one")
        try node.run("queues settings q --attempts 2 --ttl 1d12h")
        let settings = try node.run("queues settings q --unset ttl").output
        #expect(settings.contains(#/ttl +168h +default\nattempts +2 +queue\n/#), "\(settings)")
        try node.add(1)
        try node.run("queues pause q")
        #expect(try node.run("queues").errors.contains("q is paused"))
        for command in ["", "-- true"] {
            let drain = try node.run("consume --queue q --drain \(command)", exitingWith: 2)
            #expect(drain.errors.contains("paused with 1 waiting job"))
        }
        #expect(try node.run("queues resume q", exitingWith: 64).errors.contains("queues unpause"))
        try node.run("queues unpause q")
        #expect(try consume("--drain", at: node, "echo $PINGCTL_JOB_ATTEMPTS").output == "2\n")
    }

    @Test func `a purge keeps its first cutoff, and names a member that any request has missed`()
        throws
    {
        let cutoff = "2026-01-02T03:04:05.678Z"
        let server = try CannedServer { _, request in
            if request.hasPrefix("GET /queues/q/jobs?") {
                return .json(#"{"queue":"q","jobs":[],"notKnown":[]}"#)
            }
            guard request.hasPrefix("POST") else {
                var json = JSONWriter()
                QueueBody(name: "q").write(to: &json)
                return .json(String(decoding: json.bytes, as: UTF8.self))
            }
            let rest =
                request.contains(cutoff)
                ? #""more":false,"notKnown":[]"# : #""more":true,"notKnown":["two"]"#
            return .json(#"{"queue":"q","deleted":2,"cutoff":"\#(cutoff)",\#(rest)}"#)
        }
        let outcome = try TestProgram("pingctl").run(["queues", "purge", "q", "--url", server.url])
        #expect(outcome.status == 2 && outcome.output == "deleted 4 jobs\n")
        #expect(outcome.errors.contains("there may be more jobs: two is down"))
    }

    @Test func `a purge spares the jobs after its cutoff, and refuses one that is no past time`()
        throws
    {
        let node = try NodeProcess.holder("one")
        func purge(_ cutoff: String) throws -> TestResponse {
            try node.ask("POST /queues/q/purge", body: #"{"cutoff":\#(cutoff)}"#)
        }
        try node.add(2)
        let first = try node.ask("POST /queues/q/purge", body: #"{"states":["delayed"]}"#)
        let cutoff = try first.decoded(PurgedJobsBody.self).cutoff
        let start = ContinuousClock.now
        try eventually("the cutoff's tolerance to pass") { .now - start > .milliseconds(100) }
        try node.add(3)
        for wrong in [#""2999-01-01T00:00:00Z""#, #""yesterday""#, #""""#, "17"] {
            #expect(try purge(wrong).status == 400, "\(wrong)")
        }
        #expect(try node.queue().waiting == 5)
        #expect(try purge(#""2000-01-01T00:00:00Z""#).decoded(PurgedJobsBody.self).deleted == 0)
        #expect(try purge("\"\(cutoff)\"").status == 200)
        #expect((3...5).contains(try node.queue().waiting))
    }

    @Test func `every control exits with 2 while a member that may have jobs is away`() throws {
        let one = try NodeProcess.holder("one")
        let two = try NodeProcess("two", ["--data-dir", Temporary.path(), "--join", one.address])
        try one.wait(forMembers: 2)
        try one.add(3, with: "--delay 1h")
        let all = try ids("jobs q", at: one)
        try two.stop()
        try one.wait(forMembers: 1)
        #expect(try one.run("queues purge q --dry-run", exitingWith: 2).errors.contains("at least"))
        for command in [
            "list", "jobs q", "show q \(all[0])", "run q \(all[0])", "cancel q \(all[1])", "dead q",
            "retry q \(all[2])", "discard q --all", "free q --worker w", "pause q", "settings q",
            "unpause q", "purge q",
        ] {
            let errors = try one.run("queues \(command)", exitingWith: 2).errors
            #expect(errors.contains(": two is down, not responding"), "\(command): \(errors)")
        }
        let cancelled = try one.run("queues show q \(all[1])", exitingWith: 2).output
        #expect(cancelled.contains("done (cancelled)"))
    }

    @Test func `the jobs of one worker are freed, and those of another stay`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(3)
        for query in ["worker=dead&limit=2", "worker=well"] {
            #expect(try node.ask("POST /queues/q/lease?lease=1h&\(query)").status == 200)
        }
        #expect(try node.run("queues free q --worker dead").output == "freed 2 jobs\n")
        #expect(try node.queue().waiting == 2 && node.queue().running == 1)
        try node.run("queues free q --worker dead", exitingWith: 1)
        try node.run("queues free q", exitingWith: 64)
    }

    @Test func `a name that is probably a slip is pointed out, and leaves no queue behind`() throws
    {
        let node = try NodeProcess.holder("one")
        try node.add(1)
        #expect(try node.run("queues pause p").errors.contains("no queue p has jobs"))
        #expect(try !node.run("queues unpause p").errors.contains("no queue"))
        #expect(try ids("list", at: node) == ["q"])
        #expect(try node.run("consume q --drain").errors.contains("use --queue q"))
        #expect(try node.run("consume q --drain").errors == "")
        #expect(try node.run("consume other --drain").errors == "")
    }

    @Test func `a queue that has the name of a newer command is listed as before`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(2, to: "jobs")
        #expect(try node.run("queues list jobs --columns waiting").output == "WAITING\n2\n")
        #expect(try ids("jobs jobs", at: node).count == 2)
        try node.run("queues purge", exitingWith: 64)
    }

    @Test func `one large payload does not widen the rows of other jobs`() {
        var table = Table(header: ["PAYLOAD", "ERROR"], isColoured: false)
        let payloads = ["a", String(repeating: "b", count: 5_000)]
        var wide = Console(environment: [:])
        wide.layout.isWide = true
        let rows: [[Table.Cell]] = payloads.map { [Table.Cell($0).inner(for: wide), "e"] }
        #expect(table.rendered(rows).split(separator: "\n").map(\.count) == [47, 43, 5_003])
    }

    @Test(arguments: ["2d", "1h30m", "89.5s"])
    func `the API takes a duration as pingctl does`(delay: String) throws {
        let node = try NodeProcess.holder("one")
        let job = #"{"text":"x","delay":"\#(delay)"}"#
        #expect(try node.ask("POST /queues/q/jobs?ttl=1d1s", body: job).status == 200)
        #expect(try node.ask("GET /history?since=\(delay)").status == 200)
        #expect(try node.queue().delayed == 1)
    }
}
