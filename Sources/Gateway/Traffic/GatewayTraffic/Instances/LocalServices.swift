// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Logging
import Messaging
import Reactor
import ServiceRouting
import Synchronization

/// Owns the `InstanceTable`: announces, stores and logs its changes, and hands requests to it.
final class LocalServices: NodeFeature {
    typealias Condition = @Sendable (InstanceTable) -> Bool

    private struct State: Sendable {
        /// `nil` until the first settings have come.
        var settings: ServiceSettings?
        var table = InstanceTable()
        /// `nil` while the node has rules, and does not know its instances yet.
        var access: ServiceAccess? = ServiceAccess()
        /// The services in the last warning about rules without an instance.
        var mismatched: Set<String> = []
        var offers = OfferList()
        /// `nil` until the node begins to end.
        var finalDrain: FinalDrain?
        var waiters: [ObjectIdentifier: (waiter: Waiter<Void>, condition: Condition)] = [:]
    }

    /// How long a start waits for the first checks; a TCP check listens for 250 ms.
    private static let firstCheckTime: Duration = .milliseconds(400)

    /// `nil` without a journal.
    let store: InstanceStore?
    private let state = Mutex(State())
    let announcer: ServiceAnnouncer
    /// Gives its limits and counts to the instances; `nil` for a node that proxies no requests.
    let proxy: ProxyBackend?
    let openRequests: OpenRequests
    private let access: NodeAccess
    private let roster: Roster
    private let logger: Logger
    /// The services that the next advance must look at.
    private let news = Mutex<Set<ServiceName>>([])
    private let alarm = Alarm()
    private let tagAlarm = Alarm()
    private let hasTagRules = Atomic<Bool>(false)
    private let isEnding = Atomic<Bool>(false)
    let admissions = AdmissionCache()
    let siteNames = SiteNames()
    let loops: TrafficLoops
    private let denials = RepeatedWarning()

    init(
        _ access: NodeAccess,
        _ parts: TrafficFeature.Parts,
        _ announcer: ServiceAnnouncer,
        logger: Logger
    ) {
        self.announcer = announcer
        proxy = parts.proxy.map { ProxyBackend($0, of: access.roster.localName) }
        if let loop = access.node.loops.first { proxy?.run(on: loop) }
        loops = proxy?.loops ?? TrafficLoops()
        store = parts.instances
        self.logger = logger
        self.access = access
        roster = access.roster
        openRequests = access.openRequests
        if parts.hasServiceRules { state.withLock { $0.access = nil } }
        // Members may call the upstream before the settings come; those report a failure.
        var first = ServiceSettings()
        first.upstream = proxy?.settings.upstream
        first.trust = proxy?.settings.trust
        guard let factory = factory(first) else { return }
        state.withLock { try? $0.table.adopt(factory) }
    }

    /// The ids of instances that have expired without a successor, by service.
    var expired: [ServiceName: InstanceID] { table.unrenewed(at: MonotonicClock.now) }

    var table: InstanceTable { state.withLock { $0.table } }
    var settings: ServiceSettings? { state.withLock { $0.settings } }

    private func factory(_ settings: ServiceSettings?) -> TargetFactory? {
        guard let proxy, let settings else { return nil }
        return TargetFactory(
            proxy: proxy,
            settings: settings,
            siteNames: siteNames,
            whenChecked: { [weak self] name, check, result in
                self?.note(result, of: name) { $0.check === check }
            },
            whenReported: { [weak self] in self?.hear($2, of: $1, at: $0) }
        )
    }

    private func hear(
        _ event: Application.Event,
        of application: Application,
        at name: InstanceName
    ) {
        switch event {
        case .drained, .nameChanged: advance(name.service)
        case .refused(let error) where application.backend.folder == nil:
            note(CheckResult(error), of: name) { $0.application === application && $0.check != nil }
            fallthrough
        case .refused, .closed:
            table[name]?.serving.replicas.first { $0.application === application }?.check?.doubt()
        }
    }

    func add(to router: inout Router) {
        DrainRoute(roster: roster, services: self).add(to: &router)
    }

    func add(to methods: inout PeerMethods) {
        if proxy != nil { methods.onStreamed(.proxy, takeForUpstream) }
        methods.onStreamed(.service, take)
    }

    // MARK: Changes

    /// Applies the settings, and the first time also what the journal has.
    func adopt(_ settings: ServiceSettings) throws(Problem) {
        guard let factory = factory(settings) else { return }
        try state.withLock { state throws(Problem) in
            admissions.invalidate()
            var table: InstanceTable = state.table
            try table.adopt(factory)
            if state.settings == nil {
                store?.restore(into: &table, factory, at: MonotonicClock.now, logger)
            }
            try commit(table, with: settings, &state)
        }
        proxy?.streams.set(settings.streams)
    }

    /// Makes a change that a client asks for; if anything refuses it, nothing changes.
    func change(_ body: (inout InstanceTable, TargetFactory) throws(Problem) -> Void)
        throws(Problem)
    {
        try state.withLock { state throws(Problem) in
            guard let factory = factory(state.settings) else { throw .nodeNotReached }
            admissions.invalidate()
            var table: InstanceTable = state.table
            try body(&table, factory)
            try commit(table, with: factory.settings, &state)
        }
    }

