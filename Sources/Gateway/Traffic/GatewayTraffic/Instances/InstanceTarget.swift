// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTPClient
import Reactor
import ServiceRouting

/// One address of an instance: its application, its check, and what the check has found.
struct InstanceTarget: Sendable {
    fileprivate(set) var definition: InstanceDefinition
    /// `nil` for an instance of the settings.
    fileprivate(set) var registration: Registration?
    fileprivate(set) var application: Application
    /// `nil` for `--upstream` while it serves.
    var check: HealthCheck?
    var health = CheckedHealth()
    /// The last result of `check`.
    fileprivate(set) var result: CheckResult?
    /// Failed checks before this time only mean that the application is still starting.
    fileprivate var startupEnd: Instant = .origin

    /// Whether the application is healthy by the present check, and not only by an earlier one.
    var isConfirmed: Bool { health.state == .healthy && result != nil && failure == nil }

    /// Why the last check has failed, as a sentence.
    var failure: String? {
        switch result {
        case .failed(_, let sentence), .turnedAway(let sentence): sentence
        case .passed, nil: nil
        }
    }

    /// Takes a result; returns whether anything is different now.
    mutating func note(_ result: CheckResult, at now: Instant) -> Bool {
        let former: (CheckResult?, ServiceState) = (self.result, health.state)
        self.result = result
        switch result {
        case .passed:
            application.responded(at: now)
            health.add(nil)
        case _ where health.state == .starting && now < startupEnd: break
        case .turnedAway: health.add(.refused, wasConnected: true)
        case .failed(.timeout, _) where application.isBusy: health.add(.busy)
        case .failed(let failure, _): health.add(failure)
        }
        return former != (result, health.state)
    }
}

/// Makes and changes targets, and leads their events to `LocalServices`.
struct TargetFactory: Sendable {
    /// How long a registered application may take to start before it counts as failing.
    private static let startupTime: Duration = .seconds(60)

    let proxy: ProxyBackend
    let settings: ServiceSettings
    let whenChecked: @Sendable (InstanceName, HealthCheck, CheckResult) -> Void
    let whenReported: @Sendable (InstanceName, Application, Application.Event) -> Void

    /// `isSuccessor` if another address serves until this one is healthy.
    func target(_ definition: InstanceDefinition, _ registration: Registration?, isSuccessor: Bool)
        throws(Problem) -> InstanceTarget
    {
        var target = InstanceTarget(
            definition: definition,
            registration: registration,
            application: try application(definition)
        )
        if registration != nil { target.startupEnd = MonotonicClock.now + Self.startupTime }
        guard definition.name != .upstream || isSuccessor else {
            target.health.add(nil)
            return target
        }
        try recheck(&target, isSuccessor: isSuccessor)
        return target
    }

    /// Gives a target other options; its health stays until the checks say otherwise.
    func update(
        _ target: inout InstanceTarget,
        to definition: InstanceDefinition,
        _ registration: Registration?
    ) throws(Problem) {
        let former: InstanceDefinition = exchange(&target.definition, with: definition)
        target.registration = registration
        let hasOtherLimit: Bool = former.connections != definition.connections
        if hasOtherLimit { target.application = try application(definition) }
        if hasOtherLimit || former.check != definition.check { try recheck(&target) }
    }

    /// Begins a new check at once; results of the former one no longer count.
    func recheck(_ target: inout InstanceTarget, isSuccessor: Bool = false) throws(Problem) {
        let definition: InstanceDefinition = target.definition
        var checked: ProxyBackend = target.application.backend
        if let address = definition.check.address { checked = try backend(address, of: definition) }
        let isUnproven: Bool = target.registration != nil && target.health.state != .healthy
        let name = InstanceName(definition)
        target.result = nil
        target.check = checked.upstream.map { client in
            HealthCheck(
                definition,
                by: client,
                startupStatuses: isUnproven ? 100...499 : isSuccessor ? 100...999 : nil
            ) { [whenChecked] in whenChecked(name, $0, $1) }
        }
    }

    private func application(_ definition: InstanceDefinition) throws(Problem) -> Application {
        let name = InstanceName(definition)
        return Application(definition, try backend(definition.address, of: definition)) {
            [whenReported] in
            whenReported(name, $0, $1)
        }
    }

    private func backend(_ address: UpstreamAddress, of definition: InstanceDefinition)
        throws(Problem) -> ProxyBackend
    {
        var client = UpstreamSettings(address)
        client.trust = settings.trust
        // Unless the operator asks for it, no request waits behind streams; `StreamLimit` refuses.
        client.connections = definition.connections ?? .max
        if definition.name != .upstream {
            // The caller's node repeats the requests to a service.
            client.retries = false
            client.destination = settings.destination(of: address)
        }
        do { return try proxy.serving(client) } catch { throw .serviceNotStarted(definition.name) }
    }
}
