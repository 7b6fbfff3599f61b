// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import GatewayRequests
package import Memberlist
import Reactor
package import ServiceRouting
import TextForms
import Wire

/// One instance at one member.
package struct ServiceInstance: Equatable, Sendable {
    /// The state of the member if it is not alive, and otherwise that of its application.
    package enum Health: String, CaseIterable, Sendable {
        case healthy, starting, failing, draining, unknown, suspect, dead, left

        package init(_ state: ServiceState) {
            self =
                switch state {
                case .healthy: .healthy
                case .starting: .starting
                case .failing: .failing
                case .draining: .draining
                case .unknown: .unknown
                }
        }
    }

    /// In a `Service`, the metadata and the incarnation may be older than those in the roster.
    package let member: Member
    package let offer: ServiceOffer
    /// Whether this entry of a tag stands for instances whose record has not arrived.
    package let isSummary: Bool

    package init(member: Member, offer: ServiceOffer, isSummary: Bool = false) {
        self.member = member
        self.offer = offer
        self.isSummary = isSummary
    }

    package var health: Health {
        switch member.state {
        case .alive: Health(offer.state)
        case .suspect: .suspect
        case .dead: .dead
        case .left: .left
        }
    }

    /// Where other machines reach the application; `nil` if only its member does.
    ///
    /// The host is an IP address without brackets and zone, or a name. Never connect to it: any
    /// member can announce any address.
    package var endpoint: (host: String, port: UInt16)? {
        guard let endpoint = offer.endpoint else { return nil }
        return (endpoint.host ?? member.host, endpoint.port)
    }
}

/// The instances of one service, by the bytes of their members' names, and then by their ids.
package struct Service: Sendable {
    package let name: ServiceName
    package let instances: [ServiceInstance]
    package let healthy: [ServiceInstance]
    /// The instances that the proxy can use.
    package let candidates: Candidates
    private let tcpCandidates: Candidates
    /// The instances that are drained, or whose member is suspect or has ended.
    fileprivate let withdrawn: [ServiceInstance]

    init(_ name: ServiceName, instances: [ServiceInstance]) {
        self.name = name
        self.instances = instances
        healthy = instances.filter { $0.health == .healthy }
        withdrawn = instances.filter {
            $0.offer.state == .draining || $0.offer.state == .healthy && $0.member.state != .alive
        }
        candidates = Self.candidates(among: instances, isTCP: false)
        tcpCandidates = Self.candidates(among: instances, isTCP: true)
    }

    /// Suspects are the last resort: a member that returns from a cut accuses all the others, and
    /// they need a moment to refute that.
    private static func candidates(among instances: [ServiceInstance], isTCP: Bool) -> Candidates {
        func candidates(withSuspects: Bool) -> Candidates {
            let chosen: [ServiceInstance] = instances.filter {
                $0.member.state == .alive || withSuspects && $0.member.state == .suspect
            }
            return Candidates(offers: chosen.map { ($0.member.name, $0.offer) }, isTCP: isTCP)
        }
        let alive: Candidates = candidates(withSuspects: false)
        return alive.isEmpty ? candidates(withSuspects: true) : alive
    }

    /// The instances for a forward, or those for the proxy.
    package subscript(isTCP isTCP: Bool) -> Candidates { isTCP ? tcpCandidates : candidates }
}

