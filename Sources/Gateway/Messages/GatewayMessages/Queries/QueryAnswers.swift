// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Synchronization

/// Passes the answers to one query on to the client that has asked.
protocol QueryAnswers: Sendable {
    /// The query is on its way; from now on it cannot be refused.
    func begin()
    func add(_ answer: QueryAnswerBody)
    /// Everybody has answered, or the time is over.
    func end(silent: [String])
}

/// Responds with all answers together, at the end.
final class WholeAnswers: QueryAnswers {
    private struct State: Sendable {
        /// Each as JSON, in the order in which they came.
        var answers: [[UInt8]] = []
        var failures: [[UInt8]] = []
    }

    private let name: String
    private let responder: Responder
    private let state = Mutex(State())

    init(to name: String, _ responder: Responder) {
        self.name = name
        self.responder = responder
    }

    func begin() {}

    func add(_ answer: QueryAnswerBody) {
        let json = answer.json
        state.withLock { state in
            if answer.error == nil {
                state.answers.append(json)
            } else {
                state.failures.append(json)
            }
        }
    }

    func end(silent: [String]) {
        let state = state.withLock { $0 }
        var json = JSONWriter(capacity: 256 + state.answers.reduce(0) { $0 + $1.count + 1 })
        json.openObject()
        json.member("name", name)
        json.key("answers")
        json.array(of: state.answers)
        json.key("failed")
        json.array(of: state.failures)
        json.member("silent", silent)
        json.closeObject()
        let response = Response(json: json)
        responder.complete { response }
    }
}

/// Responds with a line of JSON for each answer as soon as it comes, and a last line that names who
/// was silent.
final class StreamedAnswers: QueryAnswers {
    static let contentType = "application/x-ndjson"

    private struct State: Sendable {
        /// Lines for the client; the first `taken` bytes are on their way.
        var lines: [UInt8] = []
        var taken = 0
        var isOver = false
        var whenUnread: (@Sendable () -> Void)?
    }

    /// Tells when the server has dropped the stream.
    private final class Reader: Sendable {
        let answers: StreamedAnswers

        init(_ answers: StreamedAnswers) { self.answers = answers }

        deinit { answers.state.withLock { $0.whenUnread }?() }
    }

    private let responder: Responder
    /// Woken for each line.
    private let topic: Topic
    private let state = Mutex(State())

    init(_ responder: Responder, on topic: Topic) {
        self.responder = responder
        self.topic = topic
    }

    /// Has `action` run when the client has left, or has got everything.
    func whenUnread(_ action: @escaping @Sendable () -> Void) {
        state.withLock { $0.whenUnread = action }
    }

    func begin() {
        let head = Response(
            fields: [
                "Content-Type": Self.contentType + "; charset=utf-8", "Cache-Control": "no-store",
                // Some reverse proxies collect a response before they forward it.
                "X-Accel-Buffering": "no",
            ]
        )
        let reader = Reader(self)
        responder.begin(
            head,
            ResponseStream(on: topic, from: 0, hasEnd: true) { _, content, occasion in
                guard case .room(let bytes) = occasion else { return .wait }
                return reader.answers.take(bytes, into: &content)
            }
        )
    }

    func add(_ answer: QueryAnswerBody) { add(answer.json, isLast: false) }

    func end(silent: [String]) { add(QueryEndBody(silent: silent).json, isLast: true) }

    private func add(_ line: [UInt8], isLast: Bool) {
        state.withLock { state in
            JSONLines.append(line: line, to: &state.lines)
            state.lines.append(0x0A)
            state.isOver = isLast
        }
        topic.wake()
    }

    private func take(_ room: Int, into content: inout [UInt8]) -> ResponseStream.Step {
        state.withLock { state in
            let end = min(state.lines.count, state.taken + room)
            content += state.lines[state.taken..<end]
            state.taken = end
            guard end == state.lines.count else { return .more }
            state.lines = []
            state.taken = 0
            return state.isOver ? .end : .wait
        }
    }
}

extension APIBody {
    fileprivate var json: [UInt8] {
        var json = JSONWriter()
        json.write(self)
        return json.bytes
    }
}

extension JSONWriter {
    /// Writes an array of values that are JSON already.
    fileprivate mutating func array(of values: [[UInt8]]) {
        openArray()
        for value in values { raw(value[...]) }
        closeArray()
    }
}
