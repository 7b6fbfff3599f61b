// SPDX-License-Identifier: Apache-2.0

import MemberTraits
import Wire

/// The members of an assessment, with those that the rules must look at kept apart.
///
/// A node checks itself after each change of a member, and nearly all members of a large cluster
/// are simply alive. Walking them would make each check as dear as the cluster is large. So a node
/// keeps this index, and sets only the members that have changed. The rules read the `notable`
/// ones and the counts, and look up any other member by name or address. For example, with one of
/// 5,000 members dead, they read that member and ask who has its address.
package struct MemberIndex: Sendable {
    package private(set) var aliveCount: Int = 0
    private var byName = NameMap<MemberFacts>()
    private var notableByName = NameMap<MemberFacts>()
    /// A map for each address, since any number of members can announce the same one.
    private var aliveByAddress = NameMap<NameMap<MemberName>>()
    private var servingByGroup: [MemberTags.Group: Int] = [:]

    package init(_ members: [MemberFacts] = []) {
        for member in members { self[member.name] = member }
    }

    /// The members that are not simply alive, or whose tags tell of a duty or a trouble; by name.
    package var notable: [MemberFacts] { notableByName.values }

    /// All members, by name; only for the words of a finding that is certain.
    var all: [MemberFacts] { byName.values }

    package subscript(name: String) -> MemberFacts? {
        get { byName[MemberName(name)] }
        set {
            let key = MemberName(name)
            if let former = byName[key] { count(former, key, by: -1) }
            if let newValue { count(newValue, key, by: 1) }
            byName[key] = newValue
            notableByName[key] = newValue?.isNotable == true ? newValue : nil
        }
    }

    package func isAlive(_ name: String) -> Bool { self[name]?.state == .alive }

    func isServing(_ name: String) -> Bool { self[name]?.isServing == true }

    package func alive(at address: String) -> [MemberFacts] {
        (aliveByAddress[MemberName(address)]?.values ?? []).compactMap { byName[$0] }
    }

    func servingCount(in group: MemberTags.Group) -> Int { servingByGroup[group] ?? 0 }

    func first(where isWanted: (MemberFacts) -> Bool) -> MemberFacts? {
        byName.first(where: isWanted)
    }

    /// Adds a member to the counts with a `step` of 1, or takes it out with -1.
    private mutating func count(_ member: MemberFacts, _ name: MemberName, by step: Int) {
        guard member.state == .alive else { return }
        aliveCount += step
        let address = MemberName(member.address)
        var names: NameMap<MemberName> = aliveByAddress[address] ?? NameMap()
        names[name] = step > 0 ? name : nil
        aliveByAddress[address] = names.isEmpty ? nil : names
        guard member.isServing else { return }
        let serving: Int = servingCount(in: member.tags.group) + step
        servingByGroup[member.tags.group] = serving == 0 ? nil : serving
    }
}

extension MemberIndex: ExpressibleByArrayLiteral {
    package init(arrayLiteral members: MemberFacts...) { self.init(members) }
}

extension MemberFacts {
    fileprivate var isNotable: Bool {
        !isServing || tags.isGateway || tags.hasExpectation || !tags.lostServices.isEmpty
            || tags.hasFindings || tags.hasStoppedJobs
    }
}
