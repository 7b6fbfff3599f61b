// SPDX-License-Identifier: Apache-2.0

import Findings
package import Memberlist
package import ServiceRouting
import Wire

/// The instances of one member; catalogues share it until the member or its record changes.
package final class MemberServices: Sendable {
    package let member: Member
    package let known: KnownOffers
    package let held: CachedServiceRecord
    /// Whether the record that the tag names is expected at any moment.
    package let isAwaited: Bool
    private let isLocal: Bool
    private let own: [ServiceOffer]?

    init(_ member: Member, isLocal: Bool, _ records: RecordStore.Contents) {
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
        isAwaited =
            known.isBehind && member.isPresent && member.hasLanes && records.fetches
            && held.fault == nil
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

/// A member whose entry differs between two catalogues.
typealias MemberServicesChange = NameMap<MemberServices>.Change