    /// Ends the loss of a service at the operator's word; returns whether there was one.
    func retire(_ service: ServiceName) -> Bool {
        var wasLost: Bool = false
        try? change { table, _ in wasLost = table.losses.retire(service) }
        return wasLost
    }

    /// Registers an instance, or renews it; returns whether it is new.
    func register(_ registration: Registration) throws(Problem) -> Bool {
        let name = InstanceName(registration.definition)
        let now: Instant = MonotonicClock.now
        let isRenewal: Bool = state.withLock { state in
            guard let time = registration.timeToLive, state.table[name]?.expiry != nil,
                state.table[name]?.latest.registration?.body == registration.body
            else { return false }
            state.table[name]?.expiry = now + time
            state.table[name]?.registered?.last = now
            return true
        }
        guard !isRenewal else { return false }
        guard state.withLock({ $0.finalDrain?.ending != .leave }) else {
            throw .server(.shuttingDown)
        }
        var isNew: Bool = false
        try change { table, factory throws(Problem) in
            isNew = table[name].map { $0.drain == .removed } ?? true
            try table.register(registration, factory, at: now)
        }
        return isNew
    }

    private func note(
        _ result: CheckResult,
        of name: InstanceName,
        at matches: (InstanceReplica) -> Bool
    ) {
        let now: Instant = MonotonicClock.now
        let isNews: Bool = state.withLock { state in
            guard var instance = state.table[name] else { return false }
            let former: [ServiceState] = instance.serving.replicas.map(\.health.state)
            defer {
                if instance.serving.replicas.map(\.health.state) == former {
                    state.table.touch(instance)
                } else {
                    admissions.invalidate()
                    state.table[name] = instance
                    InstanceLog(logger: logger).logHealth(ofReplicasIn: instance, after: former)
                }
            }
            if instance.serving.note(result, at: now, where: matches) { return true }
            guard instance.next?.note(result, at: now, where: matches) == true else { return false }
            InstanceLog(logger: logger).logFailure(ofNext: instance.latest)
            return true
        }
        if isNews { advance(name.service) }
        if case .failed(.command, _) = result { table[name]?.moveConnections(among: roster) }
    }

    /// Advances the table on another thread, once for all news until then.
    private func advance(_ service: ServiceName? = nil, at time: Instant = .origin) {
        if let service { news.withLock { _ = $0.insert(service) } }
        alarm.set(to: time) { [weak self] in self?.followNews() }
    }

    private func followNews() {
        let services: Set<ServiceName> = news.withLock { exchange(&$0, with: []) }
        do {
            try change { table, factory throws(Problem) in
                table.changed.formUnion(services)
                try table.followNames(factory)
            }
        } catch {
            news.withLock { $0.formUnion(services) }
        }
    }

    /// The caller holds the lock, so that an older state never replaces a newer one.
    private func commit(
        _ changed: InstanceTable,
        with settings: ServiceSettings,
        _ state: inout State
    ) throws(Problem) {
        var table: InstanceTable = changed
        let now: Instant = MonotonicClock.now
        state.finalDrain?.apply(to: &table, roster)
        table.advance(to: now)
        var offers: OfferList = state.offers
        if offers.update(from: table, gossipHost: settings.gossipHost) {
            // What a name resolves to must not keep the node from announcing its instances.
            try announcer.announce(
                announcer.hasRoom(for: offers.all)
                    ? offers.all : table.fewerOffers(gossipHost: settings.gossipHost)
            )
        }
        if table.losses.byService != state.table.losses.byService {
            announcer.announce(losses: table.losses.facts)
        }
        let (before, after) = (state.table.part(table.changed), table.part(table.changed))
        InstanceLog(logger: logger).logChanges(from: before, to: after, at: now)
        // Neither the start nor the stop of the node is a change of its instances.
        if state.settings != nil, state.finalDrain == nil {
            after.changes(since: before).forEach(access.record)
        }
        store?.save(table)
        table.changed = []
        state.table = table
        state.offers = offers
        state.settings = settings
        apply(settings.rules, &state)
        for (waiter, holds) in state.waiters.values where holds(table) { waiter.finish(with: ()) }
        // An overtaken alarm sleeps on, so distant ones would pile up.
        guard let expiry = table.nextExpiry else { return }
        advance(at: min(expiry, now + .seconds(30)))
    }

    // MARK: Waiting

    /// Returns when the condition holds, or after the timeout.
    func wait(atMost timeout: Duration, until condition: @escaping Condition) async {
        let waiter = Waiter<Void>()
        state.withLock { $0.waiters[waiter.id] = (waiter, condition) }
        advance()
        _ = await waiter.wait(within: timeout)
        state.withLock { $0.waiters[waiter.id] = nil }
    }

    func awaitFirstChecks() async {
        await wait(atMost: Self.firstCheckTime) { table in
            table.announced.joined().allSatisfy { $0.state != .starting }
        }
        await announcer.awaitGossip()
    }

