// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting

/// Adds a site's policy, stickiness and the operator's pages to a `PublicFrontend`.
///
/// A separate type, because a larger `PublicFrontend` would cost every site's requests an
/// allocation.
struct SiteFrontend: Frontend {
    private let base: PublicFrontend
    private let host: String
    private let own: SitePolicy
    private let hostPasswords: [PasswordFile]
    private let pages: ErrorPages
    private let cookie: StickyCookie?
    private let affinity: Affinity?

    init(
        _ base: PublicFrontend,
        of request: Request,
        at host: String,
        _ route: SiteRoute,
        _ pages: ErrorPages
    ) {
        self.base = base
        self.host = host
        self.pages = pages
        own = route.policy.over(isSecure: base.isSecure)
        hostPasswords = route.hostPasswords
        cookie = route.stickiness == .cookie ? route.key.map { StickyCookie(of: $0.service) } : nil
        if route.stickiness == .address {
            let named = base.forwardedClient.flatMap { SocketAddress(literal: $0, port: 0) }
            affinity = Affinity(of: named ?? request.client)
        } else {
            affinity = cookie?.instance(in: request.fields).map(Affinity.instance)
        }
    }

    var forwardedClient: String? { base.forwardedClient }
    var policy: SitePolicy? { own }

    func head(of request: Request) throws(Problem) -> RequestFrame {
        var head: RequestFrame = try base.head(of: request)
        cookie?.remove(from: &head.fields)
        if own.passwords != nil || hasPasswordOfHost(head.fields) {
            head.fields.remove(.authorization)
        }
        if let timeout = own.timeout {
            head.fields.append(.pingdTimeout, "\(timeout.nanoseconds / 1_000_000)")
        }
        return head
    }

    /// After a login at `/admin`, a browser sends the password to all of `/` (RFC 7617 §2.2).
    private func hasPasswordOfHost(_ fields: HeaderFields) -> Bool {
        guard !hostPasswords.isEmpty, let user = BasicCredentials(ofVisitor: fields)?.user else {
            return false
        }
        return hostPasswords.contains { $0.hash(of: user) != nil }
    }

    func key(of request: Request) -> Affinity? { affinity }

    /// Sets the cookie only if it changes, so that a late response cannot undo a move.
    func response(_ head: ResponseFrame, from instance: InstanceKey?, through relay: String?)
        -> Response
    {
        var response: Response = own.applied(
            to: base.response(head, from: instance, through: relay)
        )
        guard let cookie, let instance else { return response }
        if case .instance(let wanted) = affinity, wanted.matches(instance) { return response }
        cookie.set(to: instance, isSecure: base.isSecure, in: &response.fields)
        return response
    }

    func responseTrailers(_ trailers: HeaderFields) -> HeaderFields {
        base.responseTrailers(trailers)
    }

    func response(for problem: Problem) -> Response {
        own.applied(to: pages.applied(to: base.response(for: problem), at: host))
    }
}
