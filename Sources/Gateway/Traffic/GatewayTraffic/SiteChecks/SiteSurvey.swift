// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayCluster
import MemberTraits
import Memberlist
import Reactor
import ServiceRouting
import Synchronization
import TextForms
import Wire

/// Finds out which sites the gateways have, and whether they serve them
/// (docs/internals/formats.md#sites).
final class SiteSurvey: NodeFeature {
    private typealias Gateway = (member: Member, tag: String)

    struct Announcements: Sendable { weak var sites: AnnouncedSites? }

    /// The body of `pingd.sites` that retires a service, and the first line of its reply.
    private static let retiring: (request: String, reply: String) = ("retire ", "ended")
    private static let listTimeout: Duration = .seconds(1)
    private static let checkTimeout: Duration = .seconds(2)

    let announcements = Mutex(Announcements())
    private var announced: AnnouncedSites? { announcements.withLock(\.sites) }
    private let route: PublicRoute
    private let check: SiteCheck
    private let access: NodeAccess
    private let lists = SiteLists()
    private let names: SiteNames
    /// The members of the last look, and the other gateways among them.
    private let followed = Mutex((members: NameMap<Member>(), gateways: NameMap<Gateway>()))
    private let surveys = SharedTask<(GatewayFacts, start: Instant)>(for: .milliseconds(500))

    init(_ route: PublicRoute, access: NodeAccess, names: SiteNames) {
        self.route = route
        self.names = names
        self.access = access
        check = SiteCheck(route: route, access: access)
    }

    /// Whether a living gateway has sites that this node could not name after that gateway's death.
    var lacksSites: Bool {
        let known: [String: SiteList] = lists.all
        return access.node.hasLanes
            && gateways(in: access.roster.soFar.snapshot).contains {
                $0.member.state == .alive && known[$0.tag] == nil
            }
    }

    func add(to methods: inout PeerMethods) {
        methods.on(.sites, answer)
    }

    /// Answers the method `pingd.sites`.
    func answer(_ body: [UInt8], _: CallRequest) async -> [UInt8] {
        if body == SiteCheck.request { return SiteCheck.reply(check.faults) }
        let request = String(decoding: body, as: UTF8.self)
        if request.hasPrefix(Self.retiring.request),
            let service = ServiceName(request.dropFirst(Self.retiring.request.count))
        {
            let ended: [String] = await announced?.retire(service) ?? []
            return Array(([Self.retiring.reply] + ended).joined(separator: "\n").utf8)
        }
        if let claims = HostnameReview.claims(in: request) {
            return Array(opinion(on: claims).utf8)
        }
        return Array((lists.all[request] ?? route.siteList).text.utf8)
    }

    /// Ends a service's announced sites at all gateways.
    ///
    /// Those that are away learn it from the others. `silent` has them if no other knew the sites.
    func retire(_ service: ServiceName) async -> (ended: [String], silent: [String]) {
        let others: [Gateway] = gateways(in: access.roster.soFar.snapshot)
        let known: [String: SiteList] = await lists(of: others)
        var ended = Set<String>(await announced?.retire(service) ?? [])
        let replies: [String: CallResult] = await access.callEach(
            .sites,
            of: others.map(\.member).filter(\.isPresent).map(\.name),
            body: Array((Self.retiring.request + service.text).utf8),
            within: Self.checkTimeout
        )
        var silent: [Gateway] = []
        var claims: HostnameClaims = route.siteList.claims
        for gateway in others {
            known[gateway.tag].map { claims.merge($0.claims) }
            guard case .success(let reply)? = replies[gateway.member.name] else {
                silent.append(gateway)
                continue
            }
            let lines: [String] = String(decoding: reply, as: UTF8.self).textLines
            if lines.first == Self.retiring.reply { ended.formUnion(lines.dropFirst()) }
        }
        let left = Set(claims.owners.filter { $0.service == service && !ended.contains($0.host) })
            .subtracting(access.roster.servicesSoFar.hostnames)
        let names: [String] = silent.filter { !left.isEmpty || known[$0.tag] == nil }.map(
            \.member.name
        )
        return (ended.sorted(), names.sorted())
    }

