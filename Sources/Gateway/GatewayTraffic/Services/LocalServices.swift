// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
package import GatewayRequests
import HTTP1
package import Logging
package import Memberlist
import Messaging
import Reactor
import ServiceRouting
import Synchronization

/// The services of this node: keeps their checks running, and announces their states.
///
/// Only the settings add a service. So no request and no tag makes the node connect to an address.
package final class LocalServices: Sendable {
    /// How long `tellMembers()` waits for the gossip.
    package static let announceTimeout: Duration = .seconds(1)

    private struct State: Sendable {
        var settings: ServiceSettings = ServiceSettings()
        /// In the order of the settings.
        var services: [LocalService] = []
        var checks: [Task<Void, Never>] = []
    }

    private let state = Mutex(State())
    private let announcer: ServiceAnnouncer
    /// Gives its limits and counts to the services; `nil` for a node that relays no requests.
    private let proxy: ProxyBackend?
    private let logger: Logger

    package init(announcer: ServiceAnnouncer, proxy: ProxyBackend?, logger: Logger) {
        (self.announcer, self.proxy, self.logger) = (announcer, proxy, logger)
    }

    subscript(name: ServiceName) -> LocalService? {
        state.withLock { $0.services.first { $0.definition.name == name } }
    }

    func offer(of service: LocalService) -> ServiceOffer {
        service.offer(gossipHost: state.withLock { $0.settings.gossipHost })
    }

    /// Replaces the services; those that have not changed keep their state and their connections.
    ///
    /// Open requests to a service that is removed go on until they end.
    package func adopt(_ settings: ServiceSettings) throws(Problem) {
        try state.withLock { state throws(Problem) in
            guard
                settings.definitions != state.settings.definitions
                    || settings.interval != state.settings.interval
            else { return }
            var next = State(settings: settings)
            for definition in settings.definitions {
                let former = state.services.first { $0.definition.name == definition.name }
                next.services.append(try service(definition, after: former, settings))
            }
            if settings.definitions != state.settings.definitions { try announce(next) }
            for check in state.checks { check.cancel() }
            next.checks = next.services.map { service in
                Task { await service.check(every: settings.interval) }
            }
            state = next
        }
    }

    private func service(
        _ definition: ServiceDefinition,
        after former: LocalService?,
        _ settings: ServiceSettings
    ) throws(Problem) -> LocalService {
        if let former, former.definition == definition { return former }
        guard let own = try? proxy?.serving(definition.address, trust: settings.trust) else {
            throw .serviceNotStarted(definition.name)
        }
        return LocalService(
            definition,
            proxy: own,
            isDraining: former?.isDraining ?? false,
            logger: logger
        ) { [weak self] in self?.announce() }
    }

    /// Tells the cluster the present states; a node that is leaving tells nothing.
    private func announce(then completion: @escaping @Sendable () -> Void = {}) {
        state.withLock { state in
            do throws(Problem) { try announce(state, then: completion) } catch { completion() }
        }
    }

    /// The caller holds the lock, so that an older state never replaces a newer one.
    private func announce(
        _ state: State,
        then completion: @escaping @Sendable () -> Void = {}
    ) throws(Problem) {
        let offers = state.services.map { $0.offer(gossipHost: state.settings.gossipHost) }
        try announcer.announce(offers, then: completion)
    }

    /// Takes all instances out before the node leaves, and waits until the members have heard it.
    package func drainAll() async {
        let services = state.withLock { $0.services }
        guard !services.isEmpty else { return }
        for service in services { service.setDraining(true) }
        await tellMembers()
    }

    /// Returns when gossip has passed the present states on, or after `announceTimeout`.
    func tellMembers() async {
        await withCheckedContinuation { continuation in announce { continuation.resume() } }
    }

    /// Ends the checks and the connections.
    package func stop() {
        let former = state.withLock { exchange(&$0, with: State()) }
        for check in former.checks { check.cancel() }
        for service in former.services { service.proxy.stop() }
    }

    /// Serves the method `pingd.service` on the node's thread (docs/internals/lane-protocol.md §8).
    package func take(_ call: IncomingCall) -> CallListener {
        guard let (name, frames) = ServiceCall.parts(of: call.body), let service = self[name],
            service.definition.speaksHTTP
        else { return refuse(call, "It no longer has the service; try again.") }
        guard let request = service.admit() else {
            return refuse(call, "Its instance of the service is draining; try again.")
        }
        let egress = ProxyEgress(call.handle, of: call.caller, at: service.proxy, as: request)
        egress.start(frames, isLast: !call.isStreamed)
        return { egress.receive($0) }
    }

    private func refuse(_ call: IncomingCall, _ sentence: String) -> CallListener {
        let refusal = RelayWriter.refusal(RelayRefusal(.unreachable, sentence))
        call.handle.perform(.reply(.ok, body: refusal, isStreamed: false))
        call.handle.perform(.stop(.cancelled))
        return { _ in }
    }
}

/// The body of the method `pingd.service`: a byte of length, the service's name, and the frames.
enum ServiceCall {
    static func body(for service: ServiceName, _ frames: [UInt8]) -> [UInt8] {
        var body: [UInt8] = []
        body.reserveCapacity(1 + service.text.utf8.count + frames.count)
        body.append(UInt8(service.text.utf8.count))
        body += service.text.utf8
        body += frames
        return body
    }

    static func parts(of body: [UInt8]) -> (service: ServiceName, frames: [UInt8])? {
        guard let end = body.first.map({ 1 + Int($0) }), end <= body.count,
            let name = ServiceName(String(decoding: body[1..<end], as: UTF8.self))
        else { return nil }
        return (name, Array(body[end...]))
    }
}
