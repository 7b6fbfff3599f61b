// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTPClient
import Reactor
import ServiceRouting

/// The instances of this node, and the rules by which they come, replace each other, and go.
struct InstanceTable: Sendable {
    private var services: [ServiceName: [InstanceID: LocalInstance]] = [:]
    /// What requests need of `services`; a change of a service removes its entry.
    private var choices: [ServiceName: InstanceChoice] = [:]
    var losses = InstanceLosses()
    /// The services that may differ since the last commit; its work is limited to them.
    var changed: Set<ServiceName> = []
    /// No registration expires before this; `nil` if none has an expiry.
    private(set) var nextExpiry: Instant?

    subscript(name: InstanceName) -> LocalInstance? {
        get { services[name.service]?[name.id] }
        set {
            choices[name.service] = nil
            changed.insert(name.service)
            if let expiry = newValue?.expiry { nextExpiry = min(expiry, nextExpiry ?? expiry) }
            services[name.service, default: [:]][name.id] = newValue
            if services[name.service]?.isEmpty == true { services[name.service] = nil }
        }
    }

    /// Replaces an instance by one that is the same for requests, such as after one more check.
    mutating func touch(_ instance: LocalInstance) {
        services[instance.name.service]?[instance.name.id] = instance
    }

    /// All instances in any order, also removed ones that still have requests.
    var all: [LocalInstance] { services.values.flatMap(\.values) }

    /// Those of `all` whose service has changed.
    private var ofChanged: [LocalInstance] {
        changed.flatMap { services[$0].map { Array($0.values) } ?? [] }
    }

    /// A table with only these services.
    func part(_ names: Set<ServiceName>) -> InstanceTable {
        var part = InstanceTable()
        for name in names { part.services[name] = services[name] }
        return part
    }

    /// The instances of a service by id, also removed ones that still have requests.
    func instances(of service: ServiceName) -> [LocalInstance] {
        guard let group = services[service] else { return [] }
        return group.keys.sorted().compactMap { group[$0] }
    }

    func has(_ service: ServiceName) -> Bool { services[service] != nil }

    /// Whether the node announces no other instance of the service.
    func isAlone(_ name: InstanceName) -> Bool {
        services[name.service]?.contains { $0 != name.id && $1.drain != .removed } == false
    }

    func isDraining(_ service: ServiceName) -> Bool {
        services[service]?.values.contains { $0.drain != nil } == true
    }

    /// The instances as the cluster knows them, by service.
    var announced: [[AnnouncedInstance]] {
        services.keys.sorted().filter { $0 != .upstream }.map(announced)
    }

    func announced(of service: ServiceName) -> [AnnouncedInstance] {
        AnnouncedInstance.all(of: instances(of: service)).filter { $0.owner.drain != .removed }
    }

    func offers(of service: ServiceName, gossipHost: String?) -> [ServiceOffer] {
        let shown: [AnnouncedInstance] = service == .upstream ? [] : announced(of: service)
        return shown.map { $0.offer(isAlone: shown.count == 1, gossipHost: gossipHost) }
    }

    /// All offers, with one for all replicas of an instance, for a node that has no room.
    func fewerOffers(gossipHost: String?) -> [ServiceOffer] {
        services.keys.sorted().filter { $0 != .upstream }.flatMap { service in
            instances(of: service).filter { $0.drain != .removed }.map { instance in
                var offer = instance.offer(isAlone: isAlone(instance.name), gossipHost: gossipHost)
                if instance.serving.replicas.count > 1 { offer.nameTrouble = .excess }
                return offer
            }
        }
    }

    /// Counts the requests to these instances, and those to `--upstream` if it has such an address.
    func open(at instances: [LocalInstance]) -> Int {
        let shared: Int = sharesUpstream(instances) ? self[.upstream]?.open ?? 0 : 0
        return instances.reduce(shared) { $0 + $1.open }
    }

    private func sharesUpstream(_ instances: [LocalInstance]) -> Bool {
        let address: UpstreamAddress? = self[.upstream]?.serving.definition.address
        return instances.contains { $0.serving.definition.address == address }
    }

