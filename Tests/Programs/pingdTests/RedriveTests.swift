// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// The queue that a `RedrivePolicy` names gets the dead letters of the queue `q`.
@Suite(.scoped) struct RedriveTests {
    private let sqs: String = TestPort.address()

    private func single(_ arguments: [String] = []) throws -> NodeProcess {
        try NodeProcess("one", ["--data-dir", Temporary.path(), "--sqs", sqs] + arguments)
    }

    @discardableResult
    private func call(_ action: String, _ queue: String, _ members: [String: Any] = [:]) throws
        -> TestResponse
    {
        var members = members
        members[action == "CreateQueue" ? "QueueName" : "QueueUrl"] = queue
        return try TestConnection(
            sqs,
            request: "POST /",
            fields: [
                "X-Amz-Target: AmazonSQS.\(action)", "Content-Type: application/x-amz-json-1.0",
            ],
            body: Array(JSONSerialization.data(withJSONObject: members))
        ).response()
    }

    @discardableResult
    private func name(_ target: String?, for queue: String = "q", by action: String? = nil) throws
        -> TestResponse
    {
        let policy = target.map {
            #"{"deadLetterTargetArn":"arn:aws:sqs:r:1:\#($0)","maxReceiveCount":1}"#
        }
        let attributes = ["Attributes": ["RedrivePolicy": policy ?? ""]]
        return try call(action ?? "SetQueueAttributes", queue, attributes)
    }

    private func policy() throws -> String {
        try call("GetQueueAttributes", "q", ["AttributeNames": ["RedrivePolicy"]]).body
    }

    private func fail(_ numbers: ClosedRange<Int>, at node: NodeProcess) throws {
        try node.add(numbers, "?attempts=1")
        let jobs = try node.lease("&limit=1000")
        try #require(jobs.count == numbers.count)
        try node.end(jobs, by: "release")
    }

    /// Waits until `q` has no dead letter, and returns what the queue `failed` then has.
    private func moved(at node: NodeProcess) throws -> [LeasedJobsBody.Job] {
        try eventually("the dead letters to move") { try node.queue().dead == 0 }
        return try node.ask("POST /queues/failed/lease?wait=20s&limit=1000")
            .decoded(LeasedJobsBody.self).jobs
    }

    @Test func `a message arrives with its attributes, and the name outlasts a restart`() throws {
        var node = try single()
        try call("CreateQueue", "failed", ["Attributes": ["DelaySeconds": "900"]])
        #expect(try name("failed", by: "CreateQueue").status == 200)
        node = try node.restarted()
        #expect(try node.queue().settings?.deadLetterQueue == "failed")
        #expect(try policy().contains(":000000000000:failed"))
        let shown = try TestProgram("pingctl").run(["queues", "q", "--url", node.url])
        #expect(shown.errors.contains("move to the queue failed"))
        let attributes = ["n": ["DataType": "Number", "StringValue": "7"]]
        try call("SendMessage", "q", ["MessageBody": "tea", "MessageAttributes": attributes])
        try call("ReceiveMessage", "q", ["VisibilityTimeout": 1, "WaitTimeSeconds": 20])
        let poll: [String: Any] = ["WaitTimeSeconds": 20, "MessageAttributeNames": ["All"]]
        let received = try call("ReceiveMessage", "failed", poll).body
        for part in [#""Body":"tea""#, #""DataType":"Number""#, #""StringValue":"7""#] {
            #expect(received.contains(part))
        }
        try eventually("the dead letter to go") { try node.queue().bytes == 0 }
    }

    @Test func `a target must exist and not lead back, and an empty policy removes it`() throws {
        let node = try single()
        for action in ["CreateQueue", "SetQueueAttributes"] {
            #expect(try name("failed", by: action).body.contains("target does not exist"))
            #expect(try name("q", by: action).body.contains("would return"))
        }
        for queue in ["failed", "last"] { try call("CreateQueue", queue) }
        #expect(try name("failed").status == 200 && name("last", for: "failed").status == 200)
        #expect(try name("q", for: "last").body.contains("would return"))
        for none in [nil, "_dead-q"] {
            try name("failed")
            #expect(try name(none).status == 200 && policy().contains(":_dead-q"))
            #expect(try node.queue().settings?.deadLetterQueue == nil)
        }
    }

    @Test func `letters stay while their target is deleted, and move after a restart`() throws {
        var node = try single()
        try call("CreateQueue", "failed")
        try name("failed")
        try call("DeleteQueue", "failed")
        try fail(1...300, at: node)
        _ = try node.program.errors.firstLine("the warning") {
            $0.contains("failed does not exist") ? $0 : nil
        }
        node = try node.restarted()
        #expect(try node.queue().dead == 300)
        try call("CreateQueue", "failed")
        #expect(try moved(at: node).compactMap { Int($0.text ?? "") }.sorted() == Array(1...300))
    }

    @Test func `letters stay while their target is full, and the second holder moves them`() throws
    {
        let cluster = try QueueCluster(
            holders: 3,
            ["--queue-bytes", "1MiB"],
            front: ["--sqs", sqs]
        )
        let front = cluster.front
        try call("CreateQueue", "failed")
        try name("failed")
        for size in [1 << 19, 1 << 16, 1 << 13, 1 << 10, 1] {
            let job = #"{"text":"\#(String(repeating: "x", count: size))"}"#
            try eventually("the target to be full") {
                try front.ask("POST /queues/failed/jobs", body: job).status == 507
            }
        }
        try fail(1...5, at: front)
        let first = try cluster.holder(0)
        _ = try first.program.errors.firstLine("the warning") {
            $0.contains("dead letters cannot move") ? $0 : nil
        }
        #expect(try front.queue().dead == 5)
        first.program.kill()
        try eventually("the holder's death") { try front.queue().holders.first != first.name }
        try eventually("room in the target") { try call("PurgeQueue", "failed").status == 200 }
        #expect(try moved(at: front).compactMap { Int($0.text ?? "") }.sorted() == Array(1...5))
    }
}
