// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
package import HTTPServer
package import Memberlist
import PrometheusText
import Synchronization
import TextForms

/// `GET /nodes/{name}/{path}`: reads the API of another member, over a lane.
///
/// The method `self` answers that path, and `pingd.read` the others.
package final class NodesRoute: Sendable {
    /// Paths of one segment that may be read; `members` and `services` have more below them.
    static let paths = [
        "self", "status", "members", "history", "probes", "samples", "metrics", "owner",
        "coordinates", "rtt", "services", "outbox", "traffic", "certificates",
    ]
    /// Answers that may be under way at once, since each is held in memory as a whole.
    static let readsAtOnce = 32
    /// How long the member may take, beside the time that the client wants to wait for news.
    private static let timeout = Duration.seconds(10)
    private static let longestWait = Duration.seconds(60)

    private let access: NodeAccess
    private let underWay = Atomic(0)

    package init(access: NodeAccess) { self.access = access }

    package func add(to router: inout Router) {
        router.on(.get, "/nodes/{name}/{path}", for: .status, handle: read)
        router.on(.get, "/nodes/{name}/members/{member}", for: .status, handle: read)
        router.on(.get, "/nodes/{name}/services/{service}", for: .status, handle: read)
    }

    private func read(_ request: Request) throws(Problem) -> Handling {
        if let path = request.parameters["path"], !Self.paths.contains(path) {
            let known = Self.paths.joined(separator: ", ")
            throw .invalidRequest(
                field: "path",
                reason: ReleasedWords.unknownRemotePath + " of another node can be read: \(known)."
            )
        }
        let name = request.parameters["name"] ?? ""
        let member = try access.roster.member(named: name)
        guard member.isAddressable else { throw .proxyNotAlive(name) }
        let wait = try request.query.wait() ?? .zero
        let timeout = Self.timeout + min(wait, Self.longestWait)
        let deadline = Deadline(
            timeout + Deadline.nodeTimeout,
            or: .nodeNotReached,
            cancelsWork: true
        )
        return .task(deadline) { [self] () async throws(Problem) in
            defer { underWay.subtract(1, ordering: .relaxed) }
            guard underWay.add(1, ordering: .relaxed).newValue <= Self.readsAtOnce else {
                throw .tooManyReads
            }
            return try await answer(of: name, to: Self.target(of: request), within: timeout)
        }
    }

    /// The path and the query behind the member's name, percent-encoded as they came.
    private static func target(of request: Request) -> String {
        let parts = request.rawPath.split(separator: "/", omittingEmptySubsequences: false)
        let path = "/" + parts.dropFirst(3).joined(separator: "/")
        return path + (request.rawQuery.map { "?" + $0 } ?? "")
    }

    private func answer(
        of member: String,
        to target: String,
        within timeout: Duration
    ) async throws(Problem) -> Response {
        let method: PeerMethod = target.prefix { $0 != "?" } == "/self" ? .report : .read
        let body = method == .report ? [] : Array(target.utf8)
        let reply: [UInt8]
        do {
            reply = try await access.call(method, of: member, body: body, within: timeout)
        } catch {
            switch error {
            case .tooLarge(let limit): throw .answerTooLarge(member, limit: limit)
            default: throw .call(error, member, method: method.rawValue)
            }
        }
        let answer = method == .report ? RemoteAnswer(.ok, .json, reply) : RemoteAnswer(reply)
        guard let answer else { throw .proxyBadAnswer(member) }
        return answer.response
    }
}

/// Answers what other members read of this node with the method `pingd.read`.
///
/// The body of the call is the path and the query of a GET (docs/internals/lane-protocol.md §8).
package struct NodeReads: Sendable {
    /// How much earlier than the caller gives up the answer must be there.
    private static let margin = Duration.milliseconds(500)

    /// The routes of this node, for members instead of clients.
    private let routes: Router

    /// Takes the routes of the API; `admission` says whether the node allows reading at all.
    package init(_ routes: Router, admission: AccessControl) {
        var routes = routes
        routes.admission = { head in
            guard head.group == .status, admission.allows(.read) else {
                return Problem.notPermitted(.read, isTokenAtFault: false).response
            }
            return nil
        }
        self.routes = routes
    }

    package func answer(_ body: [UInt8], _ request: CallRequest) async -> [UInt8] {
        let target = String(decoding: body, as: UTF8.self)
        guard Self.isReadable(target) else {
            return RemoteAnswer(Problem.server(.notFound(path: target)).response).bytes
        }
        let limit = max(.zero, (request.timeout ?? .seconds(10)) - Self.margin)
        return RemoteAnswer(await routes.respond(toGet: target, within: limit)).bytes
    }

    private static func isReadable(_ target: String) -> Bool {
        let path = target.part(before: "?").parts(separatedBy: "/")
        guard path.first == "", path.count > 1 else { return false }
        return path.count == 2
            ? NodesRoute.paths.contains(path[1])
            : path.count == 3 && ["members", "services"].contains(path[1])
    }
}

/// A response on its way from one member to another: a line with status and type, then the body.
///
/// Types have names of their own, so that no member can have this node serve a web page.
package struct RemoteAnswer: Equatable {
    enum Kind: String, CaseIterable {
        case json, problem, metrics

        fileprivate var contentType: String {
            switch self {
            case .json: "application/json"
            case .problem: "application/problem+json"
            case .metrics: ExpositionWriter.contentType
            }
        }
    }

    /// Bytes of the first line.
    private static let lineBytes = 64

    let status: HTTPStatus
    let kind: Kind
    let body: [UInt8]

    init(_ status: HTTPStatus, _ kind: Kind, _ body: [UInt8]) {
        self.status = status
        self.kind = kind
        self.body = body
    }

    init(_ response: Response) {
        let type = response.fields["Content-Type"]
        let kind = Kind.allCases.first { $0.contentType == type } ?? .json
        self.init(response.status, kind, response.body)
    }

    /// Reads what another member has sent; `nil` if that is no such answer.
    package init?(_ bytes: [UInt8]) {
        guard let end = bytes.prefix(Self.lineBytes).firstIndex(of: 0x0A) else { return nil }
        let words = String(decoding: bytes[..<end], as: UTF8.self).split(separator: " ")
        guard words.count == 2, let code = UInt16(words[0]),
            code == 200 || (400...599).contains(code), let kind = Kind(rawValue: String(words[1]))
        else { return nil }
        self.init(HTTPStatus(code), kind, Array(bytes[(end + 1)...]))
    }

    var bytes: [UInt8] { Array("\(status.code) \(kind.rawValue)\n".utf8) + body }

    package var response: Response {
        Response(
            status,
            fields: ["Content-Type": kind.contentType, "Cache-Control": "no-store"],
            body: body
        )
    }
}
