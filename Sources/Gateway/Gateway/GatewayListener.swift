// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import GatewaySQS
import GatewayTraffic
import HTTPServer
import Reactor

/// One HTTP listener of an API server.
///
/// All are made and reloaded here, so that none can lack metrics, limits or a new certificate.
struct GatewayListener: Sendable {
    let role: ListenerRole
    let server: Server
    /// What the log calls it.
    let name: String

    var address: String { server.boundAddress }

    /// Listens, with TLS if the role has a certificate and `isPlain` is not set.
    init(
        _ role: ListenerRole,
        on listen: GatewaySettings.Listen,
        isPlain: Bool = false,
        _ routes: Router,
        _ core: GatewayCore
    ) throws(GatewayStartError) {
        self.role = role
        var settings: ServerSettings = Self.settings(of: role, core.settings, core.node?.traffic)
        settings.address =
            switch listen {
            case .tcp(let host, let port): .tcp(host: host, port: port)
            case .unix(let path): .unix(path: path)
            case .passed(let number): .passed(number)
            }
        settings.store = core.sockets
        settings.asksForUsers = role != .visitors && core.settings.asksForUsers(at: listen)
        if isPlain { settings.identity = nil }
        // The API keeps threads of its own, so that it answers while visitors keep these busy.
        if role != .api, role != .sqs { settings.loops = core.node?.access.node.loops ?? [] }
        do {
            server = try Server.start(settings, router: routes, logger: core.logger)
        } catch {
            throw role.own(GatewayStartError(error))
        }
        name = role == .visitors ? "public \(isPlain ? "HTTP" : "HTTPS")" : role.name
        let isFirst: Bool = core.server.server == nil
        core.server.add(server)
        if isFirst { core.start(on: server) }
        if role == .visitors { core.node?.traffic.showCertificates(at: server) }
    }

    /// Applies new limits and certificates, and ends what the routes no longer admit.
    func update(_ gateway: GatewaySettings, _ traffic: TrafficFeature?) {
        let settings: ServerSettings = Self.settings(of: role, gateway, traffic)
        server.update(settings.limits, connections: settings.connections)
        if role != .visitors, let identity = settings.identity {
            server.replaceIdentity(with: identity)
        }
        server.readmit()
    }

    /// All settings but the address.
    private static func settings(
        of role: ListenerRole,
        _ gateway: GatewaySettings,
        _ traffic: TrafficFeature?
    ) -> ServerSettings {
        var settings = ServerSettings(address: .passed(-1))
        settings.threads = gateway.threads ?? 1
        settings.longestReply = GatewaySettings.longestWait
        if role == .visitors, let traffic {
            traffic.adapt(&settings, beside: gateway)
        } else {
            settings.identity = gateway.identity
            gateway.limits.apply(to: &settings)
            if role == .sqs { SQSFrontend.adapt(&settings.limits) }
        }
        return settings
    }
}