    /// Whether an instance is healthy, and whatever it has replaced can be stopped.
    func isSettled(_ name: InstanceName) -> Bool {
        guard let instance = self[name], instance.isConfirmed, instance.shown == .healthy,
            !instance.isReplacing, !instance.hasFormerRequests
        else { return false }
        return services[name.service]?.values.contains { $0.replacedBy == name.id && $0.open > 0 }
            != true
    }

    /// Chooses the application for a request; see `InstanceChoice`.
    mutating func application(for service: ServiceName, _ id: InstanceID?, speaksHTTP: Bool)
        -> (Application, isCertain: Bool)?
    {
        if let choice = choices[service] { return choice.application(id, speaksHTTP: speaksHTTP) }
        guard has(service) else { return nil }
        let choice = InstanceChoice(among: AnnouncedInstance.all(of: instances(of: service)))
        choices[service] = choice
        return choice.application(id, speaksHTTP: speaksHTTP)
    }

    /// See `LocalServices.failingStandbys`.
    var failingStandbys: [String: String] {
        var reasons: [String: String] = [:]
        for instance in all
        where instance.drain == .asked(persists: true) && !instance.serving.definition.speaksHTTP {
            guard case .failing = instance.serving.state else { continue }
            reasons[instance.name.service.text] = instance.serving.state.reason
        }
        return reasons
    }

    /// Where a check fails, and why, by service; other members know no addresses of this host.
    var failingPlaces: [String: String] {
        var sentences: [String: String] = [:]
        for instance in all where instance.drain == nil && instance.state != .healthy {
            guard let failure = instance.serving.failure else { continue }
            let namesPlace: Bool = [.failing(.unreadable), .failing(.unresolved)].contains(
                instance.state
            )
            sentences[instance.name.service.text] =
                namesPlace ? failure : "\(instance.serving.definition.url): \(failure)"
        }
        return sentences
    }

    /// A file of a healthy folder that clients ask for in vain, by service.
    var deniedFiles: [String: String] {
        var files: [String: String] = [:]
        for instance in all where instance.state == .healthy {
            guard let file = instance.serving.applications.first?.backend.folder?.deniedFile else {
                continue
            }
            files[instance.name.service.text] = file
        }
        return files
    }

    /// The ids of expired instances by service, and of failing ones in the last third of the ttl.
    ///
    /// The doctor reads this before it reads the instances. Without the overlap, an expiry between
    /// the two would show in neither.
    func unrenewed(at now: Instant) -> [ServiceName: InstanceID] {
        var table: InstanceTable = self
        for instance in all {
            guard case .failing = instance.shown, let expiry = instance.expiry,
                let renewal = instance.registered?.last, expiry <= now + (expiry - renewal) / 3
            else { continue }
            table.noteEnd(of: instance.name, by: .expiry, at: now)
        }
        return table.losses.crashed
    }

    // MARK: Changes

    /// Applies the settings; registered instances stay as far as the settings allow them.
    mutating func adopt(_ factory: TargetFactory) throws(Problem) {
        let settings: ServiceSettings = factory.settings
        changed.formUnion(services.keys)
        let definitions: [InstanceDefinition] =
            settings.definitions
            + (settings.upstream.map { [InstanceDefinition(.upstream, at: $0)] } ?? [])
        let wanted = Set<InstanceName>(definitions.map(InstanceName.init))
        var outgoing: [ServiceName: [LocalInstance]] = [:]
        for instance in all where instance.drain != .removed && !wanted.contains(instance.name) {
            if !instance.isRegistered {
                outgoing[instance.name.service, default: []].append(instance)
            } else if [instance.serving, instance.latest].contains(where: {
                (try? settings.checkRegistration(of: $0.definition)) == nil
            }) {
                remove(instance.name, by: .refusal)
            }
        }
        let succeeded = Set<ServiceName>(wanted.filter { self[$0] == nil }.map(\.service))
        for definition in definitions {
            try define(definition, nil, after: outgoing[definition.name] ?? [], factory)
        }
        for instance in outgoing.values.joined() {
            let staysOn: Bool = instance.isOutgoing || succeeded.contains(instance.name.service)
            if staysOn {
                self[instance.name]?.isOutgoing = true
            } else {
                remove(instance.name, by: .removal)
            }
        }
    }

