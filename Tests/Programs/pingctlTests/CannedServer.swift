// SPDX-License-Identifier: Apache-2.0

import TestSupport

/// Answers requests on a loopback or unix socket with bytes that a test made up.
struct CannedServer {
    enum Answer {
        case bytes([UInt8])
        /// Stays open for the next request.
        case kept([UInt8])
        /// Sends these bytes, and keeps the connection open until the client closes it.
        case held([UInt8])
        /// Sends nothing, and keeps the connection open until the client closes it.
        case silence

        /// A well-formed answer.
        static func json(
            _ body: String,
            status: String = "200 OK",
            type: String = "application/json"
        ) -> Answer {
            let head = """
                HTTP/1.1 \(status)\r\nContent-Type: \(type)\r\n\
                Content-Length: \(body.utf8.count)\r\nConnection: close\r\n\r\n
                """
            return .bytes(Array((head + body).utf8))
        }

        /// The same, on a connection that stays.
        static func keptJSON(_ body: String) -> Answer {
            let head = """
                HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\
                Content-Length: \(body.utf8.count)\r\n\r\n
                """
            return .kept(Array((head + body).utf8))
        }

        /// The head of a stream and its first chunks, each a piece of text; no last chunk.
        static func stream(
            _ pieces: [String],
            type: String = "text/event-stream"
        ) -> [UInt8] {
            let head = """
                HTTP/1.1 200 OK\r\nContent-Type: \(type)\r\n\
                Transfer-Encoding: chunked\r\n\r\n
                """
            let chunks = pieces.map { piece in
                String(piece.utf8.count, radix: 16) + "\r\n" + piece + "\r\n"
            }
            return Array((head + chunks.joined()).utf8)
        }

        static func problem(
            _ status: Int,
            _ code: String,
            detail: String,
            retryable: Bool = false,
            more: String = ""
        ) -> Answer {
            .json(
                """
                {"type":"about:blank","title":"T","status":\(status),"detail":"\(detail)",\
                "code":"\(code)","retryable":\(retryable)\(more)}
                """,
                status: "\(status) T",
                type: "application/problem+json"
            )
        }
    }

    private let server: ScriptedServer
    private let received = Watched<[String]>([])
    private let sent = Watched(0)

    /// The value for `--url`.
    var url: String { server.url }

    /// Whole requests, heads and bodies, in the order of their arrival.
    var requests: [String] { received.value }

    /// How many answers were sent in full before their connection was closed.
    var answers: Int { sent.value }

    /// How many connections were made.
    var connections: Int { server.connections }

    /// `answer` is told how many requests came before, and the request.
    init(unixPath: String? = nil, answer: @escaping @Sendable (Int, String) -> Answer) throws {
        server = try ScriptedServer(unixPath: unixPath) { [received, sent] client, _ in
            while true {
                let request = try client.request()
                let before = received.update { all in
                    all.append(request)
                    return all.count - 1
                }
                switch answer(before, request) {
                case .kept(let bytes): try client.send(bytes)
                case .bytes(let bytes):
                    try client.send(bytes)
                    return sent.update { $0 += 1 }
                case .held(let bytes):
                    try client.send(bytes)
                    return try client.skipUntilClose()
                case .silence: return try client.skipUntilClose()
                }
            }
        }
    }

    init(unixPath: String? = nil, answer: @escaping @Sendable (Int) -> Answer) throws {
        try self.init(unixPath: unixPath) { count, _ in answer(count) }
    }

    init(_ answer: Answer) throws { try self.init { _, _ in answer } }
}

/// Bodies as a gateway sends them.
enum Samples {
    static func member(
        _ name: String,
        state: String = "alive",
        isSelf: Bool = false,
        meta: String = ""
    ) -> String {
        let meta = meta.isEmpty ? "" : "\"meta\":\(meta),"
        return """
            {"name":"\(name)","address":"127.0.0.1:7947","state":"\(state)","self":\(isSelf),\
            "incarnation":1,\(meta)"metaBase64":"",\
            "protocol":{"min":1,"max":5,"current":2},"delegate":{"min":0,"max":0,"current":0},\
            "since":"2026-11-22T10:00:00.000Z"}
            """
    }

    static func node(_ name: String) -> String {
        """
        {"name":"\(name)","version":"0.1.0","address":"10.0.0.1:7946","bind":"0.0.0.0:7946",\
        "http":"127.0.0.1:8946","uptimeSeconds":93784.5,"incarnation":3,"healthScore":0,\
        "protocol":{"min":1,"max":5,"current":2},"delegate":{"min":0,"max":0,"current":0},\
        "ready":true,"joined":false,"leaving":false,\
        "counters":{"b":2,"a":18446744073709551615},"queues":{"q":0}}
        """
    }

    static func members(_ members: [String], version: UInt64 = 17) -> String {
        """
        {"self":"node1", "version":\(version), "complete":true,
         "counts":{"alive":2,"suspect":0,"dead":0,"left":0},
         "members":[\(members.joined(separator: ",\n  "))]}
        """
    }

    static let twoMembers = members([
        member("node1", isSelf: true, meta: #"{"zone":"1a"}"#),
        member("node2", state: "suspect"),
    ])

    static func delivery(_ results: [(to: String, error: String?)]) -> String {
        let list = results.map { result in
            let tail = result.error.map { #","error":"\#($0)","code":"timed-out""# } ?? ""
            let status = result.error == nil ? "sent" : "failed"
            return #"{"to":"\#(result.to)","status":"\#(status)","via":"stream","bytes":24,"#
                + #""ms":0.41\#(tail)}"#
        }
        let failed = results.count { $0.error != nil }
        return """
            {"id":"01J","sent":\(results.count - failed),"failed":\(failed),\
            "results":[\(list.joined(separator: ","))]}
            """
    }
}

extension NodeProcess {
    /// Runs pingctl with its URL.
    func ask(_ arguments: [String], input: String = "") throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(arguments + ["--url", url], input: input)
    }
}
