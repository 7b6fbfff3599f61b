// SPDX-License-Identifier: Apache-2.0

package import Findings
package import GatewayCluster
import GatewayDNS
import GatewayMessages
package import GatewayRequests
import GatewaySQS
package import GatewayTraffic
import HTTPServer
import Logging
import Reactor
import ServiceRouting
package import TLS
import TextForms

/// Serves the HTTP API of a running node, which `openapi.yaml` describes.
package final class Gateway: Sendable {
    /// The API's listener comes first.
    let listeners: [GatewayListener]
    private var server: Server { listeners[0].server }
    private var servers: [Server] { listeners.map(\.server) }
    let core: GatewayCore

    /// Where the API listens: `127.0.0.1:8946` with the real port, or `unix:/path`.
    package var address: String { server.boundAddress }
    /// Where the listener for applications is; `nil` if there is none.
    package var proxyAddress: String? { listeners.first { $0.role == .proxy }?.address }

    /// The certificate of the API and the proxy; `nil` without TLS.
    package var identity: ServerIdentity? { server.identity }

    private init(_ listeners: [GatewayListener], _ core: GatewayCore) {
        self.listeners = listeners
        self.core = core
    }

    /// Checks the settings before anything starts: above all, other machines need a token.
    package static func validate(_ settings: GatewaySettings) throws(GatewayStartError) {
        if let threads = settings.threads, !GatewaySettings.threadRange.contains(threads) {
            throw .threadsOutOfRange(threads)
        }
        for token in settings.tokens {
            guard !token.isEmpty else { throw .emptyToken }
            guard token.isUsable else { throw .unusableToken }
        }
        for name in settings.hosts where !HostName.isValid(name) { throw .invalidHostName(name) }
        try validate(settings.listen, settings)
        if let listener = settings.sqs { try validate(listener, of: .sqs, settings) }
        switch settings.proxyPlace {
        case .api: return
        case .host(let name):
            guard HostName.isValid(name) else { throw .ofProxy(.invalidHostName(name)) }
        case .listener(let listener): try validate(listener, of: .proxy, settings)
        }
    }

    private static func validate(
        _ listener: GatewaySettings.Listen,
        of role: ListenerRole,
        _ settings: GatewaySettings
    ) throws(GatewayStartError) {
        do { try validate(listener, settings) } catch { throw role.own(error) }
    }

    private static func validate(
        _ listener: GatewaySettings.Listen,
        _ settings: GatewaySettings
    ) throws(GatewayStartError) {
        let address: SocketAddress
        switch listener {
        case .unix(let path):
            guard (1...107).contains(path.utf8.count) else { throw .unixPathInvalid(path) }
        case .tcp(let host, let port):
            guard let literal = SocketAddress(literal: host, port: port) else {
                throw .notAnAddress(host)
            }
            address = literal
            try validate(address, settings)
        case .passed(let number):
            do throws(Errno) {
                address = try ListeningSocket.address(ofPassed: number)
            } catch {
                throw .notAListener(number)
            }
            try validate(address, settings)
        }
    }

    private static func validate(
        _ address: SocketAddress,
        _ settings: GatewaySettings
    ) throws(GatewayStartError) {
        guard address.isLoopback || settings.knowsClients || settings.insecure else {
            throw .openBindWithoutToken("\(address)")
        }
    }

    /// Starts the API and the other listeners, which listen when this returns.
    package static func start(
        _ core: GatewayCore,
        publishing published: PublicSettings = PublicSettings()
    ) throws(GatewayStartError) -> Gateway {
        try validate(core.settings)
        var all: [GatewayListener] = []
        do throws(GatewayStartError) {
            for address in addressesOfAPI(core) {
                all.append(try GatewayListener(.api, on: address, core.routes, core))
            }
            guard let node = core.node else { return Gateway(all, core) }
            if case .listener(let address) = core.settings.proxyPlace {
                all.append(try GatewayListener(.proxy, on: address, node.traffic.proxyRoutes, core))
            }
            if let address = core.settings.sqs {
                var routes: Router = node.sqs.routes
                routes.hold = core.roster.hold { _, _ in true }
                all.append(try GatewayListener(.sqs, on: address, routes, core))
            }
            node.traffic.publish(published)
            for address in published.listeners.filter(\.isSecure).map(\.address) {
                let routes: Router = node.traffic.visitorRoutes(
                    at: "\(address)",
                    redirectingTo: nil
                )
                all.append(try GatewayListener(.visitors, on: address, routes, core))
            }
            let secure: String? = all.first { $0.role == .visitors }?.address
            for address in published.listeners.filter({ !$0.isSecure }).map(\.address) {
                let routes: Router = node.traffic.visitorRoutes(
                    at: "\(address)",
                    redirectingTo: secure
                )
                all.append(try GatewayListener(.visitors, on: address, isPlain: true, routes, core))
            }
        } catch {
            for listener in all { listener.server.beginShutdown(grace: .zero) }
            core.node?.traffic.stop()
            throw error
        }
        return Gateway(all, core)
    }

    /// Several if pingd.socket has the port of a wildcard; the first is the one to announce.
    private static func addressesOfAPI(_ core: GatewayCore) -> [GatewaySettings.Listen] {
        guard case .tcp(let host, let port) = core.settings.listen,
            let wanted = SocketAddress(literal: host, port: port),
            case let all = core.sockets.addresses(for: wanted), all != [wanted]
        else { return [core.settings.listen] }
        let own: String? = core.roster.localMember?.host
        return (all.filter { $0.host == own } + all.filter { $0.host != own })
            .map { .tcp(host: $0.host, port: port) }
    }

    /// Logs the listeners; call it when all settings apply, since clients wait for these lines.
    package func logListeners() {
        for listener in listeners {
            core.logger.info(
                "\(listener.name) is listening",
                metadata: ["address": "\(listener.address)"]
            )
        }
    }

    /// Replaces the certificate, tokens, permissions, host names and limits, except for the limit
    /// per address, how long former members are kept, and what is published.
    ///
    /// The other settings are ignored. Invalid settings change nothing. Connections and requests
    /// that the new settings refuse have ended when `turned()` returns.
    package func update(_ settings: GatewaySettings, publishing published: PublicSettings? = nil)
        throws(GatewayStartError)
    {
        var settings = settings
        // A listener without TLS goes on without it, so client certificates do not protect it.
        if !server.speaksTLS { settings.identity = nil }
        try Self.validate(settings)
        settings.listen = core.settings.listen
        core.admission.replace(with: AccessPolicy(settings))
        core.node?.traffic.proxyAdmission.replace(with: AccessPolicy(forApplicationsOf: settings))
        core.node?.sqs.admission.replace(with: AccessPolicy(forSQSOf: settings))
        core.history.keep(settings.retention)
        if let published { core.node?.traffic.publish(published) }
        for listener in listeners { listener.update(settings, core.node?.traffic) }
    }

    /// Only one task may change it.
    package var reloadState: ReloadState {
        get { core.node?.reloadState ?? ReloadState() }
        set { core.node?.reloadState = newValue }
    }

    /// Adds a change to the node's history.
    package func record(_ change: NodeChange) { core.node?.access.record(change) }

    /// Runs `work` between the changes that clients and members make to the keyring.
    package func betweenKeyChanges<Value: Sendable>(
        _ work: @escaping @Sendable () async -> Value
    ) async -> Value {
        guard let editor = core.node?.keys.editor else { return await work() }
        return await editor.betweenChanges(work)
    }

    /// Returns when every HTTP and traffic thread has made a turn since the call, or has ended.
    package func turned() async {
        for server in servers { await server.turned() }
        // Forwards run on the traffic threads, where there may be no server.
        await withCheckedContinuation { continuation in
            let turn = ResumeOnRelease(continuation)
            for loop in core.node?.access.node.loops ?? [] {
                loop.post { _ in withExtendedLifetime(turn) {} }
            }
        }
    }

    /// The address at which other machines reach all applications without a token, and the HTTP
    /// services known so far; `nil` if there is no such address.
    package var exposure: (address: String, services: [String])? {
        let address: String = proxyAddress ?? address
        let host: Substring = HostPort(authority: address).host.trimmed { $0 == "[" || $0 == "]" }
        guard core.node != nil, SocketAddress(literal: String(host), port: 0)?.isLoopback == false,
            !core.admission.takesTokens(), identity?.asksForCertificates != true,
            core.admission.allows(.send)
        else { return nil }
        let services: [Service] = core.roster.servicesSoFar.services.filter { service in
            service.instances.contains { $0.offer.scheme != .tcp }
        }
        return (address, services.map(\.name.text))
    }

    /// Finishes the node's work and closes the listeners, so that the node can leave its cluster.
    package func stop(_ settings: StopSettings) async {
        guard let node = core.node else { return }
        await NodeStop(settings: settings, listeners: listeners, core: core, node: node).run()
    }

    /// Stops accepting, lets open requests end within `grace`, and closes every connection.
    ///
    /// Requests that wait for news get their answer at once.
    package func shutdown(grace: Duration) async {
        core.node?.endWaits()
        for server in servers { server.beginShutdown(grace: grace) }
        for server in servers { await server.shutdown(grace: grace) }
        core.node?.traffic.stop()
        core.dns?.stop()
        await core.history.save()
    }

    /// Stores the last messages; call it when the node has shut down, so that no more can come.
    package func finishInbox(within limit: Duration) async {
        await core.feed.finishStoring(within: limit)
        core.feed.reportUnstored()
    }
}
