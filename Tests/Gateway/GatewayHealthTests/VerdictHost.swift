// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayRequests
import Journal
import Logging
import MemberTraits
import Reactor
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// One host of `VerdictTests`: the parts of a node that remember and judge, without any gossip.
final class VerdictHost {
    let name: String
    /// The sites in its settings.
    var sites: [String]
    /// `nil` for a host that forgets everything at a restart, and so gets no shop.
    let journal: JournalStore?
    /// What it has last gossiped about itself.
    private(set) var member: Member
    private(set) var history = MemberHistory()

    private let clock: HandClock
    private let rosterFacts = RosterFacts()
    private let factory: TargetFactory
    private let address = "http://\(TestPort.address())"
    private var lists = SiteLists()
    private var table = InstanceTable()
    private var store: InstanceStore?
    private var starts = 0

    var isUp: Bool { member.state == .alive }

    init(_ name: String, sites: [String], hasDisk: Bool, _ clock: HandClock) throws {
        (self.name, self.sites, self.clock) = (name, sites, clock)
        journal = hasDisk ? try DataFolder().open() : nil
        if let journal { TestScope.atEnd { await journal.close() } }
        member = Member(name, .left)
        var settings = ServiceSettings()
        settings.registrable = [try #require(RegistrationRule("127.0.0.0/8"))]
        settings.defaults = [.checkInterval: "1h"]
        factory = TargetFactory(
            proxy: ProxyBackend(ProxySettings(), of: name),
            settings: settings,
            siteNames: SiteNames(),
            whenChecked: { _, _, _ in },
            whenReported: { _, _, _ in }
        )
    }

    // MARK: The process

    /// Starts from what the disk has, and checks the shop that it finds there.
    func boot() async throws {
        (lists, table) = (SiteLists(), InstanceTable())
        history = MemberHistory { [clock] in clock.reading }
        guard let journal else { return }
        history = try await .keeping(in: journal) { [clock] in clock.reading }
        store = try await InstanceStore(journal)
        store?.restore(into: &table, factory, at: MonotonicClock.now, .init(label: name))
        for instance in table.all { pass(instance.name) }
    }

    func save() async {
        await history.save()
        store?.save(table)
        _ = await store?.flush(within: .waitLimit)
        history = MemberHistory()
    }

    /// Makes its entry in the gossip from its present state.
    func announce(_ state: Member.State = .alive, ending: String? = nil) {
        var offered = OfferList()
        _ = offered.update(from: table, gossipHost: nil)
        let offers = offered.all.map { offer in
            var offer = offer
            offer.id = nil
            return offer
        }
        let tags: [String: String?] = [
            "pingd.found": "0", "pingd.sites": list.tag, "pingd.end": ending,
            "pingd.svc": ServiceTag.value(of: offers),
            "pingd.idle": ServiceLoss.tag(of: table.losses.facts),
        ]
        let texts = tags.compactMapValues(\.self).map { #","\#($0)":"\#($1)""# }.sorted()
        member = Member(
            name: name,
            address: "127.0.0.1:\(name.utf8.last ?? 0)",
            state: state,
            incarnation: member.isPresent ? member.incarnation + 1 : 1,
            metadata: Array((#"{"pingd":{"v":1}"# + texts.joined() + "}").utf8),
            protocolVersions: .gossip,
            delegateVersions: .none,
            sinceUnixMilliseconds:
                state == member.state ? member.sinceUnixMilliseconds : clock.reading.wall
        )
    }

    // MARK: The shop, as pingctl run treats it

    func startShop(succeeds: Bool) throws {
        starts += 1
        let name = InstanceName(
            try #require(ServiceName("shop")),
            try #require(InstanceID("run\(starts)"))
        )
        let body = Array(#"{"address":"\#(address)"}"#.utf8)
        let registration = try Registration(body, of: name, defaults: factory.settings.defaults)
        try table.register(registration, factory, at: MonotonicClock.now)
        table.advance(to: MonotonicClock.now)
        if succeeds { pass(name) } else { endShop(hasCrashed: true) }
    }

    /// Leaves it to the node to know whether the instance has served.
    func endShop(hasCrashed: Bool) {
        for name in table.all.map(\.name) {
            table.remove(name, by: hasCrashed ? .crash(hasServed: false) : .stop(hasServed: false))
        }
        table.advance(to: MonotonicClock.now)
    }

    func retireShop() throws { _ = table.losses.retire(try #require(ServiceName("shop"))) }

    private func pass(_ name: InstanceName) {
        _ = table[name]?.serving.note(.passed(byRedirect: false), at: MonotonicClock.now) { _ in
            true
        }
        table.advance(to: MonotonicClock.now)
    }

    // MARK: What it asks of others

    private var list: SiteList {
        SiteList(text: Array(sites.map { "site \($0) shop -\n" }.joined().utf8)).unlessEmpty
    }

    func roster(among hosts: [VerdictHost]) -> RosterSnapshot {
        let living = hosts.filter(\.isUp).map(\.member)
        let table = MemberSnapshot(version: 1, localName: name, members: living)
        history.removeMembers(returnedIn: table)
        _ = history.changeCount
        var merger = RosterMerger()
        return merger.merge(table, history.formerMembers, changes: 0, version: 1, isComplete: true)
    }

    /// Does what `RosterInquiry` does.
    func inquire(among hosts: [VerdictHost], afterJoin: Bool) throws {
        let names = roster(among: hosts).snapshot.witnesses
        for witness in hosts where names.contains(witness.name) {
            let json = witness.history.tombstones.json(at: clock.reading.wall)
            _ = history.adopt(try Tombstones(json: json, at: clock.reading.wall))
            guard afterJoin else { continue }
            let theirs = witness.roster(among: hosts)
            history.adopt(theirs.snapshot.members.filter { !$0.isPresent }, causes: theirs.causes)
        }
    }

    /// Does what a self-check does, and returns its facts.
    func check(among hosts: [VerdictHost]) -> ClusterFacts {
        let roster = roster(among: hosts)
        var facts = ClusterFacts(from: .inside)
        facts.time = clock.reading.wall
        var members = rosterFacts.members(of: roster.snapshot)
        members[name]?.tags.lostServices = table.losses.facts
        facts.members = .known(members)
        facts.services = rosterFacts.services(
            of: ServiceCatalog(roster, RecordStore().contents, after: nil)
        )
        facts.gateways = gateways(in: roster.snapshot, among: hosts)
        var (node, shop) = (NodeFacts(name: name), ServiceExpectation("shop"))
        shop.lostInstance = table.losses.crashed.values.first?.text
        node.expectations = [shop]
        facts.node = .known(node)
        history.release(Assessment(facts).spare)
        return facts
    }

    private func gateways(in roster: MemberSnapshot, among hosts: [VerdictHost]) -> GatewayFacts {
        let others = roster.members.map { ($0, $0.parsedTags.duties) }.compactMap { member, tags in
            tags.isRetired && !member.isUnreplaced || member.name == name
                ? nil : tags.sites.map { (name: member.name, tag: $0, isAlive: member.isPresent) }
        }
        for (name, tag) in lists.sources(among: others, own: list, witnesses: { roster.witnesses })
        {
            for host in hosts where host.name == name {
                lists.add(host.lists.all[tag] ?? host.list)
            }
        }
        var facts = GatewayFacts(
            lists: others.map { ($0.name, lists.all[$0.tag]) } + [(name, list)]
        )
        for host in hosts where host.isUp && !host.sites.isEmpty {
            facts.reports[host.name] = .checked([:])
        }
        facts.isClusterWide = true
        return facts
    }
}

extension SiteList {
    fileprivate var unlessEmpty: SiteList { isEmpty ? SiteList(PublicSettings()) : self }
}
