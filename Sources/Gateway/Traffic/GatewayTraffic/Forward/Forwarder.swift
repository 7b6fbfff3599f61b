// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import Logging
import Memberlist
import Reactor
import Synchronization

/// Forwards TCP connections from the listeners of `--forward`, and to local `tcp://` services.
final class Forwarder: NodeFeature {
    /// A list of forwards with their sockets, so that `adopt` cannot fail.
    struct Plan: Sendable {
        fileprivate var sockets: [Forward: ForwardSocket] = [:]
    }

    let access: NodeAccess
    let traffic: ServiceTraffic
    let monitor: RequestMonitor
    let counts: ProxyCounts
    let start: Instant = MonotonicClock.now
    /// The longest wait for restarts, which is the time that a request has for its response.
    let timeout: Duration
    let services: LocalServices
    let sockets: ListenerStore
    private let logger: Logger
    private let refusals = RepeatedWarning()
    private let plan = Mutex(Plan())

    /// Shares the balancers, limits and counts of `proxy`.
    init(beside proxy: RequestProxy, sockets: ListenerStore, logger: Logger) {
        self.sockets = sockets
        access = proxy.access
        traffic = proxy.traffic
        monitor = proxy.monitor
        counts = proxy.counts
        timeout = proxy.timeout(of: nil)
        self.services = proxy.services
        self.logger = logger
    }

    private func onEachLoop(_ job: @escaping @Sendable (ForwardedConnections) -> Void) {
        for remote in access.node.loops { remote.post { job(self.connections(on: $0)) } }
    }

    private func connections(on loop: EventLoop) -> ForwardedConnections {
        if let connections = loop.guest(ForwardedConnections.self) { return connections }
        let connections = ForwardedConnections(on: loop, roster: access.roster)
        loop.host(connections)
        return connections
    }

    // MARK: Connections of clients

    /// Where the forwards listen, with the ports that the system has chosen.
    var addresses: [String] {
        plan.withLock { $0.sockets.values.map { "\($0.listening.address)" } }
    }

    var forwards: [Forward] { plan.withLock { Array($0.sockets.keys) } }

    func add(to methods: inout PeerMethods) {
        methods.onStreamed(.connect, take)
    }

    /// Binds the addresses that are new; nothing else changes yet.
    func prepare(_ forwards: [Forward]) throws(ForwardError) -> Plan {
        let present: Plan = plan.withLock { $0 }
        var next = Plan()
        for forward in forwards {
            next.sockets[forward] =
                present.sockets.first { $0.key.address == forward.address }?
                .value
            guard next.sockets[forward] == nil else { continue }
            do { next.sockets[forward] = try ForwardSocket(forward.address, in: sockets) } catch {
                throw ForwardError(address: forward.address, cause: error)
            }
        }
        return next
    }

    /// Replaces the forwards, and resets the connections of those that are gone.
    func adopt(_ next: Plan) {
        let former: Plan = listen(next)
        let addresses = Set<SocketAddress>(next.sockets.keys.map(\.address))
        for forward in former.sockets.keys where !addresses.contains(forward.address) {
            sockets.release(ListenerStore.Place(forward.address))
        }
        for (forward, socket) in next.sockets {
            sockets.keep(socket.listening.number, at: ListenerStore.Place(forward.address))
        }
        onEachLoop { connections in
            for case let end as ForwardIngress in connections.ends.values
            where next.sockets[end.forward] == nil {
                end.abort("forward-removed")
            }
        }
        for (forward, socket) in next.sockets where former.sockets[forward] == nil {
            let metadata: Logger.Metadata = [
                "address": "\(socket.listening.address)", "service": "\(forward.service)",
            ]
            logger.info("forward is listening", metadata: metadata)
            guard !forward.address.isLoopback else { continue }
            logger.warning("a forward is open to other machines", metadata: metadata)
        }
    }

    /// Waits for the exchanges that are under way now, while new connections are served.
    func finishExchanges(within limit: Duration) async {
        await awaitEachLoop { $0.finishExchanges(within: limit, then: $1) }
    }

    /// Closes the listeners, and resets each connection after its last exchange.
    func close() async {
        onEachLoop { for listener in $0.listeners { listener.acceptWaiting() } }
        _ = listen(Plan())
        await awaitEachLoop { $0.endConnections(then: $1) }
    }

    /// Returns when each loop has called the function that `job` gets, or has ended.
    private func awaitEachLoop(
        _ job: @escaping @Sendable (ForwardedConnections, @escaping () -> Void) -> Void
    ) async {
        await withCheckedContinuation { continuation in
            let waiter = ResumeOnRelease(continuation)
            onEachLoop { job($0) { withExtendedLifetime(waiter) {} } }
        }
    }

    /// Returns the former plan.
    private func listen(_ next: Plan) -> Plan {
        onEachLoop { [self] connections in
            for listener in connections.listeners { listener.stop() }
            connections.listeners = next.sockets.map {
                ForwardListener($0, $1, self, among: connections)
            }
        }
        return plan.withLock { exchange(&$0, with: next) }
    }

    /// Counts and logs a connection that has reached no instance.
    func refused(at forward: Forward, _ problem: Problem) {
        counts.forwardsRefused.increment()
        guard refusals.isDue("\(forward.service) \(problem.body.code)") else { return }
        logger.warning(
            "a forwarded connection reached no instance",
            metadata: ["service": "\(forward.service)", "reason": "\(problem.body.detail)"]
        )
    }

    // MARK: Connections of members

    /// Serves the method `pingd.connect` on the traffic thread of its caller.
    func take(_ call: IncomingCall) -> CallListener {
        guard let loop = EventLoop.current else { preconditionFailure("a call outside a loop") }
        let target: ServiceCall.Target? = call.isStreamed ? ServiceCall(call.body)?.target : nil
        let egress = ForwardEgress(call.handle, among: connections(on: loop))
        egress.start(for: call.caller, to: target, self)
        return egress.listener
    }
}
