// SPDX-License-Identifier: Apache-2.0

import Determinism
import TextForms

@testable import HTTP1

/// A client's connection with a socket that never blocks, and a transcript of its responses.
struct ClientExchange: ~Copyable {
    let connection: ClientConnection
    var now = Instant.origin
    /// What has come, one part per line; adjacent pieces of the body are joined.
    private(set) var transcript: [String] = []
    /// The bytes of the requests.
    private(set) var output: [UInt8] = []
    private(set) var taken = 0

    init(_ request: Head?, limits: ClientLimits = ClientLimits()) {
        connection = ClientConnection(limits: limits, at: .origin)
        if let request { connection.send(request, at: now) }
        settle()
    }

    var outputText: String { String(decoding: output, as: UTF8.self) }

    mutating func send(_ request: Head) {
        connection.send(request, at: now)
        settle()
    }

    mutating func write(_ text: String) {
        connection.write(Array(text.utf8), at: now)
        settle()
    }

    mutating func endRequest(trailers: HeaderFields = HeaderFields()) {
        connection.endRequest(trailers: trailers, at: now)
        settle()
    }

    mutating func receive(_ bytes: some Collection<UInt8>) {
        let bytes = Array(bytes)
        var lines = transcript
        connection.receive(bytes.span, at: now) { head, _ in
            let code = head.status.code
            lines.append(code < 200 && code != 101 ? "interim \(code)" : "head \(code)")
        } content: { content in
            let text = String(decoding: Array(content), as: UTF8.self)
            lines.append(
                (lines.last?.hasPrefix("body ") == true ? lines.removeLast() : "body ") + text
            )
        }
        transcript = lines
        settle()
    }

    mutating func receive(_ text: String) { receive(text.utf8) }

    mutating func receiveEnd() {
        connection.receiveEnd()
        settle()
    }

    mutating func advance(by duration: Duration) {
        now += duration
        connection.advance(to: now)
        settle()
    }

    /// Takes all unsent bytes, and records the end.
    mutating func settle() {
        var written: [UInt8] = []
        taken += connection.write(atMost: .max, at: now) { one, two in
            written += Array(one) + Array(two)
            return one.count + two.count
        }
        output += written
        listen()
    }

    /// Records the end, if it has come.
    mutating func listen() {
        do throws(ClientFailure) {
            guard let trailers = try connection.finish(at: now) else { return }
            transcript.append("end" + trailers.map { " \($0.name)=\($0.value)" }.joined())
        } catch {
            guard case .malformed(let fault) = error else {
                return transcript.append("failed \(error)")
            }
            transcript.append("malformed \(fault.reason)")
        }
    }

    /// The transcript and the state of the connection.
    var record: [String] {
        transcript + [
            connection.isIdle ? "idle" : connection.demand.ending == .both ? "closed" : "more"
        ]
    }
}
