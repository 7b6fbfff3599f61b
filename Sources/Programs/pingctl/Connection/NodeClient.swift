// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import JSONText
import TextForms

/// Asks a node, and tells answers from refusals.
struct NodeClient {
    let pool: TransferPool
    var server: NodeURL
    var token: String?
    /// The time for one request, without the wait that the node is asked for.
    var timeout: Duration
    var trust = TrustSettings()
    /// The member to which the node hands each request on; `nil`: the node answers itself.
    var member: String?

    /// How much longer than its own timeout a node may take.
    static let grace = Duration.seconds(5)

    /// One answer: decoded for tables, and as the server sent it.
    struct DecodedReply<Body: Decodable & Equatable & Sendable> {
        var status: Int
        var body: Body
        var bytes: [UInt8]
    }

    /// Sends a GET, or a POST when there is something to upload, or what `method` says.
    ///
    /// `accepted` are statuses besides 2xx whose body is a `Body` too.
    func ask<Body>(
        _ target: String,
        method: String? = nil,
        uploading upload: Upload? = nil,
        fields: [String] = [],
        for type: Body.Type,
        accepting accepted: Set<Int> = [],
        waiting extra: Duration = .zero
    ) throws(PingctlError) -> DecodedReply<Body> {
        var request = request(target, uploading: upload, waiting: extra)
        request.method = method
        request.fields = fields
        return try answer(to: pool.perform(request), for: type, accepting: accepted)
    }

    /// Asks for bytes of another type than JSON.
    func bytes(
        _ target: String,
        as type: String,
        uploading upload: Upload? = nil,
        waiting extra: Duration = .zero
    ) throws(PingctlError) -> [UInt8] {
        var request = request(target, uploading: upload, waiting: extra)
        request.accepts = type
        let reply = try pool.perform(request)
        guard reply.status == 200, reply.contentType == type else { throw refusal(reply) }
        return reply.body
    }

    /// Sends a request whose answer is 204 without a body.
    func order(_ request: TransferRequest) throws(PingctlError) {
        let reply = try pool.perform(request)
        guard reply.status == 204 else { throw refusal(reply) }
    }

    /// A request to be started in the pool; `extra` is the time that the node is asked to wait.
    func request(
        _ target: String,
        uploading upload: Upload? = nil,
        waiting extra: Duration = .zero
    ) -> TransferRequest {
        let path = member.map { "/nodes/" + PercentEncoding.encode($0) } ?? ""
        return TransferRequest(
            server: server,
            target: path + target,
            token: token,
            upload: upload,
            timeout: timeout + extra,
            connectTimeout: timeout,
            trust: trust
        )
    }

    /// Reads the answer to a request that asked for a `Body`.
    func answer<Body>(
        to reply: HTTPReply,
        for type: Body.Type,
        accepting accepted: Set<Int> = []
    ) throws(PingctlError) -> DecodedReply<Body> {
        if (200..<300).contains(reply.status) || accepted.contains(reply.status) {
            if reply.isJSON, let body = Self.decoded(type, from: reply.body) {
                return DecodedReply(status: reply.status, body: body, bytes: reply.body)
            }
        }
        throw refusal(reply)
    }

    private static func decoded<Body: Decodable>(_ type: Body.Type, from json: [UInt8]) -> Body? {
        if let page = type as? any MessagePage.Type { return page.init(json: json) as? Body }
        return try? JSONDecoder().decode(type, from: Data(json))
    }

    /// The error that an unexpected answer stands for.
    func refusal(_ reply: HTTPReply) -> PingctlError {
        guard reply.status >= 400, reply.isJSON,
            let problem = try? JSONDecoder().decode(ProblemBody.self, from: Data(reply.body))
        else { return .foreignAnswer(status: reply.status, server) }
        guard problem.code == "not-found" else { return .problem(problem) }
        // A node has nothing at the path if it is older than this program.
        guard let member, !problem.lacksRemoteReads else { return .outdated(server) }
        return .outdatedMember(member)
    }
}

extension NodeClient {
    /// How long `firstAnswering` waits for each node.
    private static let shortTimeout = Duration.seconds(2)

    /// Returns the first client whose node answers anything at all; the last one is not tried.
    static func firstAnswering(_ clients: [NodeClient]) -> NodeClient {
        for client in clients.dropLast() {
            var request = client.request("/healthz")
            request.timeout = min(client.timeout, shortTimeout)
            request.connectTimeout = min(client.timeout, shortTimeout)
            if (try? client.pool.perform(request)) != nil { return client }
        }
        return clients[clients.count - 1]
    }

    /// Asks several at once; one result each, in their order.
    static func askEach<Body>(
        _ clients: [NodeClient],
        _ target: String,
        for type: Body.Type,
        accepting accepted: Set<Int> = []
    ) throws(PingctlError) -> [NodeAnswer<Body>] {
        var transfers: [Transfer] = []
        for client in clients { transfers.append(try client.pool.start(client.request(target))) }
        while transfers.contains(where: { $0.outcome == nil }) {
            try clients[0].pool.turn(until: nil)
        }
        return zip(clients, transfers).map { client, transfer in
            let lost = PingctlError.transfer(.connectionLost, client.server)
            do throws(PingctlError) {
                let reply = try (transfer.outcome ?? .failure(lost)).get()
                let answer = try client.answer(to: reply, for: type, accepting: accepted)
                return NodeAnswer(server: client.server, result: .success(answer))
            } catch {
                return NodeAnswer(server: client.server, result: .failure(error))
            }
        }
    }
}

