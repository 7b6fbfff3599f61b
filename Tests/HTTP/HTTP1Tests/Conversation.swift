// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import TextForms

/// A connection whose driver responds to each request at once, with a record of all steps.
struct Conversation: ~Copyable {
    var connection: ServerConnection
    var buffers = ConnectionBuffers()
    var now = Instant.origin
    /// The steps of the connection, in the notation of the vectors.
    var events: [String] = []
    /// The first head.
    var firstHead: Head?
    /// The bytes of the responses.
    var output: [UInt8] = []
    /// Whether the client reads the responses.
    var peerReads = true
    var answerFields: HeaderFields = [:]

    static let date = HTTPDate(secondsSince1970: 784_111_777)

    init(limits: HTTPLimits = HTTPLimits()) {
        connection = ServerConnection(limits: SharedLimits(limits), at: .origin)
    }

    mutating func receive(_ text: String) { receive(Array(text.utf8)) }

    mutating func receive(_ bytes: some Collection<UInt8>) {
        let bytes = Array(bytes)
        let effect = connection.receive(bytes.span, at: now)
        drive(effect)
    }

    /// Receives bytes that begin with a known head.
    mutating func receive(_ bytes: [UInt8], beginningWith head: Head) {
        let effect = connection.receive(bytes.span, beginningWith: head, lending: &buffers, at: now)
        drive(effect)
    }

    mutating func receiveEnd() { drive(connection.receiveEnd(at: now)) }

    mutating func advance(by duration: Duration) {
        now += duration
        drive(connection.advance(to: now))
    }

    /// Takes all unsent bytes, as if the client began to read.
    mutating func read() {
        peerReads = true
        drive(.wait)
    }

    mutating func drive(_ first: ServerEffect) {
        var effect = first
        while true {
            while let next = step(effect) { effect = next }
            guard peerReads, connection.unsentCount > 0 else { return }
            output += connection.unsent
            effect = connection.sent(connection.unsentCount, at: now)
        }
    }

    /// Carries out the next step of the connection, if it has one.
    private mutating func step(_ effect: ServerEffect) -> ServerEffect? {
        switch effect {
        case .wait:
            return nil
        case .decide(let head):
            firstHead = firstHead ?? head
            events.append("decide \(head.method) \(head.path)")
            return connection.proceed(at: now)
        case .answer(let head, let body):
            firstHead = firstHead ?? head
            record(head, body)
            let text = "\(head.method) \(head.path)"
            let answer = ServerResponse(
                .ok,
                fields: answerFields,
                body: Array(text.utf8),
                date: Self.date
            )
            return connection.respond(answer, at: now)
        case .refuse(let fault):
            events.append("refuse \(fault.reason)")
            let answer = ServerResponse(
                fault.status,
                body: Array(fault.reason.utf8),
                date: Self.date
            )
            return connection.respond(answer, at: now)
        }
    }

    private mutating func record(_ head: Head, _ body: [UInt8]) {
        let query = head.query.map { "?\($0)" } ?? ""
        events.append("answer \(head.method) \(head.path)\(query)")
        for (name, value) in head.fields where (name, value) != ("Host", "a") {
            events.append("  \(name):" + (value.isEmpty ? "" : " " + Self.escaped(value)))
        }
        guard !body.isEmpty else { return }
        events.append("  = " + Self.escaped(String(decoding: body, as: UTF8.self)))
    }

    private static func escaped(_ text: String) -> String {
        text.utf8.map { byte in
            switch byte {
            case 0x0D: "\\r"
            case 0x0A: "\\n"
            case 0x09: "\\t"
            case 0x20..<0x7F: String(UnicodeScalar(byte))
            default: "\\x" + String(byte, radix: 16, uppercase: true)
            }
        }.joined()
    }

    /// The statuses of the responses, in order.
    var statuses: [String] {
        String(decoding: output, as: UTF8.self).split(separator: "HTTP/1.1 ")
            .filter { $0.prefix(3).allSatisfy(\.isNumber) }.map { String($0.prefix(3)) }
    }

    var state: String {
        if connection.demand.ending != .none { return "close" }
        return connection.isIdle ? "open" : "more"
    }

    /// The whole record, in the notation of a vector's events block.
    var transcript: [String] { events + [(statuses + [state]).joined(separator: " ")] }
}

extension ServerConnection {
    /// The unsent bytes.
    var unsent: [UInt8] {
        var bytes: [UInt8] = []
        withUnsent { bytes += Array($0) + Array($1) }
        return bytes
    }
}

extension ServerConnection {
    mutating func send(_ content: ArraySlice<UInt8>, at now: Instant) {
        send(content.span, at: now)
    }
}
