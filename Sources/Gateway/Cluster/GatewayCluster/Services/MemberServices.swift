// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberTraits
package import Memberlist
import Messaging
import Reactor
package import ServiceRouting
import Wire

/// The instances of one member; catalogues share it until the member or its record changes.
package final class MemberServices: Sendable {
    package let member: Member
    package let known: KnownOffers
    package let held: CachedServiceRecord
    /// Whether the record that the tag names is expected at any moment.
    package let isAwaited: Bool
    /// What the member offered before its restart, and has not offered again; `nil` if nothing.
    let outstanding: OutstandingOffers?
    /// The instances that have hostnames.
    let announcing: [ServiceOffer]
    private let isLocal: Bool
    private let own: [ServiceOffer]?

    init(
        _ member: Member,
        isLocal: Bool,
        _ records: RecordStore.Contents,
        after former: MemberServices? = nil
    ) {
        self.member = member
        self.isLocal = isLocal
        let held: CachedServiceRecord =
            records.held[MemberName(member.name)] ?? CachedServiceRecord()
        self.held = held
        own = isLocal ? records.own : nil
        known =
            own.map { KnownOffers($0) }
            ?? KnownOffers(
                tag: member.parsedTags[.services] ?? "",
                record: held.record
            )
        announcing = known.services.values.joined().filter { !$0.hostnames.isEmpty }
        isAwaited =
            known.isBehind && member.isPresent && member.hasLanes && records.fetches
            && held.fault == nil
        outstanding = former.flatMap { [known] in OutstandingOffers(of: member, known, after: $0) }
    }

    func isCurrent(for member: Member, _ records: RecordStore.Contents) -> Bool {
        guard member == self.member else { return false }
        if isLocal { return own == records.own }
        return known.stamp == nil
            || held == records.held[MemberName(member.name)] ?? CachedServiceRecord()
    }

    package func instances(of name: ServiceName) -> [ServiceInstance] {
        let isSummary: Bool = known.summarised.contains(name)
        return (known.services[name] ?? []).map {
            ServiceInstance(member: member, offer: $0, isSummary: isSummary)
        }
    }

    /// Whether the instances of the service are the same, apart from their member's metadata.
    func agrees(with other: MemberServices, on name: ServiceName) -> Bool {
        member.state == other.member.state && member.address == other.member.address
            && member.sinceUnixMilliseconds == other.member.sinceUnixMilliseconds
            && known.services[name] == other.known.services[name]
            && known.summarised.contains(name) == other.known.summarised.contains(name)
    }
}

/// The instances that a member had before its restart, while its new process may still get them.
///
/// A node without a journal loses its registrations, and its applications renew them a moment
/// later. Until then, "no member has the service" would be more than this node knows.
struct OutstandingOffers: Sendable {
    let end: Instant
    private let services: [ServiceName: [ServiceOffer]]

    fileprivate init?(of member: Member, _ known: KnownOffers, after former: MemberServices) {
        func isRunning(_ member: Member) -> Bool {
            member.isPresent && member.parsedTags.duties.ending == nil
        }
        let now: Instant = MonotonicClock.now
        let isBack: Bool = !isRunning(former.member) && !former.member.isGone
        guard isRunning(member), isBack || former.outstanding != nil else { return nil }
        end = former.outstanding?.end ?? now + Startup.limit
        services = (former.outstanding?.services ?? former.known.services)
            .mapValues { offers in
                offers.filter {
                    ($0.state == .healthy || $0.state == .draining) && !known.hasChecked($0)
                }
            }
            .filter { !$1.isEmpty }
        guard now < end, !services.isEmpty else { return nil }
    }

    /// Empty after `end`.
    func offers(of name: ServiceName) -> [ServiceOffer] {
        MonotonicClock.now < end ? services[name] ?? [] : []
    }
}

extension KnownOffers {
    /// Whether the instance of an earlier process is listed again, with the result of a check.
    fileprivate func hasChecked(_ former: ServiceOffer) -> Bool {
        guard !summarised.contains(former.name) else { return false }
        return services[former.name]?.contains {
            $0.state != .starting && ($0.id == former.id || $0.id == nil || former.id == nil)
        } == true
    }
}

/// A member whose entry differs between two catalogues.
typealias MemberServicesChange = NameMap<MemberServices>.Change
