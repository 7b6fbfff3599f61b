// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayMessages
package import GatewayRequests
import GatewayTraffic
import HTTP1
import HTTPServer
import Logging
import Memberlist
import Messaging
import Reactor
package import TLS
import TextForms

/// Serves the HTTP API of a running node, which `openapi.yaml` describes.
package final class Gateway: Sendable {
    private let server: Server
    /// The server that relays requests to applications, if they have a listener of their own.
    private let proxyServer: Server?
    private var servers: [Server] { [server] + (proxyServer.map { [$0] } ?? []) }
    let core: GatewayCore

    /// Where the API listens: `127.0.0.1:8946` with the real port, or `unix:/path`.
    package var address: String { server.boundAddress }
    /// Where the listener for applications is; `nil` if there is none.
    package var proxyAddress: String? { proxyServer?.boundAddress }

    /// The certificate that all listeners show; `nil` without TLS.
    package var identity: ServerIdentity? { server.identity }

    private init(_ server: Server, _ proxyServer: Server?, _ core: GatewayCore) {
        self.server = server
        self.proxyServer = proxyServer
        self.core = core
    }

    /// Checks the settings before anything starts: above all, other machines need a token.
    package static func validate(_ settings: GatewaySettings) throws(GatewayStartError) {
        guard GatewaySettings.threadRange.contains(settings.threads) else {
            throw .threadsOutOfRange(settings.threads)
        }
        for token in settings.tokens {
            guard !token.isEmpty else { throw .emptyToken }
            guard token.isUsable else { throw .unusableToken }
        }
        for name in settings.hosts where !HostName.isValid(name) { throw .invalidHostName(name) }
        try validate(settings.listen, settings)
        switch settings.proxyPlace {
        case .api: return
        case .host(let name):
            guard HostName.isValid(name) else { throw .ofProxy(.invalidHostName(name)) }
        case .listener(let listener):
            do throws(GatewayStartError) {
                try validate(listener, settings)
            } catch {
                throw .ofProxy(error)
            }
        }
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
        let knowsClients =
            !settings.tokens.isEmpty || settings.identity?.asksForCertificates == true
        guard address.isLoopback || knowsClients || settings.insecure else {
            throw .openBindWithoutToken("\(address)")
        }
    }

    /// Starts the API, which listens when this returns.
    package static func start(_ core: GatewayCore) throws(GatewayStartError) -> Gateway {
        let (settings, logger) = (core.settings, core.logger)
        try validate(settings)
        let server = try listen(on: settings.listen, settings, core.routes, logger)
        core.start(on: server)
        logger.info("HTTP API is listening", metadata: ["address": "\(server.boundAddress)"])
        guard case .listener(let listener) = settings.proxyPlace, let node = core.node else {
            return Gateway(server, nil, core)
        }
        do throws(GatewayStartError) {
            let proxy = try listen(on: listener, settings, node.proxyRoutes, logger)
            logger.info("proxy is listening", metadata: ["address": "\(proxy.boundAddress)"])
            return Gateway(server, proxy, core)
        } catch {
            server.beginShutdown(grace: .zero)
            throw .ofProxy(error)
        }
    }

    /// Replaces the certificate, tokens, permissions, host names and limits, except for the limit
    /// per address, and how long former members are kept.
    ///
    /// The other settings are ignored. Invalid settings change nothing. Connections and requests
    /// that the new settings refuse have ended when `turned()` returns.
    package func update(_ settings: GatewaySettings) throws(GatewayStartError) {
        var settings = settings
        // A listener without TLS goes on without it, so client certificates do not protect it.
        if !server.speaksTLS { settings.identity = nil }
        try Self.validate(settings)
        core.admission.replace(with: AccessPolicy(settings, isUnix: core.settings.isUnix))
        core.node?.proxyAdmission.replace(with: AccessPolicy(forApplicationsOf: settings))
        core.history.keep(settings.retention)
        var serverSettings = ServerSettings(address: .passed(-1))
        settings.limits.apply(to: &serverSettings)
        for server in servers {
            server.update(serverSettings.limits, connections: serverSettings.connections)
            if let identity = settings.identity { server.replaceIdentity(with: identity) }
            server.readmit()
        }
    }

    /// Runs `work` between the changes that clients and members make to the keyring.
    package func betweenKeyChanges<Value: Sendable>(
        _ work: @escaping @Sendable () async -> Value
    ) async -> Value {
        guard let editor = core.node?.keys.editor else { return await work() }
        return await editor.betweenChanges(work)
    }

    /// Returns when every HTTP thread has completed a turn since the call, or has ended.
    package func turned() async { for server in servers { await server.turned() } }

    private static func listen(
        on listener: GatewaySettings.Listen,
        _ settings: GatewaySettings,
        _ routes: Router,
        _ logger: Logger
    ) throws(GatewayStartError) -> Server {
        let address: ListenAddress =
            switch listener {
            case .tcp(let host, let port): .tcp(host: host, port: port)
            case .unix(let path): .unix(path: path)
            case .passed(let number): .passed(number)
            }
        var serverSettings = ServerSettings(address: address)
        serverSettings.identity = settings.identity
        serverSettings.threads = settings.threads
        serverSettings.longestReply = GatewaySettings.longestWait
        settings.limits.apply(to: &serverSettings)
        do {
            return try Server.start(serverSettings, router: routes, logger: logger)
        } catch {
            throw GatewayStartError(error)
        }
    }

    /// Has clients open a new connection for each further request, before the node leaves.
    package func announceEnd() { for server in servers { server.closeAfterResponses() } }

    /// Refuses further user events, and gives the accepted ones a moment to reach the members.
    package func finishEvents() async { await core.node?.eventsAndQueries.finish() }

    /// Leaves new connections to the next process, if it gets the same socket.
    package func handOver() async { for server in servers { await server.handOver() } }

    /// Stops accepting, lets open requests end within `grace`, and closes every connection.
    ///
    /// Requests that wait for news get their answer at once.
    package func shutdown(grace: Duration) async {
        core.node?.endWaits()
        proxyServer?.beginShutdown(grace: grace)
        for server in servers { await server.shutdown(grace: grace) }
        core.node?.localServices.stop()
        core.node?.proxy?.stop()
        core.dns?.stop()
        core.feed.inboxStore?.reportUnstored()
        await core.history.save()
    }
}