/// The services that the members of one snapshot announce; `Roster` keeps the latest.
package final class ServiceCatalog: Sendable {
    private typealias Sources = (members: NameMap<Member>, held: NameMap<CachedServiceRecord>)

    /// The version of the roster.
    package let version: UInt64
    /// False while the node has not found its cluster, so that instances may be missing.
    package let isComplete: Bool
    /// See `RosterSnapshot.doubt`.
    package let doubt: Problem?
    /// The members that are alive or suspect, and whose latest record has not arrived.
    package let behind: [MemberServices]
    /// False for an observer and a node without lanes, which read only tags.
    package let fetchesRecords: Bool
    let members: NameMap<MemberServices>
    /// Set for good once the node has fetched the records that it found when it joined.
    package let hasCaughtUp: Bool
    private let index: ServiceIndex
    private let behindByName: NameMap<MemberServices>
    /// The members that have `MemberServices.outstanding`.
    private let returned: [MemberServices]
    /// What this catalogue was made of, so that the next one finds what has changed.
    private let sources: Sources

    /// Reads only the members that differ from `previous`.
    init(_ roster: RosterSnapshot, _ records: RecordStore.Contents, after previous: ServiceCatalog?)
    {
        let snapshot: MemberSnapshot = roster.snapshot
        var members: NameMap<MemberServices> = previous?.members ?? NameMap()
        let changes = Self.update(&members, to: snapshot, records, since: previous?.sources)
        var index: ServiceIndex = previous?.index ?? ServiceIndex()
        index.apply(changes)
        var behind: NameMap<MemberServices> = previous?.behindByName ?? NameMap()
        for (name, _, after) in changes {
            behind[name] = after.flatMap { $0.known.isBehind && $0.member.isPresent ? $0 : nil }
        }
        (self.members, self.index, behindByName, self.behind) = (
            members, index, behind, behind.values
        )
        returned = ((previous?.returned ?? []) + changes.compactMap(\.after)).filter {
            $0.outstanding.map { MonotonicClock.now < $0.end } == true
                && members[MemberName($0.member.name)] === $0
        }
        sources = (snapshot.byName, records.held)
        version = snapshot.version
        (isComplete, doubt) = (roster.isComplete, roster.doubt)
        fetchesRecords = records.fetches
        let isFetching: Bool = self.behind.contains { $0.isAwaited && $0.held.record == nil }
        hasCaughtUp =
            previous?.hasCaughtUp == true || records.fetches && roster.isComplete && !isFetching
    }

    /// Reads anew the members whose entry or record differs from `former`, and returns the changes.
    private static func update(
        _ members: inout NameMap<MemberServices>,
        to snapshot: MemberSnapshot,
        _ records: RecordStore.Contents,
        since former: Sources?
    ) -> [MemberServicesChange] {
        var names: [MemberName] = [MemberName(snapshot.localName)]
        names += snapshot.byName.changes(since: former?.members ?? NameMap()).map(\.name)
        names += records.held.changes(since: former?.held ?? NameMap()).map(\.name)
        return names.compactMap { name in
            let (before, member) = (members[name], snapshot.byName[name])
            let isCurrent: Bool? = member.map { before?.isCurrent(for: $0, records) == true }
            if isCurrent ?? (before == nil) { return nil }
            let after = member.map {
                MemberServices($0, isLocal: snapshot.isLocal($0), records, after: before)
            }
            members[name] = after
            return (name, before, after)
        }
    }

    /// All services, by name.
    package var services: [Service] { index.names.sorted().compactMap { index[$0] } }

    /// The hostnames that the instances of living members announce, each once; the oldest first.
    package var hostnames: [HostnameClaims.Claim] {
        Self.hostnames(of: members.values.filter(\.member.isPresent).flatMap(\.announcing))
    }

    package func hostnames(of member: String) -> [HostnameClaims.Claim] {
        Self.hostnames(of: members[MemberName(member)]?.announcing ?? [])
    }

    private static func hostnames(of offers: [ServiceOffer]) -> [HostnameClaims.Claim] {
        var seen: Set<HostnameClaims.Claim> = []
        return offers.sorted { ($0.sinceUnixSeconds, $0.name) < ($1.sinceUnixSeconds, $1.name) }
            .flatMap { offer in offer.hostnames.map { HostnameClaims.Claim($0, by: offer.name) } }
            .filter { seen.insert($0).inserted }
    }

    /// `nil` if no member is known to have the service.
    package subscript(name: ServiceName) -> Service? { index[name] }

    /// Finds a service for a request, by what the client has written.
    ///
    /// Throws 404 with the nearest name, or 503 if only a missing record can have a healthy
    /// instance.
    package func service(named text: String) throws(Problem) -> Service {
        let name: ServiceName? = ServiceName(text)
        let service: Service? = name.flatMap { index[$0] }
        if let name, service?.healthy.isEmpty != false, mayHide(name) { throw notKnown(name) }
        if let service { return service }
        throw doubt ?? .noSuchService(text, among: index.names.map(\.text))
    }

    package func service(_ name: ServiceName) throws(Problem) -> Service {
        if let service = index[name], !service.healthy.isEmpty { return service }
        return try service(named: name.text)
    }

    /// The same for a list of instances, which needs no healthy one.
    package func listed(_ text: String) throws(Problem) -> Service {
        if let service = ServiceName(text).flatMap({ index[$0] }) { return service }
        return try service(named: text)
    }

    /// Whether a member may have a healthy instance although neither tag nor record shows it.
    package func mayHide(_ name: ServiceName) -> Bool {
        behind.contains { $0.known.mayHide(name) } || !forgetful(of: name).isEmpty
    }

    /// The members that had the service before their restart, and do not list it yet.
    func forgetful(of name: ServiceName) -> [MemberServices] {
        returned.filter {
            $0.known.services[name] == nil && $0.outstanding?.offers(of: name).isEmpty == false
        }
    }

    /// The instances that have served, and take no requests now; a restart may be the cause.
    package func interrupted(_ name: ServiceName) -> [ServiceInstance] {
        returned.reduce(index[name]?.withdrawn ?? []) { all, entry in
            all
                + (entry.outstanding?.offers(of: name) ?? []).map {
                    ServiceInstance(member: entry.member, offer: $0)
                }
        }
    }

    /// Whether the member had the instance before its restart, and does not serve it again yet.
    package func isOutstanding(_ key: InstanceKey, of name: ServiceName) -> Bool {
        members[MemberName(key.member)]?.outstanding?.offers(of: name).contains { $0.id == key.id }
            == true
    }

    /// The members whose record, which has the ids of their instances, may come at any moment.
    package func unnamed(in name: ServiceName) -> [String] {
        let late: [MemberServices] = behind.filter {
            $0.isAwaited && ($0.known.summarised.contains(name) || $0.known.mayHide(name))
        }
        let away: [ServiceInstance]? = index[name]?.withdrawn.filter {
            $0.isSummary && !$0.member.isPresent
        }
        return late.map(\.member.name) + (away ?? []).map(\.member.name)
    }

    /// When `mayHide` next changes without a new catalogue; `nil` for never.
    package var validUntil: Instant? {
        returned.compactMap(\.outstanding?.end).filter { MonotonicClock.now < $0 }.min()
    }

    /// The members that may have other instances of the service than the catalogue shows.
    package func unknownMembers(of name: ServiceName) -> [String] {
        let late: [MemberServices] = behind.filter { $0.known.mayDiffer(in: name) }
        return (late + forgetful(of: name).filter { !$0.known.mayDiffer(in: name) }).map(
            \.member.name
        )
    }

    /// Whether this node knows which members have the service as well as the other nodes do.
    ///
    /// Otherwise it would give a key to another owner than they do.
    package func knowsMembers(of name: ServiceName) -> Bool {
        isComplete && (hasCaughtUp || !mayHide(name))
    }

    package func notKnown(_ name: ServiceName) -> Problem {
        isComplete ? .instancesNotKnown(name, at: unknownMembers(of: name)) : .membersNotKnown
    }
}

extension [ServiceInstance] {
    /// The names of the members of a sorted list, each once.
    var memberNames: [String] {
        var names: [String] = []
        for instance in self where names.last?.hasSameBytes(as: instance.member.name) != true {
            names.append(instance.member.name)
        }
        return names
    }

    var byMember: [String: [ServiceInstance]] { Dictionary(grouping: self, by: \.member.name) }
}

extension Member {
    /// The IP address without brackets and zone.
    package var host: String {
        HostPort(authority: address).host.trimmed { $0 == "[" || $0 == "]" }.part(before: "%")
    }
}