    /// The lists of the other gateways that are known, or can be fetched.
    func otherLists() async -> [SiteList] {
        Array(await lists(of: gateways(in: access.roster.soFar.snapshot)).values)
    }

    /// Asks each gateway what it makes of new hostnames; its tag lags behind a reload.
    func review(_ claims: [HostnameClaims.Claim]) async -> HostnameReview {
        let others: [Gateway] = gateways(in: access.roster.soFar.snapshot)
        let replies: [String: CallResult] = await access.callEach(
            .sites,
            of: others.map(\.member).filter(\.isPresent).map(\.name),
            body: Array(HostnameReview.request(about: claims).utf8),
            within: Self.listTimeout
        )
        let texts: [[UInt8]?] = others.map { try? replies[$0.member.name]?.get() }
        var review: HostnameReview = review(of: texts.map { $0.map(SiteList.init) })
        review.opinions =
            [opinion(on: claims)] + texts.map { String(decoding: $0 ?? [], as: UTF8.self) }
        return review
    }

    /// This gateway's list, and its objections to the claims.
    private func opinion(on claims: [HostnameClaims.Claim]) -> String {
        route.siteList.text + HostnameReview.lines(of: announced?.objections(to: claims) ?? [:])
    }

    private func review(of others: [SiteList?]) -> HostnameReview {
        let own: [SiteList?] = route.given.listeners.isEmpty ? [] : [route.siteList]
        return HostnameReview(lists: own + others + (access.roster.isComplete ? [] : [nil]))
    }

    /// Judges this node's own sites; it makes calls only for a tag that is new.
    ///
    /// A balancer leads a visitor to any gateway, so one that differs breaks the session, or HTTPS.
    func ownFacts() async -> (sites: SiteFacts, gateways: GatewayFacts) {
        let roster: MemberSnapshot = access.roster.soFar.snapshot
        let others: [Gateway] = gateways(in: roster)
        let own: SiteList = route.siteList
        let known: [String: SiteList] = await lists(of: others)
        var facts = SiteFacts()
        facts.flaws = route.flaws
        facts.missing = route.missingSites
        let review: HostnameReview = review(of: others.map { known[$0.tag] })
        facts.unserved = access.roster.servicesSoFar.hostnames(of: access.roster.localName)
            .filter(review.isOutside).map { .init($0.host, of: $0.service.text, .noGateway) }
        var compared: Set<String?> = [own.tag]
        for (member, tag) in others where !own.isEmpty && member.isServingSites {
            guard compared.insert(tag).inserted else { continue }
            guard let theirs = known[tag] else {
                facts.silent.append(member.name)
                continue
            }
            facts.differences += own.differences(from: theirs, of: member.name)
        }
        return (facts, gatewayFacts(of: others, known))
    }

    /// Has every living gateway check its sites.
    func clusterFacts() async -> GatewayFacts {
        var (facts, start) = await surveys.value { [self] in
            let start: Instant = MonotonicClock.now
            let others: [Gateway] = gateways(in: access.roster.soFar.snapshot)
            let living: [String] = others.map(\.member).filter(\.isServingSites).map(\.name)
            async let replies: [String: CallResult] =
                access.callEach(
                    .sites,
                    of: living,
                    body: SiteCheck.request,
                    within: Self.checkTimeout
                )
            var facts = gatewayFacts(of: others, await lists(of: others))
            facts.reports.merge(await replies.mapValues(SiteCheck.report)) { own, _ in own }
            facts.isClusterWide = true
            return (facts, start)
        }
        facts.age = MonotonicClock.now - start
        return facts
    }

    /// The other gateways in any state, except the retired ones that were replaced.
    private func gateways(in roster: MemberSnapshot) -> [Gateway] {
        followed.withLock { followed in
            for (name, _, member) in roster.byName.changes(since: followed.members) {
                followed.gateways[name] = member.flatMap { member in
                    let tags: MemberTags = member.parsedTags.duties
                    let isReplaced: Bool =
                        tags.isRetired && !member.isPresent && !member.isUnreplaced
                    guard !roster.isLocal(member), !isReplaced else { return nil }
                    return tags.sites.map { (member, $0) }
                }
            }
            followed.members = roster.byName
            return followed.gateways.values
        }
    }

