// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import MessageBuffers
import Messaging
import OutboxProtocol
import Synchronization
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Journal
@testable import Memberlist

/// Durable messages that follow their key; for `user-42`, node3 ranks before node4 and node2.
@Suite(.scoped) struct KeyFollowerTests {
    private static let line: String = #""owner":"user-42","service":"job","durable":true"#

    private let node: ScriptedNode = ScriptedNode()
    private let folder: DataFolder

    /// Every member but node3 confirms what it gets.
    init() throws {
        folder = try DataFolder()
        node.script.withLock { script in
            script.call = { order, listener in
                let isBroken = order.member == "node3"
                let reply = CallEvent.reply(.ok, body: OutboxReply().bytes, isStreamed: false)
                listener(isBroken ? .ended(.stopped) : reply)
                return CallHandle { _ in }
            }
        }
        set(node2: .alive, node3: .alive, node4: .alive)
    }

    private func set(node2: Member.State, node3: Member.State, node4: Member.State) {
        let workers = zip(["node2", "node3", "node4"], [node2, node3, node4]).map {
            Member($0, $1, meta: #"{"pingd.svc":"job:tfit000000","role":"worker"}"#)
        }
        let delegate = node.script.withLock { script in
            script.snapshot = MemberSnapshot(
                version: script.snapshot.version + 1,
                localName: "node1",
                members: [Member("node1")] + workers
            )
            return script.delegate
        }
        delegate?.didPublish()
    }

    private func served(_ body: (ServedNode, JournalStore) async throws -> Void) async throws {
        let journal = try folder.open()
        var hooks = GatewayHooks()
        hooks.journal = journal
        try await ServedNode.run(node, hooks: hooks) { served in try await body(served, journal) }
        await journal.close()
    }

    private func post(follow: Bool, _ served: ServedNode) throws -> String {
        let sent: SendResultBody = try served.post(
            #"{\#(Self.line),"follow":\#(follow),"text":"x"}"#
        )
        .decoded()
        #expect(sent.results.map(\.to) == ["node3"])
        return sent.id
    }

    private func copy(of id: String, _ served: ServedNode) throws -> String {
        let report: SendResultBody = try served.ask("GET /send/\(id)").decoded()
        return report.results.map { "\($0.to) \($0.status)" }.joined(separator: ", ")
    }

    @Test func `an owner is stalled after three silent looks in a row, and then after one`() {
        var stalls = StalledOwners()
        let looks: [Set<String>] = [["a", "b"], ["a"], ["a", "b"], [], ["a", "b"]]
        let stalled = looks.map { silent in
            stalls.note(silent: silent, at: .origin)
            return stalls.present
        }
        #expect(stalled == [[], [], ["a"], [], ["a"]])
        stalls.note(silent: ["a"], at: .origin + .seconds(600))
        #expect(!stalls.isRecent("a"))
    }

    @Test
    func `a message that follows its key leaves an owner that lives and confirms nothing`()
        async throws
    {
        try await served { served, _ in
            let (staying, following) = (
                try post(follow: false, served), try post(follow: true, served)
            )
            try eventually("the next owner") {
                try copy(of: following, served) == "node4 delivered"
            }
            #expect(try copy(of: staying, served) == "node3 queued")
        }
    }

    @Test(arguments: [(1_024, 202), (1_025, 400)])
    func `a key that is followed may have as many bytes as its refusal says`(
        bytes: Int,
        status: Int
    ) async throws {
        try await served { served, _ in
            let key = String(repeating: #"\""#, count: bytes)
            let body = #"{"owner":"\#(key)","durable":true,"follow":true,"text":"x"}"#
            let answer = try served.post(body)
            #expect(answer.status == status)
        }
    }

    @Test func `only a message that asks for it goes to the next owner`() async throws {
        try await served { served, journal in
            let (staying, following) = (
                try post(follow: false, served), try post(follow: true, served)
            )
            set(node2: .alive, node3: .dead, node4: .alive)
            try eventually("the delivery") { try copy(of: following, served) == "node4 delivered" }
            #expect(try copy(of: staying, served) == "node3 queued")
            #expect(
                try served.ask("GET /self").decoded(SelfBody.self).counters["outbox-moved"] == 1
            )
            #expect(journal.statistics.outboxMessages == 1)
        }
    }

    @Test func `a message outlives a restart and a time without an owner`() async throws {
        var id = ""
        try await served { served, _ in
            id = try post(follow: true, served)
            set(node2: .left, node3: .dead, node4: .dead)
        }
        try await served { served, journal in
            #expect(try copy(of: id, served) == "node3 queued")
            set(node2: .alive, node3: .dead, node4: .dead)
            try eventually("the delivery") { try copy(of: id, served) == "node2 delivered" }
            #expect(journal.statistics.outboxBytes == 0)
        }
    }

    @Test(
        arguments: [#""service":"job""#, #""meta":{"role":"worker"}"#],
        ["/send", "/send/batch"]
    )
    func `a message is accepted while all candidates are away`(choice: String, path: String)
        async throws
    {
        try await served { served, journal in
            func status(_ choice: String, follow: Bool) throws -> Int {
                let line =
                    #"{"owner":"user-42",\#(choice),"durable":true,"follow":\#(follow),"text":"x"}"#
                if path == "/send" { return try served.post(line).status }
                return try served.open("POST \(path)", body: Array(line.utf8)).lastResponse().status
            }
            set(node2: .left, node3: .dead, node4: .dead)
            #expect(try status(choice, follow: false) == 503)
            #expect(try status(#""meta":{"role":"mistyped"}"#, follow: true) == 503)
            #expect(try status(choice, follow: true) == 202)
            set(node2: .alive, node3: .dead, node4: .dead)
            try eventually("the delivery") { journal.statistics.outboxMessages == 0 }
        }
    }

    @Test func `a batch that waits learns of the delivery to the next owner`() async throws {
        try await served { served, journal in
            let line = #"{\#(Self.line),"text":"x"}"# + "\n"
            let batch = try served.open(
                "POST /send/batch?follow=true&wait=delivered&timeout=60s",
                body: Array((line + line + line).utf8)
            )
            try eventually("the commit") { journal.statistics.outboxMessages == 3 }
            set(node2: .alive, node3: .left, node4: .alive)
            #expect(try batch.lastResponse().decoded(BatchResultBody.self).delivered == 3)
        }
    }
}