    /// Begins the `FinalDrain`, and waits until the members have heard it.
    func drain(for ending: MemberEnding) async {
        isEnding.store(true, ordering: .relaxed)
        let hasServices: Bool = state.withLock { state in
            if state.finalDrain?.ending != .leave { state.finalDrain = FinalDrain(ending) }
            return !state.offers.all.isEmpty
        }
        guard hasServices else { return }
        try? change { _, _ in }
        await announcer.awaitGossip()
    }

    /// Ends the WebSockets, event streams and forwarded connections of all instances.
    func endStreams() {
        for application in table.all.flatMap(\.applications) { application.endStreams() }
    }

    /// Ends the checks; the journal keeps what it has.
    func stop() {
        _ = state.withLock { exchange(&$0, with: State()) }
        admissions.invalidate()
    }

    // MARK: Requests

    /// Chooses the application for a member's request or connection; every route passes here.
    ///
    /// `instance` gets the entry for `admissions`, if the caller is this node.
    func admit(
        _ caller: String,
        to target: ServiceCall.Target,
        speaksHTTP: Bool,
        noting instance: RouteInstance? = nil
    )
        throws(ProxyRefusal) -> Application.Admission
    {
        let service: ServiceName = target.service
        var entry: AdmissionCache.Entry?
        var access: ServiceAccess?
        // The request is counted under the lock, so that no drain and no new rule can miss it.
        let request: Application.Admission? = state.withLock { state in
            access = state.access
            let choice = state.table.application(for: service, target.id, speaksHTTP: speaksHTTP)
            guard let (chosen, isCertain) = choice else { return nil }
            if isCertain { entry = admissions.entry(for: chosen) }
            return Application.Admission(at: chosen)
        }
        guard let access else {
            throw ProxyRefusal(.unreachable, "It is starting; try again.")
        }
        guard request != nil || access.rules[service] != nil else { throw absence(of: service) }
        guard access.allows(caller, to: service, speaksHTTP: speaksHTTP, roster) else {
            throw deny(caller, by: service, "the service")
        }
        guard let request else { throw absence(of: service) }
        if let other = access.sharedRule(against: caller, at: request.application, roster) {
            throw deny(caller, by: other, "another service at the same address")
        }
        instance?.admission.withLock { [entry] in $0 = entry }
        return request
    }

    /// Returns those of each service's callers that the rules would refuse.
    func refused(among callers: [String: Set<String>]) -> [String: [String]] {
        let (access, table) = state.withLock { ($0.access, $0.table) }
        return access?.refused(among: callers, at: table, roster) ?? [:]
    }

    func open(among services: Set<String>) -> [String] {
        guard !services.isEmpty else { return [] }
        let (access, table) = state.withLock { ($0.access, $0.table) }
        return access?.open(among: services, at: table) ?? []
    }

    private func absence(of service: ServiceName) -> ProxyRefusal {
        ProxyRefusal(
            service == .upstream ? .noUpstream : .unreachable,
            table.isDraining(service)
                ? "Its instance of the service is draining; try again."
                : "It no longer has the service; try again."
        )
    }

    private func deny(_ caller: String, by service: ServiceName, _ object: String)
        -> ProxyRefusal
    {
        proxy?.counts.denied.increment()
        if denials.isDue("\(service) \(caller)") {
            InstanceLog(logger: logger).logDenial(of: caller, at: service)
        }
        return ProxyRefusal(forbidding: .member, "It does not allow this member to reach \(object)")
    }

    /// Applies the rules that name tags to open requests, soon; a member may have lost its tag.
    func membersChanged() {
        if isEnding.load(ordering: .relaxed) { advance() }
        guard hasTagRules.load(ordering: .relaxed) else { return }
        admissions.invalidate()
        tagAlarm.set(to: MonotonicClock.now + .milliseconds(250)) { [weak self] in
            guard let self else { return }
            state.withLock { endDeniedRequests($0) }
        }
    }

    private func endDeniedRequests(_ state: State) {
        guard let access = state.access else { return }
        for instance in state.table.all {
            for application in instance.applications {
                application.endRequests { [roster, service = instance.name.service] in
                    access.allows($0, to: service, speaksHTTP: application.speaksHTTP, roster)
                        && access.sharedRule(against: $0, at: application, roster) == nil
                }
            }
        }
    }

    private func apply(_ rules: [ServiceName: MemberRule], _ state: inout State) {
        let access = ServiceAccess(rules, for: state.table)
        hasTagRules.store(rules.values.contains(where: \.hasTags), ordering: .relaxed)
        if exchange(&state.access, with: access) != access { endDeniedRequests(state) }
        let (unused, open): ([String], [String]) = access.mismatch(in: state.table) ?? ([], [])
        let names = Set<String>(unused + open)
        guard !names.isSubset(of: exchange(&state.mismatched, with: names)) else { return }
        InstanceLog(logger: logger).logMismatch(unusedRules: unused, openServices: open)
    }
}
