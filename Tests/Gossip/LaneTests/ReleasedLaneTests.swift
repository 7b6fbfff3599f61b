// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Determinism
import Foundation
import Messaging
import TestSupport
import Testing
import Wire

/// Two nodes of a released version talked over a lane; each of today's takes either part.
///
/// `Tests/Released/lanes.json` has every byte of it. Both sides are given what the released node
/// wrote, and must write what it did: so nodes of both versions can share a cluster.
@Suite(.scoped, .serialized) struct ReleasedLaneTests {
    @Test(arguments: [false, true])
    func `a node talks to a released one as that did to its like`(sealed: Bool) throws {
        let talk = try ReleasedTalk(sealed: sealed)
        let (a, b) = (talk.a, talk.b)
        // What waits when the lane is opened, in both directions.
        _ = try a.lane.send(Array("hello".utf8))
        _ = try a.lane.call("add", body: [1, 2], deadline: talk.now + .seconds(2), at: talk.now)
        talk.dial()
        try talk.settle()
        #expect(talk.heard.count == 2)
        try b.lane.reply(to: 1, body: [3])
        _ = try b.lane.send(Array("hi".utf8))
        try talk.settle()

        // Durable messages: the identity of a journal, and a message with its number and length.
        let parcel: [UInt8] =
            [1, 2, 3, 4, 5, 6, 7, 8] + [0, 0, 0, 0, 0, 0, 0, 5] + [0, 0, 0, 4] + Array("kept".utf8)
        _ = try a.lane.call("pingd.deliver", body: parcel, deadline: nil, at: talk.now)
        try talk.settle()
        try b.lane.reply(to: 2, body: [])
        try talk.settle()

        // A body in two pieces, and the answer to it that says no.
        let streamed = try b.lane.call(
            "put",
            body: [1],
            isStreamed: true,
            deadline: nil,
            at: talk.now
        )
        try talk.settle()
        try b.lane.write([2, 3], to: streamed, isLast: false)
        try b.lane.write([4], to: streamed, isLast: true)
        try talk.settle()
        try a.lane.reply(to: 1, .unknownMethod, body: [])
        try talk.settle()

        // The connection breaks in the middle of a message; the next one goes on from there.
        _ = try a.lane.send(Array("before the break".utf8))
        _ = try a.lane.send(Array("after it".utf8))
        talk.breakConnection()
        _ = try b.lane.send(Array("meanwhile".utf8))
        talk.dial()
        try talk.settle()

        // Silence: a ping and its pong, and at the end the farewell of a lane without use.
        for _ in 0..<21 {
            talk.advance(by: .seconds(15))
            try talk.settle()
        }
        #expect(
            talk.heard == [
                "b: hello", "b: add [1, 2]", "a: [3]", "a: hi", "b: pingd.deliver \(parcel)",
                "a: []", "a: put [1]", "a: body [2, 3]", "a: body [4]", "b: []",
                "b: before the break", "b: after it", "a: meanwhile",
            ]
        )
        try talk.end()
    }
}

/// Moves bytes between two nodes, and replaces them by those that were recorded.
private final class ReleasedTalk {
    /// What one side wrote at once.
    struct Said: Codable, Equatable {
        let from: String
        let hex: String
    }

    private static let file = Repository.file("Tests/Released/lanes.json")

    let a = LaneNode("a", to: "b", seed: 1)
    let b = LaneNode("b", to: "a", seed: 2)
    private(set) var now = Instant.origin
    /// Messages, calls and answers, each behind the name of who heard it.
    private(set) var heard: [String] = []
    private let kind: String
    private let keys: [[UInt8]]
    private let released: [Said]
    /// Only a new conversation is recorded: a later release must not replace an earlier one's.
    private let isRecording: Bool
    private var said: [Said] = []
    private var dialler: Endpoint?
    private var listener: Endpoint?

    init(sealed: Bool) throws {
        kind = sealed ? "sealed" : "plain"
        keys = sealed ? [LanePair.key] : []
        released = try Self.conversations()[kind] ?? []
        isRecording =
            released.isEmpty && ProcessInfo.processInfo.environment["PINGD_RECORD_RELEASE"] == "1"
    }

    private static func conversations() throws -> [String: [Said]] {
        try JSONDecoder().decode([String: [Said]].self, from: Data(contentsOf: file))
    }

    /// A new connection; the former one is left where it is.
    func dial() {
        let (framing, cipher) = LanePair.framing(keys: keys)
        dialler = Endpoint(dialling: a, framing: framing, at: now)
        listener = LanePair.listener(b, framing, cipher)
    }

    /// Moves bytes to and fro until nothing moves any more.
    func settle() throws {
        let (dialler, listener) = (try #require(dialler), try #require(listener))
        var isMoving = true
        while isMoving {
            let hasAsked = try move(from: dialler, to: listener)
            let hasAnswered = try move(from: listener, to: dialler)
            isMoving = hasAsked || hasAnswered
        }
    }

    private func move(from sender: Endpoint, to receiver: Endpoint) throws -> Bool {
        let isOpening = sender.written.isEmpty
        sender.write(.max, at: now)
        guard !sender.wire.isEmpty else { return false }
        let own = Said(from: sender === dialler ? "a" : "b", hex: sender.wire.hex)
        sender.wire = []
        said.append(own)
        guard !isRecording else {
            hear(receiver.receive(Hex(own.hex).bytes, at: now), at: receiver)
            return true
        }
        let place = "\(kind), \(said.count)"
        try #require(said.count <= released.count, "\(place): the released nodes were silent")
        let then = released[said.count - 1]
        // An opening is sealed with a nonce that is another each time.
        let isSame = isOpening && !keys.isEmpty ? own.hex.count == then.hex.count : own == then
        #expect(isSame, "\(place): \(own) instead of \(then)")
        hear(receiver.receive(Hex(then.hex).bytes, at: now), at: receiver)
        return true
    }

    private func hear(_ events: [LaneEvent], at endpoint: Endpoint) {
        let name = endpoint === dialler ? "a" : "b"
        for event in events {
            switch event {
            case .messages(let run):
                endpoint.node.lane.accept(through: run.last)
                heard += event.messages.map {
                    "\(name): \(String(decoding: $0.payload, as: UTF8.self))"
                }
            case .call(let call): heard.append("\(name): \(call.method) \(call.body)")
            case .reply(let reply): heard.append("\(name): \(reply.body)")
            case .body(_, let bytes, isLast: _): heard.append("\(name): body \(bytes)")
            default: break
            }
        }
    }

    /// What was written and has not arrived is lost, but for its first bytes.
    func breakConnection() {
        guard let dialler, let listener else { return }
        dialler.write(.max, at: now)
        hear(listener.receive([UInt8](dialler.wire.prefix(7)), at: now), at: listener)
        hear(dialler.receiveEnd(isBroken: true, at: now), at: dialler)
        hear(listener.receiveEnd(isBroken: true, at: now), at: listener)
    }

    func advance(by duration: Duration) {
        now += duration
        for node in [a, b] { _ = node.lane.advance(to: now) }
        for endpoint in [dialler, listener] { _ = endpoint?.advance(to: now) }
    }

    /// Nothing of the released conversation is left out.
    func end() throws {
        if isRecording {
            var all = try Self.conversations()
            all[kind] = said
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
            try encoder.encode(all).write(to: Self.file)
        }
        #expect(try Self.conversations()[kind]?.count == said.count)
    }
}
