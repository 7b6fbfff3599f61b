// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import GatewayAPI
import Glibc
import Synchronization
import TestSupport
import Testing

/// Nodes that keep what they take are killed, again and again, while messages go between them.
@Suite(.scoped, .serialized) struct KillTests {
    private static let isLong = TestRun.isLong
    private static let kills = isLong ? 200 : 12
    private static let posters = 4

    /// A pingd with a data directory that can be killed and started anew where it was.
    private final class Keeper {
        private(set) var node: NodeProcess

        init(_ name: String, join other: Keeper? = nil) throws {
            let join = other.map { ["--join", $0.node.address] } ?? []
            node = try NodeProcess(
                name,
                ["--profile", "local", "--data-dir", Temporary.path()] + join
            )
        }

        func kill() throws { node = try node.restarted() }

        /// The texts of its inbox, in order.
        func inbox() throws -> [String] {
            var (texts, after): ([String], UInt64) = ([], 0)
            while true {
                let page = try node.ask("GET /messages?after=\(after)&limit=1000")
                    .decoded(MessagesBody.self)
                texts += page.messages.compactMap(\.text)
                guard !page.messages.isEmpty else { return texts }
                after = page.next - 1
            }
        }
    }

    /// What the posters have been told, by the text of the message.
    private final class Log: Sendable {
        struct State {
            var delivered: Set<String> = []
            /// Taken, and still under way: the id of the message.
            var queued: [String: String] = [:]
            var failed: Set<String> = []
            /// Posted, and the connection broke before the answer.
            var unknown: Set<String> = []
            var isOver = false
        }
        let state = Mutex(State())

        var answers: Int {
            state.withLock { $0.delivered.count + $0.queued.count + $0.failed.count }
        }
    }

    /// Posts durable messages one after the other until it is over.
    private static func post(_ log: Log, as poster: Int, to recipient: String, at node: NodeProcess)
    {
        var number = 0
        while !log.state.withLock({ $0.isOver }) {
            number += 1
            let text = "\(poster)-\(number)"
            let body =
                #"{"to":"\#(recipient)","text":"\#(text)","durable":true,"wait":"delivered","#
                + #""timeout":"2s"}"#
            do {
                let answer = try node.ask("POST /send", body: body)
                log.state.withLock { state in
                    switch answer.status {
                    case 200:
                        let status = try? answer.decoded(SendResultBody.self).results.first?.status
                        if status == "delivered" {
                            state.delivered.insert(text)
                        } else {
                            state.failed.insert("\(text) is \(status ?? "?")")
                        }
                    case 202:
                        let id = try? answer.decoded(SendResultBody.self).id
                        state.queued[text] = id ?? ""
                    // It has just begun and knows nobody yet: nothing was taken.
                    case 404: break
                    default: state.failed.insert(text)
                    }
                }
            } catch {
                _ = log.state.withLock { $0.unknown.insert(text) }
                pause(for: .milliseconds(10))
            }
        }
    }

    /// Posts from several threads while `body` kills, and ends when all of them have.
    private func whilePosting(
        _ log: Log,
        to recipient: String,
        at node: NodeProcess,
        _ body: () throws -> Void
    ) throws {
        let group = DispatchGroup()
        for poster in 1...Self.posters {
            let thread = Thread {
                Self.post(log, as: poster, to: recipient, at: node)
                group.leave()
            }
            group.enter()
            thread.start()
        }
        defer {
            log.state.withLock { $0.isOver = true }
            group.wait()
        }
        try body()
    }

    /// Kills when some more have been answered, at a moment that nobody has chosen.
    private func kill(_ replica: Keeper, _ log: Log, _ chance: inout some RandomNumberGenerator)
        throws
    {
        let enough = log.answers + Int.random(in: 1...40, using: &chance)
        try eventually("further answers") { log.answers >= enough }
        pause(for: .milliseconds(Int.random(in: 0...5, using: &chance)))
        try replica.kill()
    }

    /// Waits until nothing is under way, and compares what was said with what is there.
    private func check(_ log: Log, from sender: Keeper, in receiver: Keeper) throws {
        var state = log.state.withLock { $0 }
        for (text, id) in state.queued {
            var report: SendResultBody?
            try eventually("\(text) to be settled") {
                report = try sender.node.ask("GET /send/\(id)").decoded()
                return report?.pending == 0
            }
            switch report?.results.first?.status {
            case "delivered": state.delivered.insert(text)
            case "failed": state.failed.insert(text)
            default: Issue.record("\(text) is \(report?.results.first?.status ?? "unknown")")
            }
        }
        let texts = try receiver.inbox()
        var counts: [String: Int] = [:]
        for text in texts { counts[text, default: 0] += 1 }
        let twice = counts.filter { $0.value > 1 }.keys
        #expect(twice.isEmpty, "came twice: \(twice.sorted())")
        let lost = state.delivered.filter { counts[$0] == nil }
        #expect(lost.isEmpty, "said to be delivered, and not there: \(lost.sorted())")
        let strange = Set(counts.keys)
            .subtracting(state.delivered).subtracting(state.failed).subtracting(state.unknown)
        #expect(strange.isEmpty, "there, and nobody has posted it: \(strange.sorted())")
        #expect(state.failed.isEmpty, "failed: \(state.failed.sorted())")
        #expect(state.delivered.count > Self.kills)
        // Of each poster in its order.
        for poster in 1...Self.posters {
            let own = texts.compactMap { text in
                text.hasPrefix("\(poster)-") ? Int(text.dropFirst("\(poster)-".count)) : nil
            }
            #expect(own == own.sorted(), "of poster \(poster)")
        }
    }

    @Test func `a receiver that is killed has each delivered message once`() throws {
        let sender = try Keeper("sender")
        let receiver = try Keeper("receiver", join: sender)
        try sender.node.wait(forMembers: 2)
        let log = Log()
        var chance = SplitMix64(seed: 1)
        try whilePosting(log, to: "receiver", at: sender.node) {
            for _ in 0..<Self.kills { try kill(receiver, log, &chance) }
        }
        try check(log, from: sender, in: receiver)
        try sender.node.stop()
        try receiver.node.stop()
    }

    @Test func `a sender that is killed brings what it has taken, each message once`() throws {
        let receiver = try Keeper("receiver")
        let sender = try Keeper("sender", join: receiver)
        try sender.node.wait(forMembers: 2)
        let log = Log()
        var chance = SplitMix64(seed: 1)
        try whilePosting(log, to: "receiver", at: sender.node) {
            for _ in 0..<Self.kills {
                try kill(sender, log, &chance)
                // Before that it knows nobody to whom it could send.
                try sender.node.wait(forMembers: 2)
            }
        }
        try check(log, from: sender, in: receiver)
        try sender.node.stop()
        try receiver.node.stop()
    }
}
