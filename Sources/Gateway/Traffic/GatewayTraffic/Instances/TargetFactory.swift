// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTPClient
import Reactor
import ServiceRouting

/// Makes and changes targets, and leads their events to `LocalServices`.
struct TargetFactory: Sendable {
    /// How long a registered application may take to start before it counts as failing.
    private static let startupTime: Duration = .seconds(60)

    let proxy: ProxyBackend
    let settings: ServiceSettings
    let siteNames: SiteNames
    let whenChecked: @Sendable (InstanceName, any InstanceCheck, CheckResult) -> Void
    let whenReported: @Sendable (InstanceName, Application, Application.Event) -> Void

    /// `isSuccessor` if another address serves until this one is healthy.
    func target(_ definition: InstanceDefinition, _ registration: Registration?, isSuccessor: Bool)
        throws(Problem) -> InstanceTarget
    {
        let first = InstanceReplica(
            slot: 0,
            number: 1,
            application: try application(definition, slot: 0)
        )
        var target = InstanceTarget(
            definition: definition,
            registration: registration,
            replicas: [first]
        )
        if registration != nil { target.startupEnd = MonotonicClock.now + Self.startupTime }
        guard definition.name != .upstream || isSuccessor else {
            target.replicas[0].health.add(nil)
            return target
        }
        try recheck(&target)
        // Another instance may have resolved the name already.
        try followName(&target)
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
        let hasOtherBackend: Bool =
            former.connections != definition.connections || former.fallback != definition.fallback
        for (index, replica) in target.replicas.enumerated() where hasOtherBackend {
            target.replicas[index].application = try application(definition, slot: replica.slot)
        }
        if hasOtherBackend || former.check != definition.check
            || former.hostnames != definition.hostnames
        {
            try recheck(&target)
        }
    }

    /// Gives a target one replica for each server that its host name has now.
    ///
    /// A replica whose server has moved keeps its health until a check says otherwise. Names that
    /// have other addresses in each answer would never be healthy.
    func followName(_ target: inout InstanceTarget) throws(Problem) {
        let definition: InstanceDefinition = target.definition
        guard definition.name != .upstream,
            let name = target.replicas[0].application.backend.upstream?.addresses.facts
        else { return }
        target.nameTrouble = name.isUnconfirmed ? .unconfirmed : name.hasExcess ? .excess : nil
        var replicas: [InstanceReplica] = target.replicas.filter { name.servers[$0.slot] != nil }
        if name.servers.isEmpty { replicas = [target.replicas[0]] }
        for slot in name.servers.keys.sorted() where !replicas.contains(where: { $0.slot == slot })
        {
            let number: Int = (1...).first { !replicas.map(\.number).contains($0) } ?? 1
            let added: Application = try application(definition, slot: slot)
            replicas.append(InstanceReplica(slot: slot, number: number, application: added))
        }
        if replicas.count == 1 { replicas[0].number = 1 }
        for (index, replica) in replicas.enumerated()
        where replica.address != name.servers[replica.slot] {
            replicas[index].address = name.servers[replica.slot]
            // The first check is still waiting for the first address.
            guard replica.result != nil || replica.address != nil || replica.check == nil else {
                continue
            }
            if replica.health.state != .healthy { replicas[index].health = CheckedHealth() }
            replicas[index].since = max(replica.since + 1, UnixTime.now.seconds)
            try recheck(&replicas[index], of: target)
        }
        target.replicas = replicas.sorted { $0.number < $1.number }
    }

    /// Begins new checks at once; results of the former ones no longer count.
    func recheck(_ target: inout InstanceTarget) throws(Problem) {
        for index in target.replicas.indices {
            var replica: InstanceReplica = target.replicas[index]
            try recheck(&replica, of: target)
            target.replicas[index] = replica
        }
    }

    private func recheck(_ replica: inout InstanceReplica, of target: InstanceTarget)
        throws(Problem)
    {
        let definition: InstanceDefinition = target.definition
        var checked: ProxyBackend = replica.application.backend
        if let address = definition.check.address {
            let isOwnHost: Bool = address.server?.host == definition.address.server?.host
            checked = try backend(address, of: definition, slot: isOwnHost ? replica.slot : nil)
        }
        let name = InstanceName(definition)
        let isUnproven: Bool = target.registration != nil && replica.health.state != .healthy
        replica.result = nil
        if let folder = checked.folder {
            replica.check = FolderCheck(folder, definition.check) { [whenChecked] in
                whenChecked(name, $0, $1)
            }
            return
        }
        replica.check = checked.upstream.map { client in
            HealthCheck(definition, by: client, siteNames, isUnproven: isUnproven) {
                [whenChecked] in
                whenChecked(name, $0, $1)
            }
        }
    }

    private func application(_ definition: InstanceDefinition, slot: Int) throws(Problem)
        -> Application
    {
        let name = InstanceName(definition)
        let backend: ProxyBackend = try backend(definition.address, of: definition, slot: slot)
        return Application(definition, backend) { [whenReported] in whenReported(name, $0, $1) }
    }

    private func backend(_ address: UpstreamAddress, of definition: InstanceDefinition, slot: Int?)
        throws(Problem) -> ProxyBackend
    {
        if case .folder(let path) = address {
            return proxy.serving(folder: path, fallback: definition.fallback)
        }
        var client = UpstreamSettings(address)
        client.trust = settings.trust
        // Unless the operator asks for it, no request waits behind streams; `StreamLimit` refuses.
        client.connections = definition.connections ?? .max
        if definition.name != .upstream {
            // The caller's node repeats the requests to a service.
            client.retries = false
            client.destination = settings.destination(of: address)
            client.slot = slot
        }
        do { return try proxy.serving(client) } catch { throw .serviceNotStarted(definition.name) }
    }
}