    /// Adds or changes an instance that a client describes.
    mutating func register(_ registration: Registration, _ factory: TargetFactory, at now: Instant)
        throws(Problem)
    {
        let name = InstanceName(registration.definition)
        let former: LocalInstance? = self[name].flatMap { $0.drain == .removed ? nil : $0 }
        guard former?.isRegistered != false else { throw .instanceOfSettings(name) }
        try factory.settings.checkRegistration(of: registration.definition)
        try define(registration.definition, registration, after: [], factory)
        guard var instance = self[name] else { return }
        if former == nil { instance.servedSince = nil }
        instance.registered = (former?.registered?.first ?? now, now)
        instance.expiry = registration.timeToLive.map { now + $0 }
        instance.isReplacing =
            (registration.replaces || registration.replacesSettings) && instance.replacedBy == nil
        // A renewed instance keeps its place, so that a slow deploy does not replace a later one.
        if former == nil || (registration.replaces && registration.timeToLive == nil) {
            instance.number = 1 + (services[name.service]?.values.map(\.number).max() ?? 0)
        }
        self[name] = instance
    }

    private mutating func define(
        _ definition: InstanceDefinition,
        _ registration: Registration?,
        after outgoing: [LocalInstance],
        _ factory: TargetFactory
    ) throws(Problem) {
        let name = InstanceName(definition)
        guard var instance = self[name] else {
            let target: InstanceTarget = try factory.target(
                definition,
                registration,
                isSuccessor: !outgoing.isEmpty
            )
            self[name] = LocalInstance(target, number: 0)
            // An application that only gets another id stays drained.
            self[name]?.drain =
                outgoing.first { $0.serving.definition.url == definition.url }?.drain
            return
        }
        // A reload or a renewal must not bring a replaced instance back.
        let isAnew: Bool =
            instance.latest.definition.url != definition.url
            || (registration != nil && registration?.timeToLive == nil)
        let returns: Bool = instance.drain == .removed || (instance.replacedBy != nil && isAnew)
        try instance.redefine(definition, registration, factory)
        instance.isOutgoing = false
        if registration == nil {
            instance.number = 0
            instance.expiry = nil
            instance.isReplacing = false
        }
        self[name] = instance
        if returns { try resume(name, factory) }
    }

    /// Follows what the lookups of the instances' host names have found.
    mutating func followNames(_ factory: TargetFactory) throws(Problem) {
        for var instance in ofChanged where instance.drain != .removed {
            try instance.followNames(factory)
            self[instance.name] = instance
        }
    }

    /// Ends a drain; only a check that begins now makes the instance healthy.
    mutating func resume(_ name: InstanceName, _ factory: TargetFactory) throws(Problem) {
        guard var instance = self[name] else { return }
        instance.switchAddress(at: MonotonicClock.now)
        if instance.drain != nil { instance.serving.forgetHealth() }
        try factory.recheck(&instance.serving)
        instance.drain = nil
        instance.streamsEnd = nil
        self[name] = instance
    }

    mutating func remove(
        _ name: InstanceName,
        by end: InstanceExit,
        streamsEnd: Instant? = nil,
        at now: Instant = MonotonicClock.now
    ) {
        noteEnd(of: name, by: end, at: now)
        guard var instance = self[name] else { return }
        instance.drain = .removed
        instance.next = nil
        instance.expiry = nil
        instance.streamsEnd = [instance.streamsEnd, streamsEnd].compactMap(\.self).min()
        instance.serving.endChecks()
        self[name] = instance
    }

    /// Notes the loss of an instance that an earlier process had, unless the service is served.
    mutating func miss(_ name: InstanceName, by end: InstanceExit) {
        guard instances(of: name.service).allSatisfy({ $0.servedSince == nil }) else { return }
        let ending: InstanceLosses.Ending = end.isCrash ? .crash(name.id) : .stop
        losses.add(.init(ending: ending, time: UnixTime.now.seconds), of: name.service)
    }

