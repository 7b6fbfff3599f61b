// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Reactor
import TextForms

/// Decides from the head of a request whether its client may make it.
///
/// A client is known by its token, its certificate, or else its user on this machine.
///
/// The policy also keeps web pages of other sites from controlling the node through a
/// browser on this machine. Such a request has a foreign `Origin` or `Sec-Fetch-Site`. If the
/// page's own name resolves to this machine (DNS rebinding), it has a foreign `Host`.
package final class AccessPolicy: Sendable {
    let tokens: [BearerToken]
    /// `nil` unless `GatewaySettings.asksForUsers(at:)`.
    let users: UserGrants?
    private let allowed: Set<Permission>
    let origins: AllowedOrigins
    /// Names that `Host` may have; `nil` on a unix socket, which has no name.
    private let names: Set<String>?
    /// What the listener serves beside the API.
    private let applications: Applications
    /// Domains below which a host names a service; empty if applications share the API's origin.
    private let serviceDomains: Set<String>

    /// Which requests are for the applications beside members, whose pages must not use the API.
    private enum Applications: Equatable {
        case none
        /// Those that the path names, and all for `ApplicationOrigin.host`.
        case byPath
        /// All for this host.
        case atHost(String)
        /// All.
        case only
    }

    /// - Parameters:
    ///   - settings: the tokens, the permissions and the names.
    ///   - machineName: a name that needs no setting.
    package convenience init(
        _ settings: GatewaySettings,
        machineName: String? = MachineName.current
    ) {
        let applications: Applications =
            switch settings.proxyPlace {
            case .api: .byPath
            case .host(let name): .atHost(HostName.canonical(name))
            case .listener: .none
            }
        self.init(settings, at: settings.listen, machineName: machineName, applications)
    }

    /// The policy of the listener that serves only applications.
    package convenience init(forApplicationsOf settings: GatewaySettings) {
        var listener: GatewaySettings.Listen = settings.listen
        if case .listener(let own) = settings.proxyPlace { listener = own }
        self.init(settings, at: listener, machineName: MachineName.current, .only)
    }

    /// The policy of the listener for SQS.
    package convenience init(forSQSOf settings: GatewaySettings) {
        self.init(
            settings,
            at: settings.sqs ?? settings.listen,
            machineName: MachineName.current,
            .none
        )
    }

    private init(
        _ settings: GatewaySettings,
        at listener: GatewaySettings.Listen,
        machineName: String?,
        _ applications: Applications
    ) {
        self.applications = applications
        let hasOwnOrigin: Bool = applications != .none && applications != .byPath
        serviceDomains = hasOwnOrigin ? Set(settings.serviceDomains + ["localhost"]) : []
        tokens = settings.tokens
        users = settings.asksForUsers(at: listener) ? UserGrants(settings.users) : nil
        allowed = settings.allowed
        origins = AllowedOrigins(settings.origins)
        guard !listener.isUnix else {
            names = nil
            return
        }
        var names = Set(settings.hosts.map { HostName.canonical($0) })
        names.insert("localhost")
        if case .atHost(let name) = applications { names.insert(name) }
        if applications == .byPath { names.insert(ApplicationOrigin.host) }
        if let machineName {
            let full = HostName.canonical(machineName)
            names.insert(full)
            if let first = full.split(separator: ".").first { names.insert(String(first)) }
        }
        self.names = names
    }

    /// Whether this API server reads `Authorization`; otherwise the field may be for a proxied one.
    var takesTokens: Bool { !tokens.isEmpty }

    /// Answers the question of a browser whether a page may send a request; `nil` if it asks for
    /// something else, or must not know.
    func preflightAnswer(to head: RequestHeadInfo) -> Response? {
        guard let answer = origins.preflightAnswer(to: head) else { return nil }
        return head.fields["Host"].map(isOurs) == false ? nil : answer
    }

    func refusal(of head: RequestHeadInfo) -> Problem? {
        let host = head.fields["Host"]
        if let host, !isOurs(host) {
            return applications == .only
                ? .misdirected(applicationHost: host) : .misdirected(host: host)
        }
        let site = head.fields["Sec-Fetch-Site"]
        if !origins.allow(head.fields) {
            for origin in head.fields.values(of: "Origin") where !isSame(origin, as: host) {
                // A page that sends no referrer has this origin even for its own address, and the
                // browser vouches that it is its own.
                if origin == "null", site == "same-origin" { continue }
                return .foreignOrigin(origin)
            }
            if let site, let refusal = refusal(ofSite: site, head) { return refusal }
        }
        if let refusal = refusalByPermission(head) { return refusal }
        guard servesApplications(at: host), !Self.isProxied(head), host.flatMap(service) == nil
        else { return nil }
        return .noApplication(at: head.path)
    }

    /// Whether the path leads to an application; below `/services`, only those need `send`.
    private static func isProxied(_ head: RequestHeadInfo) -> Bool {
        head.group == .send && (head.path.hasPrefix("/proxy/") || head.path.hasPrefix("/services/"))
    }

    /// The first label of a host like `api.localhost`; `nil` for the node's own names and others.
    func service(at authority: String) -> String? {
        guard !serviceDomains.isEmpty else { return nil }
        let host = HostName.canonical(HostPort(authority: authority).host)
        let parts = host.parts(separatedBy: ".", atMost: 2)
        guard parts.count == 2, serviceDomains.contains(parts[1]), names?.contains(host) != true,
            applications != .atHost(host)
        else { return nil }
        return parts[0]
    }

    /// Whether requests for this host reach applications alone.
    func servesApplications(at host: String?) -> Bool {
        switch applications {
        case .none: false
        case .only: true
        case .byPath:
            host.map { HostName.canonical(HostPort(authority: $0).host) } == ApplicationOrigin.host
        case .atHost(let name):
            host.map { HostName.canonical(HostPort(authority: $0).host) } == name
                || host.flatMap(service) != nil
        }
    }

    private func refusalByPermission(_ head: RequestHeadInfo) -> Problem? {
        if head.group == .open { return nil }
        let permission = head.group.flatMap { Permission($0) }
        if !tokens.isEmpty {
            let fields = head.fields.values(of: "Authorization")
            let isForBrowsers = servesApplications(at: head.fields["Host"])
            guard let token = tokens.shown(in: fields, orAsPassword: isForBrowsers) else {
                return .unauthorized(isTokenShown: !fields.isEmpty, asksForPassword: isForBrowsers)
            }
            if let refusal = refusal(of: head, by: token.grant) { return refusal }
        } else if let users, let permission, head.group != .status,
            refusal(of: head, by: users[head.user]) != nil
        {
            return .notPermitted(permission, to: head.user)
        }
        return permission.flatMap { refusal(of: $0, whateverTheTokenOf: head.clientNames) }
    }

    /// Why a token with this grant may not make the request; `nil` if it may.
    private func refusal(of head: RequestHeadInfo, by grant: Grant) -> Problem? {
        guard grant.services.isEmpty else {
            return requestedService(head).map(grant.services.contains) == true
                ? nil : .notPermitted(beyond: grant.services)
        }
        guard grant.queues.isEmpty else {
            return !servesApplications(at: head.fields["Host"]) && grant.opensQueue(at: head.path)
                ? nil : .notPermitted(beyond: grant.queues, of: "queue")
        }
        guard grant.events.isEmpty else {
            return !servesApplications(at: head.fields["Host"]) && grant.opensEvents(at: head.path)
                ? nil
                : .notPermitted(beyond: Set(grant.events.map { "/events/" + $0.text }), of: "path")
        }
        guard let permission = head.group.flatMap({ Permission($0) }),
            !grant.permissions.contains(permission), !grant.deploys(head)
        else { return nil }
        return .notPermitted(permission, isTokenAtFault: true)
    }

    /// Why the client's certificate or `--http-allow` refuses this; `nil` if neither does.
    func refusal(of permission: Permission, whateverTheTokenOf clientNames: [String]) -> Problem? {
        refusal(of: permission, toCertificate: clientNames)
            ?? (allows(permission) ? nil : .notPermitted(permission, isTokenAtFault: false))
    }

    /// The service to which a request is proxied; as in the router, a host beats the path.
    private func requestedService(_ head: RequestHeadInfo) -> String? {
        guard head.group == .send else { return nil }
        if let name = head.fields["Host"].flatMap(service) { return name }
        let path: [String] = head.path.parts(separatedBy: "/", atMost: 5)
        guard path.count > 3, path[1] == "services", path[3] == "proxy" else { return nil }
        return path[2].lowercased()
    }

    private func refusal(of permission: Permission, toCertificate names: [String]) -> Problem? {
        guard !names.isEmpty, !Permission.granted(to: names).contains(permission) else {
            return nil
        }
        return .notPermitted(permission, toClient: names.joined(separator: " / "))
    }

    /// What the client's token or user permits.
    private func grant(of fields: HeaderFields, _ user: LocalUser) -> Grant {
        guard takesTokens else { return users?[user] ?? .everything }
        return tokens.shown(in: fields.values(of: "Authorization"))?.grant ?? Grant()
    }

    /// Why a client that was admitted may not do this as well; `nil` if it may.
    func refusal(of permission: Permission, to request: Request) -> Problem? {
        if let refusal = refusal(of: permission, whateverTheTokenOf: request.clientNames) {
            return refusal
        }
        if grant(of: request.fields, request.user).permissions.contains(permission) { return nil }
        return takesTokens
            ? .notPermitted(permission, isTokenAtFault: true)
            : .notPermitted(permission, to: request.user)
    }

    func refusal(of permission: Permission, toQueueRequest request: Request) -> Problem? {
        grant(of: request.fields, request.user).queues.isEmpty
            ? refusal(of: permission, to: request)
            : refusal(of: permission, whateverTheTokenOf: request.clientNames)
    }

    func allows(_ permission: Permission) -> Bool { allowed.contains(permission) }

    /// What the node and the client's certificate, token or user permit, in the order of
    /// `Permission`.
    func permissions(of fields: HeaderFields, clientNames: [String], user: LocalUser)
        -> [Permission]
    {
        let granted: Set<Permission> = allowed.intersection(Permission.granted(to: clientNames))
            .intersection(grant(of: fields, user).permissions)
        return Permission.allCases.filter(granted.contains)
    }

    private func isOurs(_ authority: String) -> Bool {
        guard let names else { return true }
        let host = HostPort(authority: authority).host
        return Self.isAddress(host) || names.contains(HostName.canonical(host))
            || service(at: authority) != nil
    }

    /// Whether the host is an IP address: dotted IPv4, or anything in brackets.
    private static func isAddress(_ host: String) -> Bool {
        if host.hasPrefix("["), host.hasSuffix("]") { return true }
        return !host.utf8.contains(UInt8(ascii: ":"))
            && SocketAddress(literal: host, port: 0) != nil
    }

    /// Whether the page came from the host and port of this request (RFC 6454 §5).
    private func isSame(_ origin: String, as host: String?) -> Bool {
        guard let host,
            let scheme = ["http", "https"].first(where: { origin.hasPrefix($0 + "://") })
        else { return false }
        let defaultPort = scheme == "http" ? "80" : "443"
        let page = HostPort(authority: origin.dropFirst(scheme.utf8.count + 3))
        let here = HostPort(authority: host)
        return HostName.canonical(page.host) == HostName.canonical(here.host)
            && page.port ?? defaultPort == here.port ?? defaultPort
    }

    /// Refuses a request that another site has caused (W3C Fetch Metadata).
    ///
    /// This also covers images, scripts and frames, which have no `Origin`. A link may lead to the
    /// dashboard or to an application. Other GETs can have effects, such as leasing messages.
    private func refusal(ofSite site: String, _ head: RequestHeadInfo) -> Problem? {
        guard site != "same-origin", site != "none" else { return nil }
        let isLink: Bool =
            (head.method == .get || head.method == .head)
            && head.fields["Sec-Fetch-Mode"] == "navigate"
            && head.fields["Sec-Fetch-Dest"] == "document"
        guard isLink else { return origins.isEmpty ? .foreignSite : .unnamedOrigin }
        return head.path == "/" || servesApplications(at: head.fields["Host"]) ? nil : .foreignLink
    }
}
