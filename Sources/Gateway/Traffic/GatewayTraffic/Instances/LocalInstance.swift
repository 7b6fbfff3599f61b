// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
import ServiceRouting

/// Names one instance of this node.
struct InstanceName: Hashable, Sendable {
    static let upstream = InstanceName(.upstream, .standard)

    let service: ServiceName
    let id: InstanceID

    init(_ service: ServiceName, _ id: InstanceID) { (self.service, self.id) = (service, id) }

    init(_ definition: InstanceDefinition) { self.init(definition.name, definition.id) }
}

/// One instance of this node, with the state that outlives changes of its definition.
struct LocalInstance: Sendable {
    /// Why an instance gets no new requests.
    enum Drain: Equatable, Sendable {
        /// Ends with `resume`, and with a restart unless it persists.
        case asked(persists: Bool)
        case replaced(by: InstanceID)
        /// The instance is no longer announced, and is forgotten after its last request.
        case removed
    }

    /// Orders the registrations; 0 for an instance of the settings.
    var number: UInt64
    var serving: InstanceTarget
    /// A changed address, until its check passes.
    var next: InstanceTarget?
    var drain: Drain? { didSet { if drain != oldValue { isOutForStop = false } } }
    /// Whether only the node's stop has drained the instance, which still serves sticky clients.
    var isOutForStop: Bool = false
    /// When the streams of a drained instance are ended; `nil` for never.
    var streamsEnd: Instant?
    /// Whether the instance drains the older ones as soon as it is healthy.
    var isReplacing: Bool = false
    /// Whether the settings no longer have the instance, which serves until another is healthy.
    var isOutgoing: Bool = false
    var expiry: Instant?
    /// When a client registered the instance, and when it last renewed that.
    var registered: (first: Instant, last: Instant)?
    /// When the instance was first healthy; `nil` if it has not been since the node's start.
    var servedSince: Instant?
    /// The applications of former addresses, until their last request.
    private var former: [Application] = []
    /// `state` as it was last announced, and since when it holds.
    private(set) var shown: ServiceState = .starting
    private var sinceUnixSeconds: Int64 = UnixTime.now.seconds

    init(_ serving: InstanceTarget, number: UInt64) {
        self.serving = serving
        self.number = number
    }

    var name: InstanceName { InstanceName(serving.definition) }
    var latest: InstanceTarget { next ?? serving }
    var isRegistered: Bool { serving.registration != nil }
    var state: ServiceState { drain == nil ? serving.state : .draining }
    var open: Int { (former + serving.applications).reduce(0) { $0 + $1.open } }
    /// The applications at all addresses: former ones, the present one, and the next.
    var applications: [Application] { former + serving.applications + (next?.applications ?? []) }
    var hasFormerRequests: Bool { !former.isEmpty }
    var replacedBy: InstanceID? { if case .replaced(let id) = drain { id } else { nil } }
    /// False if an operator or a deploy has taken the instance out for good.
    var isWanted: Bool { drain == nil || drain == .asked(persists: false) }
    /// Whether the instance takes requests at its latest address, by its present check.
    var isConfirmed: Bool { drain == nil && next == nil && serving.isConfirmed }

    func offer(isAlone: Bool, gossipHost: String?) -> ServiceOffer {
        var offer: ServiceOffer = serving.definition.offer(
            shown,
            since: sinceUnixSeconds,
            isAlone: isAlone,
            gossipHost: gossipHost
        )
        offer.isRedirected = shown == .healthy && serving.best.result == .passed(byRedirect: true)
        offer.nameTrouble = shown == .healthy ? serving.nameTrouble : nil
        offer.isOutdated = shown == .healthy && next?.failure != nil
        return offer
    }

    /// Applies a definition; another address waits in `next` for its check.
    mutating func redefine(
        _ definition: InstanceDefinition,
        _ registration: Registration?,
        _ factory: TargetFactory
    ) throws(Problem) {
        if definition.url == serving.definition.url {
            let before: [Application] = serving.applications
            try factory.update(&serving, to: definition, registration)
            retire(unusedOf: before)
            next = nil
        } else if var pending = next, definition.url == pending.definition.url {
            try factory.update(&pending, to: definition, registration)
            next = pending
        } else {
            next = try factory.target(definition, registration, isSuccessor: true)
        }
    }

    /// Follows what the lookups of its host names have found.
    mutating func followNames(_ factory: TargetFactory) throws(Problem) {
        let before: [Application] = serving.applications
        try factory.followName(&serving)
        retire(unusedOf: before)
        guard var pending = next else { return }
        try factory.followName(&pending)
        next = pending
    }

    /// Switches to the next address if it is healthy, or if the present one is of no use.
    mutating func switchAddress(at now: Instant) {
        let works: Bool = [.starting, .healthy, .failing(.busy)].contains(serving.state)
        let isNeeded: Bool = works && drain != .removed && replacedBy == nil
        guard let pending = next, pending.isConfirmed || !isNeeded else { return }
        let before: [Application] = exchange(&serving, with: pending).applications
        retire(unusedOf: before, streamsEnd: pending.registration.map { now + $0.streamTime })
        next = nil
        if name == .upstream { serving.endChecks() }
        // Balancers forget the errors of the former address only for another value.
        sinceUnixSeconds = max(sinceUnixSeconds + 1, UnixTime.now.seconds)
    }

    private mutating func retire(unusedOf applications: [Application], streamsEnd: Instant? = nil) {
        for application in applications
        where !serving.replicas.contains(where: { $0.application === application }) {
            application.setDraining(true, streamsEnd: streamsEnd)
            former.append(application)
        }
    }

    /// Resets the connections to a server that its check rejects, such as a demoted primary.
    ///
    /// Without another instance they stay, because the fault may lie with the check.
    func moveConnections(among roster: Roster) {
        let rejected: [InstanceReplica] = serving.replicas.filter {
            $0.health.state == .failing(.command)
        }
        guard !serving.definition.speaksHTTP, !rejected.isEmpty,
            let all = roster.servicesSoFar[name.service]?.instances
        else { return }
        // The list may still have this instance as healthy.
        let others: [ServiceInstance] = all.filter {
            $0.member.name != roster.localName || ($0.offer.id ?? .standard) != name.id
        }
        guard state == .healthy || others.contains(where: { $0.health == .healthy }) else { return }
        for replica in rejected { replica.application.endRequests { _ in false } }
    }

    /// Brings the announced state and the applications up to date.
    mutating func refresh() {
        for application in serving.applications {
            application.setDraining(drain != nil, streamsEnd: drain == nil ? nil : streamsEnd)
        }
        former.removeAll { $0.open == 0 }
        if drain != nil, let streamsEnd {
            for application in former { application.setDraining(true, streamsEnd: streamsEnd) }
        }
        if state.isNews(after: shown) { sinceUnixSeconds = UnixTime.now.seconds }
        shown = state
    }
}