    private mutating func noteEnd(of name: InstanceName, by end: InstanceExit, at now: Instant) {
        guard end != .removal, let instance = self[name], instance.isWanted else { return }
        // Another instance makes up for this one only if it has been healthy.
        let others: [Instant] = instances(of: name.service)
            .filter { $0.name != name && $0.isWanted }.compactMap(\.servedSince)
        let isCrash: Bool = end.isCrash && instance.drain == nil
        guard end.hasServed || instance.servedSince != nil else {
            if isCrash, others.isEmpty {
                losses.countCrash(of: name.service, hadServed: false, at: now)
            }
            return
        }
        // A registration may expire long after its successor has come.
        let renewal: Instant = instance.registered?.last ?? now
        guard isCrash ? others.allSatisfy({ $0 <= renewal }) : others.isEmpty else { return }
        if isCrash { losses.countCrash(of: name.service, hadServed: true, at: now) }
        let ending: InstanceLosses.Ending = isCrash ? .crash(name.id) : .stop
        losses.add(.init(ending: ending, time: UnixTime.now.seconds), of: name.service)
    }

    /// Does what follows from the checks, the open requests and the time.
    mutating func advance(to now: Instant) {
        if nextExpiry ?? .distantFuture <= now {
            let expiring: [LocalInstance] = all.filter { $0.expiry != nil }
            changed.formUnion(expiring.filter { $0.expiry ?? now <= now }.map(\.name.service))
            nextExpiry = expiring.compactMap(\.expiry).filter { $0 > now }.min()
        }
        // The drain of any instance at its address concerns the upstream.
        if has(.upstream) { changed.insert(.upstream) }
        for instance in ofChanged {
            if instance.next != nil { self[instance.name]?.switchAddress(at: now) }
            guard let expiry = instance.expiry, expiry <= now else { continue }
            let streamsEnd: Instant = now + Registration.standardStreamTime
            remove(instance.name, by: .expiry, streamsEnd: streamsEnd, at: now)
        }
        for instance in ofChanged where instance.isReplacing && instance.isConfirmed {
            replaceOlder(than: instance, at: now)
        }
        for (service, outgoing) in Dictionary(
            grouping: ofChanged.filter(\.isOutgoing),
            by: \.name.service
        ) {
            let areNeeded: Bool = awaitsSuccessor(service)
            for instance in outgoing where !areNeeded || instance.state != .healthy {
                remove(instance.name, by: .removal)
            }
        }
        for var instance in ofChanged {
            instance.refresh()
            if instance.servedSince == nil, instance.shown == .healthy {
                instance.servedSince = now
                losses.noteHealth(of: instance.name.service)
            }
            // The client that renews a replaced instance has to learn of that, and removes it.
            let isReplaced: Bool =
                instance.replacedBy != nil && instance.isRegistered && instance.expiry == nil
            let isOver: Bool = (instance.drain == .removed || isReplaced) && instance.open == 0
            self[instance.name] = isOver ? nil : instance
        }
        if self[.upstream] != nil, sharesUpstream(all.filter { $0.drain != nil }) {
            self[.upstream]?.serving.best.application.setDraining(true, streamsEnd: nil)
        }
    }

    private mutating func replaceOlder(than instance: LocalInstance, at now: Instant) {
        self[instance.name]?.isReplacing = false
        let limit: UInt64 = instance.serving.registration?.replaces == true ? instance.number : 1
        for var older in instances(of: instance.name.service)
        where older.number < limit && older.drain != .removed && older.replacedBy == nil {
            older.drain = .replaced(by: instance.name.id)
            older.isReplacing = false
            older.streamsEnd = instance.serving.registration.map { now + $0.streamTime }
            self[older.name] = older
        }
    }

    /// Whether the settings have instances in place of outgoing ones, and none is healthy yet.
    private func awaitsSuccessor(_ service: ServiceName) -> Bool {
        let successors: [LocalInstance] = instances(of: service).filter {
            !$0.isOutgoing && !$0.isRegistered && $0.drain == nil
        }
        return !successors.isEmpty && !successors.contains { $0.state == .healthy }
    }
}
