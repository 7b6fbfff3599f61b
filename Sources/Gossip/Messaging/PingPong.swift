// SPDX-License-Identifier: Apache-2.0

package import Determinism
import JSONText
import TextForms

/// The ping/pong game of one node: a state machine without a clock.
///
/// A node that receives `ping` with the value n sends `pong` with n + 1 to all other members. A
/// node with an interval sends a ping to them every interval. Its value is 0 at first, and after a
/// received message that message's value plus 1. Values wrap after 2^64 − 1, as in Go.
///
/// pingd plays it unless `--no-pong` is set.
package struct PingPong: Equatable, Sendable {
    private let settings: ConversationSettings
    /// The value of the next ping.
    private var nextValue: UInt64 = 0
    /// When to call `advance(to:)` next; `nil` for never.
    package private(set) var nextDeadline: Instant?

    /// Starts the game; the first ping is due after one interval.
    package init(settings: ConversationSettings, at instant: Instant) {
        self.settings = settings
        start(at: instant)
    }

    /// Restarts the interval.
    package mutating func start(at instant: Instant) {
        nextDeadline = settings.interval.map { instant + $0 }
    }

    /// Handles a message that has reached this node.
    package mutating func receive(
        _ payload: [UInt8],
        at instant: Instant
    ) -> [ConversationOutput] {
        guard let message = PingPongMessage(payload: payload) else {
            return [.inbox(payload: payload)]
        }
        guard let answer = answer(to: message) else { return [.received(message)] }
        return [.received(message), answer]
    }

    /// Handles a received message that is decoded already; returns what to send, if anything.
    package mutating func answer(to message: PingPongMessage) -> ConversationOutput? {
        nextValue = message.value &+ 1
        guard settings.answers, message.key == "ping" else { return nil }
        return Self.send("pong", nextValue)
    }

    /// Sends a ping if one is due.
    ///
    /// After a delay of several intervals, one ping is sent, and the rhythm stays, as with a ticker
    /// in Go.
    package mutating func advance(to instant: Instant) -> [ConversationOutput] {
        guard let interval = settings.interval, let due = nextDeadline, due <= instant else {
            return []
        }
        let missed = (instant - due).nanoseconds / max(1, interval.nanoseconds)
        nextDeadline = due + interval * missed + interval
        if let next = nextDeadline, next <= instant { nextDeadline = instant + interval }
        return [Self.send("ping", nextValue)]
    }

    private static func send(_ key: String, _ value: UInt64) -> ConversationOutput {
        let message = PingPongMessage(key: key, value: value)
        return .sendToAllOthers(payload: message.encoded(), message: message)
    }
}

/// An output of the ping/pong game, for its driver.
package enum ConversationOutput: Equatable, Sendable {
    /// Send the payload to every other member, and print `send to NAME msg: …` for each.
    case sendToAllOthers(payload: [UInt8], message: PingPongMessage)
    /// Print `received msg: …`.
    case received(PingPongMessage)
    /// The payload does not belong to the game.
    case inbox(payload: [UInt8])
}

/// The settings of the ping/pong game.
package struct ConversationSettings: Equatable, Sendable {
    package static let shortestInterval: Duration = .milliseconds(1)

    /// How often the node sends a ping to all other members; `nil` for never.
    package var interval: Duration?
    /// Whether the node answers a ping with a pong to all other members.
    package var answers: Bool

    /// Lengthens `interval` to `shortestInterval` if it is shorter.
    package init(interval: Duration?, answers: Bool) {
        self.interval = interval.map { max($0, Self.shortestInterval) }
        self.answers = answers
    }
}

/// A message of the ping/pong game: `{"key":"ping","value":0}`.
package struct PingPongMessage: Equatable, Sendable {
    /// A longer payload does not belong to the game.
    package static let maximumPayloadBytes = 65_536
    /// Arrays and objects within each other; a deeper payload does not belong to the game.
    package static let maximumDepth = 32
    /// More than the bytes of a payload, or of a line of the transcript, without the key.
    private static let bytesBesideKey: Int = 32 + ShortText.digitLimit

    package var key: String
    package var value: UInt64

    package init(key: String, value: UInt64) {
        self.key = key
        self.value = value
    }

    /// Decodes a payload as Go's encoding/json would, into a struct with the fields Key and Value.
    ///
    /// The case of the names does not matter. Other names are ignored, and the last of a repeated
    /// name counts. `null` changes nothing, and a missing field is empty or zero. Returns `nil`
    /// unless the payload is a JSON object with at least one of the two names.
    package init?(payload: [UInt8]) {
        guard Self.mayBe(payload), let message = try? Self.read(payload) else { return nil }
        self = message
    }

    /// Whether the payload is small enough, and begins like an object; that needs no parsing.
    package static func mayBe(_ payload: [UInt8]) -> Bool {
        payload.count <= maximumPayloadBytes && payload.first { $0 > 0x20 } == UInt8(ascii: "{")
    }

    private static func read(_ payload: [UInt8]) throws(JSONError) -> Self? {
        var reader = JSONReader(payload, dialect: .lenient, maximumDepth: maximumDepth)
        guard try reader.kind() == .object else { return nil }
        var message = PingPongMessage(key: "", value: 0)
        var isMessage = false
        try reader.enterObject()
        while let name = try reader.nextCheckedKey() {
            let kind: JSONKind = try reader.kind()
            switch name.lowercased {
            // encoding/json also folds the Kelvin sign to `k`.
            case "key", "\u{212A}ey":
                guard kind == .string || kind == .null else { return nil }
                if kind == .null { try reader.null() } else { message.key = try reader.string() }
            case "value" where kind == .null: try reader.null()
            case "value":
                guard let number = reader.plainUnsigned() else { return nil }
                message.value = number
            default:
                try reader.skip()
                continue
            }
            isMessage = true
        }
        try reader.finish()
        return isMessage ? message : nil
    }

    /// Encodes the message in the same bytes as Go's encoding/json (1.22 and newer).
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        JSONEscaping.asGo.withContent(of: key) { key in
            ShortText.append(to: &bytes, capacity: key.count + Self.bytesBesideKey) { text in
                text.put("{\"key\":\"")
                text.put(bytes: key)
                text.put("\",\"value\":")
                text.put(digitsOf: value)
                text.put("}")
            }
        }
        return bytes
    }
}

extension PingPongMessage: CustomStringConvertible {
    /// The form in the transcript: `key=ping value=0`.
    ///
    /// Control characters are escaped, so that a peer cannot control a terminal.
    package var description: String { "key=\(PrintableText.escaping(key)) value=\(value)" }

    /// Appends the transcript's line for this message, which has been received.
    package func appendReceivedLine(to lines: inout [UInt8]) {
        var shown: String = PrintableText.escaping(key)
        shown.withUTF8 { key in
            ShortText.append(to: &lines, capacity: key.count + Self.bytesBesideKey) { line in
                line.put("received msg: key=")
                line.put(bytes: key)
                line.put(" value=")
                line.put(digitsOf: value)
                line.put("\n")
            }
        }
    }
}
