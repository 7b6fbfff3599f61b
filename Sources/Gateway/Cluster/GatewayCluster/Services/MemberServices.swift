// SPDX-License-Identifier: Apache-2.0

package import Memberlist
import Messaging
package import ServiceRouting
import TextForms

/// The instances of one member; catalogues share it until the member or its record changes.
package final class MemberServices: Sendable {
    package let member: Member
    package let known: KnownOffers
    package let held: HeldRecord
    /// Whether the record that the tag names is expected at any moment.
    package let isAwaited: Bool
    let hasLanes: Bool
    private let isLocal: Bool
    private let own: [ServiceOffer]?

    init(_ member: Member, isLocal: Bool, _ records: RecordStore.Contents) {
        self.member = member
        self.isLocal = isLocal
        let held: HeldRecord = records.held[member.name] ?? HeldRecord()
        self.held = held
        own = isLocal ? records.own : nil
        known =
            own.map { KnownOffers($0) }
            ?? KnownOffers(
                tag: MemberMetadata(member.metadata)?.services ?? "",
                record: held.record
            )
        hasLanes = LaneCapability(metadata: member.metadata) != nil
        isAwaited =
            known.isBehind && member.isPresent && hasLanes && records.fetches && held.fault == nil
    }

    func isCurrent(for member: Member, _ records: RecordStore.Contents) -> Bool {
        guard member == self.member else { return false }
        if isLocal { return own == records.own }
        return known.stamp == nil || held == records.held[member.name] ?? HeldRecord()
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

/// A member whose entry differs between two catalogues; `nil` where it has no entry.
typealias MemberServicesChange = (before: MemberServices?, after: MemberServices?)

extension ArraySlice<MemberServices> {
    /// Removes the members up to this name from a sorted list, and returns the one that has it.
    mutating func advance(to name: String, skipping skip: (MemberServices) -> Void = { _ in })
        -> MemberServices?
    {
        while let next = first {
            if next.member.name.hasSameBytes(as: name) { return removeFirst() }
            guard next.member.name.utf8.lexicographicallyPrecedes(name.utf8) else { break }
            skip(removeFirst())
        }
        return nil
    }
}

extension [MemberServices] {
    func changes(since former: [MemberServices]) -> [MemberServicesChange] {
        var changes: [MemberServicesChange] = []
        var rest: ArraySlice<MemberServices> = former[...]
        for after in self {
            let before = rest.advance(to: after.member.name) { changes.append(($0, nil)) }
            if before !== after { changes.append((before, after)) }
        }
        return changes + rest.map { ($0, nil) }
    }
}