    private func gatewayFacts(of others: [Gateway], _ known: [String: SiteList]) -> GatewayFacts {
        let own: SiteList = route.siteList
        let name: String = access.roster.localName
        var facts = GatewayFacts(
            lists: others.map { ($0.member.name, known[$0.tag]) } + [(name, own)]
        )
        if !own.isEmpty { facts.reports[name] = .checked(check.faults) }
        return facts
    }

    /// The lists that are known, by their tags.
    private func lists(of gateways: [Gateway]) async -> [String: SiteList] {
        let tagged = gateways.map {
            (name: $0.member.name, tag: $0.tag, isAlive: $0.member.state == .alive)
        }
        let sources: [SiteLists.Source] = lists.sources(among: tagged, own: route.siteList) {
            access.roster.soFar.snapshot.witnesses
        }
        await FanOut.ask(sources) { [access] source in
            let body = Array(source.tag.utf8)
            return try? await access.call(
                .sites,
                of: source.name,
                body: body,
                within: Self.listTimeout
            )
        } take: { _, text in
            if let text { lists.add(SiteList(text: text)) }
        }
        updateNames()
        let known: [String: SiteList] = lists.all
        let sites = gateways.filter(\.member.isServingSites).flatMap { member, tag in
            (known[tag]?.hosts ?? []).map { ($0, member.name) }
        }
        if !route.given.listeners.isEmpty {
            route.missing.adopt(Dictionary(sites, uniquingKeysWith: min))
        }
        return known
    }

    /// Tells the health checks the names in this node's sites, and in the known ones of others.
    func updateNames() {
        names.adopt([route.siteList] + lists.all.sorted { $0.key < $1.key }.map(\.value))
    }
}

/// Keeps the lists of gateways by their digests, also when those gateways have stopped.
final class SiteLists: Sendable {
    /// A member that is asked for the list with this tag.
    typealias Source = (name: String, tag: String)

    /// Different lists that are kept; gateways with the same settings have the same tag.
    private static let limit: Int = 32
    /// Gateways that are asked for one list, since one may have been reloaded meanwhile.
    private static let sourceLimit: Int = 2

    private let known = Mutex(TaggedDocuments<SiteList>())

    var all: [String: SiteList] { known.withLock(\.byTag) }

    /// Drops the lists that no gateway has any more, and returns whom to ask for the missing ones.
    ///
    /// `witnesses` are asked for a list that no living gateway has, as after this node's restart.
    func sources(
        among gateways: [(name: String, tag: String, isAlive: Bool)],
        own: SiteList,
        witnesses: () -> [String]
    ) -> [Source] {
        let tags = Set<String>(gateways.map(\.tag))
        let missing = known.withLock { known in
            known.add(own)
            known.keep(only: tags)
            return Dictionary(grouping: gateways.filter { known.byTag[$0.tag] == nil }, by: \.tag)
                .map { (tag: $0, living: $1.filter(\.isAlive).map(\.name)) }
                .sorted { $0.living.count > $1.living.count }
                .prefix(max(0, Self.limit - known.byTag.count))
        }
        return missing.flatMap { tag, living in
            (living.isEmpty ? witnesses() : Array(living.prefix(Self.sourceLimit))).map {
                ($0, tag)
            }
        }
    }

    func add(_ list: SiteList) { known.withLock { $0.add(list) } }
}

extension SiteList: TaggedDocument {}

extension Member {
    /// A gateway that is being retired is neither asked nor compared.
    fileprivate var isServingSites: Bool { state == .alive && !parsedTags.duties.isRetired }
}

extension GatewayFacts {
    /// Puts the gateways' sites together; a list is `nil` if it is not known.
    init(lists: [(gateway: String, list: SiteList?)]) {
        self.init()
        for (gateway, list) in lists.sorted(by: { $0.gateway < $1.gateway }) {
            if list == nil { unlisted.append(gateway) }
            guarded.formUnion(list?.guarded ?? [])
            for (host, services) in list?.services ?? [:] {
                sites[host, default: .init()].gateways.append(gateway)
                sites[host]?.services.formUnion(services)
            }
        }
    }
}
