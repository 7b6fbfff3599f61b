// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import TestSupport
import Testing

/// Many clients at one node, whose requests share calls to the holder.
@Suite(.scoped) struct CrowdedQueueTests {
    private func begin(_ route: String, at node: NodeProcess, key: String? = nil, _ body: String)
        throws -> TestConnection
    {
        try TestConnection(
            node.httpAddress,
            request: "POST /queues/q/\(route)",
            fields: key.map { ["Idempotency-Key: \($0)"] } ?? [],
            body: Array(body.utf8)
        )
    }

    /// Makes the requests while the holder is frozen, so that they meet.
    private func together(in cluster: QueueCluster, _ requests: () throws -> [TestConnection])
        throws -> [TestResponse]
    {
        let holder = try cluster.holder(0)
        holder.program.send(signal: SIGSTOP)
        let open = Result { try requests() }
        holder.program.send(signal: SIGCONT)
        return try open.get().map { try $0.lastResponse() }
    }

    @Test func `each key counts for itself, and a reused one fails alone`() throws {
        let cluster = try QueueCluster(holders: 2)
        let front = cluster.front
        let known: [AddedJobsBody] = try (1...2).map {
            try begin("jobs", at: front, key: "k\($0)", #"{"text":"\#($0)"}"#).lastResponse()
                .decoded()
        }
        let sent = (3...20).map { ($0, $0) } + [(1, 1), (2, 99), (21, 21), (21, 21), (22, 22)]
        let responses = try together(in: cluster) {
            try sent.map { try begin("jobs", at: front, key: "k\($0)", #"{"text":"\#($1)"}"#) }
        }
        #expect(responses.map(\.status) == sent.map { $1 == 99 ? 422 : 200 })
        let ids = try [18, 20, 21].map { try responses[$0].decoded(AddedJobsBody.self).ids }
        #expect(ids[0] == known[0].ids && ids[1] == ids[2])
        #expect(try front.work(22) == Array(1...22))
        #expect(try front.queue().waiting == 0)
    }

    @Test func `a full queue takes the requests that fit, and no other`() throws {
        let cluster = try QueueCluster(holders: 1, ["--queue-bytes", "1MiB"])
        let padding = String(repeating: "x", count: 60_000)
        let responses = try together(in: cluster) {
            try (0..<30).map {
                let job = #"{"text":"\#($0)","attributes":{"padding":"\#(padding)"}}"#
                return try begin("jobs", at: cluster.front, job)
            }
        }
        let taken = responses.indices.filter { responses[$0].status == 200 }
        #expect(taken.count == 17 && Set(responses.map(\.status)) == [200, 507])
        #expect(try cluster.front.queue().waiting == taken.count)
        #expect(try cluster.front.work(taken.count) == taken)
    }

    @Test func `an outdated token fails alone`() throws {
        let cluster = try QueueCluster(holders: 1)
        let front = cluster.front
        try front.add(1...12)
        let jobs = try front.lease("&limit=12&lease=1h")
        try front.end([jobs[7]], by: "release?delay=1h")
        let responses = try together(in: cluster) {
            try jobs.map { try begin("extend", at: front, #"{"tokens":["\#($0.token)"]}"#) }
        }
        #expect(responses.map(\.status) == jobs.indices.map { $0 == 7 ? 409 : 200 })
    }

    @Test func `all workers of a line count, and those that leave take no job with them`() throws {
        let cluster = try QueueCluster(holders: 2)
        let front = cluster.front
        let polls = try (0..<100).map { try begin("lease?wait=5m&worker=w\($0)", at: front, "") }
        try eventually("every worker to count") { try front.queue().workers == 100 }
        for poll in polls[..<90] { poll.socket.shutDown() }
        try eventually("those that have left to be forgotten") { try front.queue().workers == 10 }
        try front.add(1...10)
        let jobs = try polls[90...].flatMap {
            try $0.lastResponse().decoded(LeasedJobsBody.self).jobs
        }
        #expect(Set(jobs.map(\.text)).count == 10 && jobs.allSatisfy { $0.attempt == 1 })
    }

    @Test func `a short poll ends behind long ones`() throws {
        let cluster = try QueueCluster(holders: 1)
        let front = cluster.front
        let long = try begin("lease?wait=5m", at: front, "")
        try eventually("the long poll to wait") { try front.queue().workers == 1 }
        for wait in ["0s", "100ms"] {
            let body: LeasedJobsBody = try front.ask("POST /queues/q/lease?wait=\(wait)").decoded()
            #expect(body.jobs.isEmpty)
        }
        try front.add(1...1)
        #expect(try long.lastResponse().decoded(LeasedJobsBody.self).jobs.map(\.text) == ["1"])
    }
}
