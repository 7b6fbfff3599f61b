// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import MessageBuffers
import Messaging
import Reactor
import TextForms

/// `GET /rpc/next` and `POST /rpc/{id}/reply`: an application leases calls and answers them.
///
/// `GET /queries/next` and `POST /queries/{id}/answer` do the same for queries.
struct WorkerRoute: Sendable {
    /// What an application takes.
    enum Work: Sendable {
        case calls
        case queries

        /// The word for one of them.
        var name: String { self == .calls ? "call" : "query" }
        /// The parameter that names what the application answers.
        var parameter: String { self == .calls ? "methods" : "names" }
    }

    private static let leases = Duration.seconds(1) ... .seconds(300)

    let work: Work
    let broker: CallBroker

    /// Adds the routes; call it before `CallRoute.add`, whose pattern matches the reply too.
    func add(to router: inout Router) {
        switch work {
        case .calls:
            router.on(.get, "/rpc/next", for: .send, handle: next)
            router.on(.post, "/rpc/{id}/reply", for: .send, respond: reply)
        case .queries:
            router.on(.get, "/queries/next", for: .send, handle: next)
            router.on(.post, "/queries/{id}/answer", for: .send, respond: reply)
        }
    }

    private func next(_ request: Request) throws(Problem) -> Handling {
        let query = request.query
        let known = [work.parameter, "wait", "lease"]
        for name in query.names where !known.contains(name) {
            throw .unknownParameter(name, known: known)
        }
        let names = try names(query)
        let wait = try query.wait()
        let lease = try Self.lease(query)
        // A response to HEAD has no body, so a call leased for it would be lost for a while.
        guard request.method != .head else { return .now(Response(.noContent)) }
        guard broker.expect(names, for: wait ?? .zero) else { throw .tooManyMethods }
        if let response = take(names, for: lease) { return .now(response) }
        guard let wait, wait > .zero else { return .now(Response(.noContent)) }
        return .parked(on: broker.topics.topic(ofWorkersOf: names), deadline: wait) { last in
            take(names, for: lease) ?? (last ? Response(.noContent) : nil)
        }
    }

    /// Leases a call, if one waits; a client that leaves before it has the call loses it at once.
    private func take(_ names: Set<String>?, for lease: Duration) -> Response? {
        guard let (id, call) = broker.lease(names, for: lease) else { return nil }
        var response = response(id, call)
        response.whenLost = { [broker] in broker.takeBack(id) }
        return response
    }

    private func names(_ query: Query) throws(Problem) -> Set<String>? {
        let field = work.parameter
        guard let text = try query.single(field) else { return nil }
        let names = text.parts(separatedBy: ",")
        guard names.allSatisfy({ (1...255).contains($0.utf8.count) }) else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) must be names of 1 to 255 bytes, separated by commas."
            )
        }
        return Set(names)
    }

    private static func lease(_ query: Query) throws(Problem) -> Duration {
        guard let text = try query.single("lease") else { return .seconds(30) }
        return try .read(text, field: "lease", in: leases, example: "30s")
    }

    private func response(_ id: String, _ call: QueuedCall) -> Response {
        let now = MonotonicClock.now
        let wall = UnixTime.now.milliseconds
        func time(_ instant: Instant) -> String {
            let milliseconds = Int64(clamping: Int((instant - now) / .milliseconds(1)))
            return Timestamp.rfc3339(unixMilliseconds: wall + milliseconds)
        }
        var json = JSONWriter(capacity: 256 + 3 * call.body.count)
        json.openObject()
        json.member("id", id)
        switch work {
        case .calls: json.member("method", call.method)
        case .queries: json.member("name", call.method)
        }
        json.member("from", call.caller)
        json.key("deadline")
        if let deadline = call.deadline { json.string(time(deadline)) } else { json.null() }
        json.key("attempt")
        json.integer(call.attempt)
        if let end = call.leasedUntil { json.member("leaseUntil", time(end)) }
        if work == .queries { json.member("limit", call.replyLimit ?? broker.bodyLimit) }
        json.key("bytes")
        json.integer(call.body.count)
        if let text = String(validating: call.body, as: UTF8.self) { json.member("text", text) }
        json.member("base64", Base64.encode(call.body))
        json.closeObject()
        json.endLine()
        var response = Response(body: json.bytes)
        response.fields.append("Content-Type", "application/json")
        response.fields.append("Cache-Control", "no-store")
        return response
    }

    private func reply(_ request: Request) throws(Problem) -> Response {
        let query = request.query
        try query.allow("status")
        let status: LaneStatus
        switch try query.single("status") {
        case nil, "ok": status = .ok
        case "failed": status = .failed
        default:
            throw .invalidRequest(field: "status", reason: "status must be ok or failed.")
        }
        guard request.body.count <= broker.bodyLimit else {
            throw .callTooLarge(limit: broker.bodyLimit)
        }
        if let refusal = broker.reply(request.parameters["id"] ?? "", status, request.body) {
            throw .reply(refusal, to: work.name)
        }
        return Response(.noContent)
    }
}
