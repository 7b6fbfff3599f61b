// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Memberlist
import Messaging
import Synchronization
import TextForms

/// `/proxy/{member}/{path}`: relays any request to the application beside a member.
struct ProxyRoute: Sendable {
    /// Which requests of a server are relayed.
    enum Scope: Equatable, Sendable {
        case all
        /// Those for this host.
        case host(String)
        /// None, because clients reach the applications at this address.
        case elsewhere(String)
    }

    let scope: Scope
    let access: NodeAccess
    let heads: ProxyHead
    /// Whether `Authorization` is a token for this gateway, which the application must not see.
    let takesTokens: @Sendable () -> Bool
    /// How long nothing may happen before the response begins.
    let timeout: Duration
    let counts: ProxyCounts
    let upgrades: UpgradeLimit

    func add(to router: inout Router) {
        for pattern in ["/proxy/{member}", "/proxy/{member}/{path...}"] {
            router.onStreamed(pattern, for: .send) { request, client in
                do throws(Problem) {
                    return try begin(request, client)
                } catch {
                    counts.requests.increment()
                    counts.failed.increment()
                    return .now(error.response)
                }
            }
        }
    }

    private func begin(
        _ request: Request,
        _ client: StreamedExchange
    ) throws(Problem) -> StreamedReply {
        try checkScope(request)
        let name = request.parameters["member"] ?? ""
        guard try access.roster.member(named: name).isAddressable else {
            throw .proxyNotAlive(name)
        }
        if let folder = Self.folder(wantedBy: request) { return .now(folder) }
        let isLocal = name.utf8.elementsEqual(access.roster.localName.utf8)
        // This node is one intermediary, and another member the next.
        let hops = ForwardLimit(request, hops: isLocal ? 1 : 2)
        if hops == .reached { return .now(ForwardLimit.response(to: request.method)) }
        let target = ApplicationTarget(request)
        var head = try heads.request(request, at: target, hidesToken: takesTokens())
        if case .left(let count) = hops { head.fields.set("Max-Forwards", "\(count)") }
        guard let bytes = RelayWriter.request(head, isWhole: head.length == .none) else {
            throw .proxyHeadTooLarge
        }
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
        let place = head.isUpgrade ? upgrades.admit(to: name) : nil
        guard !head.isUpgrade || place != nil else { throw .proxyBusy(name) }
        counts.requests.increment()
        let ingress = ProxyIngress(
            of: head,
            to: name,
            at: target,
            heads: heads,
            client: client,
            counts: counts,
            upgrade: place
        )
        ingress.start(bytes, by: access.node.call)
        return .open(timeout: timeout) { ingress.receive($0) }
    }

    private func checkScope(_ request: Request) throws(Problem) {
        switch scope {
        case .all: return
        case .host(let name):
            let host = HostPort(authority: request.fields["Host"] ?? "").host
            guard HostName.canonical(host) == name else { throw .proxyElsewhere(name) }
        case .elsewhere(let address): throw .proxyElsewhere(address)
        }
    }

    /// Leads a browser from `/proxy/NAME` to `/proxy/NAME/`: otherwise it would look for what the
    /// page refers to in `/proxy/`.
    private static func folder(wantedBy request: Request) -> Response? {
        guard request.parameters["path"] == nil, request.method == .get,
            DashboardPage.acceptsHTML(request.fields)
        else { return nil }
        let name = request.rawPath.split(separator: "/").last ?? ""
        let query = request.rawQuery.map { "?" + $0 } ?? ""
        // A relative reference holds behind a proxy that shows this node under another path, too.
        return Response(.temporaryRedirect, fields: ["Location": "./\(name)/\(query)"])
    }
}

/// What `Max-Forwards` of an OPTIONS or TRACE request says (RFC 9110 §7.6.2).
enum ForwardLimit: Equatable {
    /// There is no limit for this request.
    case none
    /// The application gets this limit.
    case left(UInt32)
    /// The application must not get the request.
    case reached

    /// - `hops`: the number of intermediaries up to the application.
    init(_ request: Request, hops: UInt32) {
        guard let text = request.fields["Max-Forwards"], !text.isEmpty,
            [.options, .other("TRACE")].contains(request.method),
            text.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else {
            self = .none
            return
        }
        // A larger number than this type has becomes the largest.
        let limit = UInt32(text) ?? .max
        self = limit < hops ? .reached : .left(limit - hops)
    }

    /// Responds in place of the application.
    static func response(to method: HTTPMethod) -> Response {
        let allowed: [HTTPMethod] = [.get, .head, .post, .put, .patch, .delete, .options]
        var response = Response(.noContent)
        if method != .options {
            response = Problem.server(.methodNotAllowed(method, allow: allowed)).response
        }
        response.fields.set("Allow", allowed.map(\.name).joined(separator: ", "))
        return response
    }
}

/// Limits the connections that have gone over to another protocol, for each member.
///
/// They may stay open for hours, and each takes one of the bodies that a lane carries at once.
final class UpgradeLimit: Sendable {
    /// Upgraded connections to one member; those of both directions leave room for other bodies.
    static let connections = 200

    private let counts = Mutex<[String: Int]>([:])

    /// Returns the place of one more connection, which is free when the place is released; `nil` if
    /// all are taken.
    func admit(to member: String) -> UpgradePlace? {
        let isAdmitted = counts.withLock { counts in
            guard counts[member, default: 0] < Self.connections else { return false }
            counts[member, default: 0] += 1
            return true
        }
        return isAdmitted ? UpgradePlace(member, self) : nil
    }

    fileprivate func release(_ member: String) {
        counts.withLock { counts in
            guard let count = counts[member] else { return }
            counts[member] = count > 1 ? count - 1 : nil
        }
    }
}

/// The place of one upgraded connection among those that a member may have.
final class UpgradePlace: Sendable {
    private let member: String
    private let limit: UpgradeLimit

    fileprivate init(_ member: String, _ limit: UpgradeLimit) {
        self.member = member
        self.limit = limit
    }

    deinit { limit.release(member) }
}
