// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPClient
import Logging
import Reactor
import ServiceRouting
import Synchronization

/// One application beside this node: its checks, its state, and the requests that it has.
final class LocalService: Sendable {
    /// How long a check may take.
    static let checkTimeout: Duration = .seconds(2)

    private struct State: Sendable {
        var health: CheckedHealth = CheckedHealth()
        var isDraining: Bool
        var sinceUnixSeconds: Int64 = WallClock.microseconds / 1_000_000
        var open: Int = 0

        var shown: ServiceState { isDraining ? .draining : health.state }
    }

    let definition: ServiceDefinition
    let proxy: ProxyBackend
    private let state: Mutex<State>
    private let logger: Logger
    private let whenChanged: @Sendable () -> Void

    /// `whenChanged` runs on any thread after each change that the cluster must hear of.
    init(
        _ definition: ServiceDefinition,
        proxy: ProxyBackend,
        isDraining: Bool,
        logger: Logger,
        whenChanged: @escaping @Sendable () -> Void
    ) {
        (self.definition, self.proxy) = (definition, proxy)
        (self.logger, self.whenChanged) = (logger, whenChanged)
        state = Mutex(State(isDraining: isDraining))
    }

    var isDraining: Bool { state.withLock { $0.isDraining } }
    var isHealthy: Bool { state.withLock { $0.shown == .healthy } }
    /// Requests that are relayed to the application at the moment.
    var open: Int { state.withLock { $0.open } }

    func offer(gossipHost: String?) -> ServiceOffer {
        let (shown, since) = state.withLock { ($0.shown, $0.sinceUnixSeconds) }
        return definition.offer(shown, since: since, gossipHost: gossipHost)
    }

    func setDraining(_ isDraining: Bool) { change { $0.isDraining = isDraining } }

    /// Counts one more open request; `nil` while the instance is draining.
    ///
    /// A failing instance takes requests: the caller's news may be newer than the last check.
    func admit() -> OpenRequest? {
        let isAdmitted = state.withLock { state in
            if !state.isDraining { state.open += 1 }
            return !state.isDraining
        }
        return isAdmitted ? OpenRequest(self) : nil
    }

    /// Stands for a request to the application, which is open until this is released.
    final class OpenRequest: Sendable {
        private let service: LocalService

        fileprivate init(_ service: LocalService) { self.service = service }

        deinit { service.state.withLock { $0.open -= 1 } }

        /// Counts a refused connection like a failed check.
        func failed(_ error: UpstreamError) { if error.isRefusal { service.note(.failed(error)) } }
    }

    private func change(because detail: String? = nil, _ body: (inout State) -> Void) {
        let changed: ServiceState? = state.withLock { state in
            let former = state.shown
            body(&state)
            switch (former, state.shown) {
            case (_, former): return nil
            case (.failing, .failing): break
            default: state.sinceUnixSeconds = WallClock.microseconds / 1_000_000
            }
            return state.shown
        }
        guard let changed else { return }
        whenChanged()
        let name: Logger.MetadataValue = "\(definition.name)"
        if case .failing = changed {
            let reason = detail ?? changed.reason ?? ""
            logger.warning("service is failing", metadata: ["name": name, "reason": "\(reason)"])
        } else {
            let health = ServiceInstance.Health(changed).rawValue
            logger.info("service is \(health)", metadata: ["name": name])
        }
    }

    // MARK: Checks

    /// Checks the application until the task is cancelled.
    func check(every interval: Duration) async {
        while !Task.isCancelled, let upstream = proxy.upstream {
            let next = ContinuousClock.now + interval
            let (results, continuation) = AsyncStream<UpstreamCheck>.makeStream()
            let request = upstream.check(path: definition.checkPath) { continuation.yield($0) }
            // After the pause, so that the application can write the rest of its response.
            defer { request.cancel() }
            let result = await results.next(within: Self.checkTimeout)
            guard !Task.isCancelled else { return }
            note(result)
            try? await Task.sleep(until: next)
        }
    }

    /// A status below 400 passes, as in Kubernetes; `nil` stands for a timeout.
    private func note(_ result: UpstreamCheck?) {
        let (failure, detail): (CheckFailure?, String?) =
            switch result {
            case .connected: (nil, nil)
            case .responded(let status): (status.code < 400 ? nil : .status(Int(status.code)), nil)
            case .failed(let error): (error.isRefusal ? .refused : .broken, error.sentence)
            case nil: (.timeout, nil)
            }
        change(because: detail) { $0.health.add(failure) }
    }
}

extension UpstreamError {
    fileprivate var isRefusal: Bool { if case .unreachable = self { true } else { false } }
}
