// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// The jobs and settings that two nodes of 0.6.0 have left, opened by today's `pingd`.
@Suite(.scoped) struct SteeredQueueTests {
    private static let record: String = "journal-v7-queues"
    private static let keyed = ["--key", "AAECAwQFBgcICQoLDA0ODw=="]
    private static let difference = JSONDifference(varying: [
        "oldestSeconds", "workers", "addedAt", "ageSeconds", "dueAt", "runningSeconds",
        "leaseEndsAt", "diedAt", "at",
    ])

    private let sqs: String = TestPort.address()
    private let one: NodeProcess
    private let two: NodeProcess

    init() throws {
        let port = TestPort.next()
        let first = try ReleasedJournal("\(Self.record)/one", member: "127.0.0.1:\(port)")
        let one = try NodeProcess("one", Self.keyed + ["--data-dir", first.path, "--sqs", sqs])
        let second = try ReleasedJournal("\(Self.record)/two", member: one.address)
        two = try NodeProcess("two", Self.keyed + ["--data-dir", second.path], port: port)
        self.one = one
        for node in [one, two] { try node.wait(forMembers: 2) }
        for name in ["backups", "orders", "tasks"] {
            try eventually("both copies of \(name) to count") {
                let queue = try? one.ask("GET /queues/\(name)").decoded(QueueBody.self)
                return queue?.running == 1 && queue?.onOneDisk == 0 && queue?.notKnown == []
            }
        }
    }

    private static func recorded(_ name: String) throws -> Data {
        try Released.data("\(record)/\(name).json")
    }

    private static func object(_ json: Data) throws -> [String: Any] {
        try #require(JSONSerialization.jsonObject(with: json) as? [String: Any])
    }

    @Test func `every job, error, attribute and setting is shown as it was`() throws {
        let answers = try Self.object(Self.recorded("answers"))
        #expect(answers.count > 30)
        for (target, released) in answers {
            let released = try JSONSerialization.data(withJSONObject: released)
            let present = Data(try one.ask("GET \(target)").bytes)
            #expect(try Self.difference.losses(from: released, to: present) == [], "\(target)")
            for time in ["dueAt", "leaseEndsAt"] {
                guard let then = try Self.seconds(until: time, in: released) else { continue }
                let now = try #require(try Self.seconds(until: time, in: present))
                #expect(abs(now - then) < 60, "\(target): \(time)")
            }
        }
    }

    /// The seconds from the adding of a job to one of its times; these do not move with the clock.
    private static func seconds(until time: String, in json: Data) throws -> Double? {
        let job = try object(json)
        let dates = try ["addedAt", time].compactMap { job[$0] as? String }
            .map(Date.ISO8601FormatStyle(includingFractionalSeconds: true).parse)
        return dates.count == 2 ? dates[1].timeIntervalSince(dates[0]) : nil
    }

    @Test func `keys, leases and the pause still count, and every job can be finished`() throws {
        #expect(try lease("orders") == [])
        #expect(
            try two.ask("PATCH /queues/orders/settings", body: #"{"paused":false}"#).status == 200
        )
        for name in ["backups", "orders"] {
            for key in ["done", "cancelled", "purged"] {
                let again = try two.ask(
                    "POST /queues/\(name)/jobs?minCopies=2",
                    fields: ["Idempotency-Key: \(key)"],
                    body: #"{"text":"\#(key)"}"#
                )
                let first = try Self.recorded("\(name)-\(key)")
                #expect(try Self.difference.losses(from: first, to: Data(again.bytes)) == [])
                #expect(again.fields["idempotency-replayed"] == "true")
            }
            try finishJobs(of: name)
        }
    }

    private func lease(_ name: String) throws -> [String] {
        try two.ask("POST /queues/\(name)/lease?limit=20&lease=1h&wait=0s")
            .decoded(LeasedJobsBody.self).jobs.map(\.token)
    }

    private func finishJobs(of name: String) throws {
        let delayed = try two.ask("GET /queues/\(name)/jobs?state=delayed")
        let ids = try (Self.object(Data(delayed.bytes))["jobs"] as? [[String: Any]] ?? [])
            .compactMap { $0["id"] as? String }
        #expect(try two.ask("POST /queues/\(name)/run", body: #"{"ids":\#(ids)}"#).status == 200)
        #expect(try two.ask("POST /queues/\(name)/retry", body: #"{"all":true}"#).status == 200)
        let leased = try JSONDecoder()
            .decode(LeasedJobsBody.self, from: Self.recorded("\(name)-leased"))
        let tokens = try lease(name) + leased.jobs.map(\.token)
        let ended: TokensResultBody =
            try two.ask("POST /queues/\(name)/ack", body: #"{"tokens":\#(tokens)}"#).decoded()
        let queue: QueueBody = try two.ask("GET /queues/\(name)").decoded()
        // The retried job that was out of time may be so again.
        #expect(ended.done >= 9 && ended.done + queue.dead == 10 && ended.expired == [])
        #expect(queue.waiting + queue.running + queue.delayed == 0)
    }

    @Test func `a client of SQS gets its message whole, and its receipt handle counts`() throws {
        let sent = try Self.object(Self.recorded("tasks-sent"))
        let message = try Self.message(
            in: call("ReceiveMessage", #""MessageAttributeNames":["All"]"#)
        )
        for (now, then) in [
            ("MessageId", "MessageId"), ("MD5OfBody", "MD5OfMessageBody"),
            ("MD5OfMessageAttributes", "MD5OfMessageAttributes"),
        ] {
            #expect(try #require(message[now] as? String) == sent[then] as? String)
        }
        let earlier = try Self.message(in: Self.recorded("tasks-received"))
        let handle = try #require(earlier["ReceiptHandle"] as? String)
        _ = try call("DeleteMessage", #""ReceiptHandle":"\#(handle)""#)
        let queue: QueueBody = try one.ask("GET /queues/tasks").decoded()
        #expect(queue.running == 1 && queue.waiting == 0)
    }

    private static func message(in json: Data) throws -> [String: Any] {
        try #require((object(json)["Messages"] as? [[String: Any]])?.first)
    }

    private func call(_ action: String, _ members: String) throws -> Data {
        let response = try TestConnection(
            sqs,
            request: "POST /",
            fields: [
                "X-Amz-Target: AmazonSQS.\(action)", "Content-Type: application/x-amz-json-1.0",
            ],
            body: Array(#"{"QueueUrl":"http://\#(sqs)/000000000000/tasks",\#(members)}"#.utf8)
        ).response()
        #expect(response.status == 200, "\(response.body)")
        return Data(response.bytes)
    }
}