/// What one of several nodes said.
struct NodeAnswer<Body: Decodable & Equatable & Sendable> {
    let server: NodeURL
    let result: Result<NodeClient.DecodedReply<Body>, PingctlError>
}

extension CommandContext {
    /// Shows what several nodes said: a table of all, or a line of JSON for each.
    ///
    /// Standard error says which did not answer.
    ///
    /// - Returns: 0, or 2 when a part of them answered.
    /// - Throws: the first one's error, when none did.
    func showEach<Body>(
        _ answers: [NodeAnswer<Body>],
        table: ([(node: String, body: Body)]) -> String
    ) throws(PingctlError) -> ExitStatus {
        var shown: [(node: String, body: Body)] = []
        var failures: [(server: NodeURL, error: PingctlError)] = []
        for answer in answers {
            switch answer.result {
            case .success(let success):
                shown.append(("\(answer.server)", success.body))
                if format != .table {
                    let json = JSONElements.compact(success.bytes)
                    write(json: NodeLine.json(answer.server, "answer", json))
                }
            case .failure(let error): failures.append((answer.server, error))
            }
        }
        // `Program` complains of the error that is thrown.
        for failure in failures.dropFirst(shown.isEmpty ? 1 : 0) {
            console.complain(failure.error.sentence(at: failure.server))
        }
        if let failure = failures.first, shown.isEmpty { throw failure.error }
        if format == .table { console.write(table(shown)) }
        return failures.isEmpty ? .done : .partly
    }
}

/// What one of several nodes said, in one line of JSON.
enum NodeLine {
    /// `{"node":URL,KEY:VALUE}`; `value` is JSON without an end of line in it.
    static func json(_ node: NodeURL, _ key: StaticString, _ value: [UInt8]) -> [UInt8] {
        JSONWriter.object { json in
            json.member("node", "\(node)")
            json.key(key)
            json.raw(value[...])
        }
    }
}

/// One request to a node.
struct TransferRequest {
    var server: NodeURL
    /// Path and query, percent-encoded.
    var target: String
    /// `nil`: GET, or POST when there is something to upload.
    var method: String?
    /// Sent as `Authorization: Bearer`.
    var token: String?
    var upload: Upload?
    /// Further header fields, each a whole line.
    var fields: [String] = []
    /// The type of the answer, besides problems (RFC 9457); `nil`: any.
    var accepts: String? = "application/json"
    /// For the whole exchange; `nil` for one without an end.
    var timeout: Duration?
    /// For connecting alone.
    var connectTimeout: Duration
    var trust = TrustSettings()
    /// Whether the node may get a POST twice, which spares a connection for each.
    var toleratesRepetition = false

    /// Whether it does no harm that the node gets the request twice (RFC 9110 §9.2.2).
    var isRepeatable: Bool {
        let method = method ?? (upload == nil ? "GET" : "POST")
        return toleratesRepetition || ["GET", "HEAD", "PUT", "DELETE", "OPTIONS"].contains(method)
            || fields.contains { $0.lowercased().hasPrefix("idempotency-key:") }
    }
}

/// A body and the type it is sent with.
struct Upload {
    /// `nil`: libcurl's default, the type of a form, unless `TransferRequest.fields` has another.
    var contentType: String?
    var bytes: [UInt8]

    static func json(_ bytes: [UInt8]) -> Upload {
        Upload(contentType: "application/json", bytes: bytes)
    }

    static func bytes(_ bytes: [UInt8]) -> Upload {
        Upload(contentType: "application/octet-stream", bytes: bytes)
    }

    /// A POST without a body.
    static let nothing = json([])
}

/// One answer of a server.
struct HTTPReply: Equatable {
    var status: Int
    /// Without parameters, in lower case; empty when the server did not say.
    var contentType: String
    var body: [UInt8]
    /// Whether this is the response to an earlier request with the same idempotency key.
    var isReplay: Bool = false

    /// Whether the body calls itself JSON, problems (RFC 9457) included.
    var isJSON: Bool {
        contentType == "application/json" || contentType == "application/problem+json"
    }
}

/// The query of a request: names and values, percent-encoded (RFC 3986 §2.1).
struct QueryText {
    private(set) var text = ""

    /// Leaves out names without a value.
    init(_ items: KeyValuePairs<String, String?> = [:]) {
        for case let (name, value?) in items { append(name, value) }
    }

    mutating func append(_ name: String, _ value: String) {
        text +=
            (text.isEmpty ? "?" : "&") + PercentEncoding.encode(name) + "="
            + PercentEncoding.encode(value)
    }
}

extension UInt8 {
    /// Whether this is an ASCII letter or digit.
    var isLetterOrDigit: Bool {
        switch self {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: false
        }
    }
}
