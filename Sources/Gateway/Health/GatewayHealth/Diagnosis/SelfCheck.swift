// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Findings
import GatewayAPI
package import GatewayCluster
package import GatewayJobs
package import GatewayMessages
package import GatewayRequests
package import GatewayTraffic
import Journal
import LinkDiagnosis
import MemberTraits
import Memberlist
import Reactor
import Synchronization

/// Finds everything that is wrong as far as this node alone can tell.
///
/// A node that is too busy to check itself within 2 s uses its last facts about its links. After 5
/// s, `status` gets the last self-check. Both give their age, and are never "well".
package struct SelfCheck: Sendable {
    /// What one self-check has found.
    struct Result: Sendable {
        var report: NodeReport
        /// The members, former ones included.
        var roster: MemberSnapshot
        /// The facts of these members, for the rules.
        var members: MemberIndex
        var troubles: [MemberTrouble]
        var node: NodeFacts
        /// Whether `GET /readyz` would return 200.
        var isReady: Bool
        var services: Collected<[ServiceFacts]> = .notAsked
        var missingRecords = MissingRecords()
        /// The members that this node does not reach directly.
        var routes: [String: LaneRoute] = [:]
        var refusedReturns = RefusedReturns()
        var unansweredJoins: Collected<[String: String]> = .notAsked
        /// Findings of other members about themselves that explain what this node sees.
        var told: [FindingBody] = []
        /// This node's part, until `status` or the doctor adds what other members have.
        var queues: QueueReport?
        /// The same for the sites.
        var gateways: GatewayFacts?
        /// Only `status` has the sums of all gateways for these.
        var unsuccessful: [UnsuccessfulRequests] = []
        /// What the other members have found, if they were asked.
        var reports: MemberReports?
        /// The members that left before this node joined, and whose tags it does not know.
        var unlistedLeaves: [String] = []
        /// This node's losses, of which its tag may have only some.
        var losses: [String: ServiceLoss] = [:]
        var openPromises = OpenPromises()
        let time: Instant = MonotonicClock.now

        /// Returns this node's facts; `areTested` says that `links` come from the doctor's test.
        func facts(links: [FindingBody], areTested: Bool) -> ClusterFacts {
            var facts = ClusterFacts(from: .inside)
            var members: MemberIndex = members
            members[report.name]?.tags.lostServices = losses
            for suspect in report.unlistedSuspects where members[suspect.name] == nil {
                members[suspect.name] = MemberFacts(suspect)
            }
            facts.members = .known(members)
            facts.unlistedLeaves = unlistedLeaves
            facts.time = UnixTime.now.milliseconds
            let lastAnswer: Instant? = report.links.values.compactMap(\.lastAnswer).max()
            if let lastAnswer, roster.hasOtherLiveMembers {
                facts.gossipAge = MonotonicClock.now - lastAnswer
            }
            facts.reportAge = max(reports?.age ?? .zero, node.age ?? .zero)
            facts.gateways = gateways
            facts.unsuccessful = unsuccessful
            facts.openPromises = openPromises
            facts.services = services
            facts.missingRecords = missingRecords
            if let queues { facts.queues = .known(queues.facts(among: roster)) }
            facts.node = .known(node)
            facts.reported = told
            facts.measured = links
            let lanes: [String: RouteFacts.Route] = routes.mapValues {
                if case .detour(let relay) = $0 { .detour(relay) } else { .unreachable }
            }
            facts.routes = .known(RouteFacts(of: report.name, lanes, linksAreTested: areTested))
            facts.shared = reports?.findings ?? []
            facts.gaps = reports?.unchecked ?? []
            facts.unansweredJoins = unansweredJoins
            facts.refusedReturns = .known([report.name: refusedReturns])
            return facts
        }
    }

    /// Members that have fallen silent within this time may explain a poor health score.
    private static let silenceMemory: Int64 = 5 * 60_000
    /// How long the journal's thread may take to answer.
    private static let timeout = Duration.seconds(1)
    /// The time after which a late journal is an error; until then its state is not known.
    private static let hangTime = Duration.seconds(3)

    let access: NodeAccess
    let history: MemberHistory
    let messages: MessageFeature
    let queues: JobQueues
    let traffic: TrafficFeature
    let counts: NamedCounts
    let tokens: RefusedTokens
    let editor: MetadataEditor
    let nodeProbe: NodeProbe
    package var reloads: ReloadReport?
    let recent = RecentCounts(start: MonotonicClock.now)
    let api = APIWatch()
    private let pings: DeadMemberPings
    private let probe = JournalProbe()
    private let forming = FormingWatch()
    private let rosterFacts = RosterFacts()

    package init(
        _ access: NodeAccess,
        _ history: MemberHistory,
        _ messages: MessageFeature,
        _ queues: JobQueues,
        _ traffic: TrafficFeature,
        _ counts: NamedCounts,
        _ tokens: RefusedTokens,
        _ editor: MetadataEditor
    ) {
        self.access = access
        self.history = history
        self.messages = messages
        self.queues = queues
        self.traffic = traffic
        self.counts = counts
        self.tokens = tokens
        self.editor = editor
        nodeProbe = NodeProbe(access)
        pings = DeadMemberPings(access)
    }

    var feed: Feed { messages.feed }

    func run() async throws(Problem) -> Result {
        let (report, reportAge) = try await nodeProbe.ask()
        removeReplacedMembers()
        let now = UnixTime.now.milliseconds
        let roster = access.roster.soFar
        let members: MemberIndex = rosterFacts.members(of: roster.snapshot)
        let isForming: Bool = forming.isForming(roster.snapshot, at: now)
        var watch = MemberWatch(history: history, report, at: now)
        watch.formedAt = isForming ? nil : forming.lastForming
        let troubles = pings.correct(watch.troubles(in: roster, members))
        let readings = counts.now(with: report)
        let readiness = access.node.readiness
        var statistics = processFacts(report)
        statistics.age = reportAge
        statistics.add(readiness, hasResumed: access.roster.hasResumed)
        statistics.knowsMembers = roster.isComplete
        statistics.isForming = isForming
        statistics.hasSilentMembers = troubles.contains {
            $0.state == .alive || now - $0.since < Self.silenceMemory
        }
        let catalog: ServiceCatalog = access.roster.servicesSoFar
        traffic.add(to: &statistics, beside: catalog, at: now)
        let issued: CertificateFacts = statistics.certificates
        statistics.certificateTime = Self.overdueCertificate(readings, issued, at: now)
        let growth = recent.growth(
            to: readings.counters,
            at: MonotonicClock.now,
            isForming: isForming
        )
        async let sites = traffic.ownSites()
        addOwnParts(to: &statistics)
        async let ownQueues = queues.watch.ownQueues()
        let kept: JournalUsage? =
            if let journal = messages.journal { await stored(in: journal) } else { nil }
        statistics.add(growth, gauges: CountsByName(values: readings.gauges), kept)
        statistics.add(kept?.takeover, among: roster.snapshot)
        statistics.sites = await sites.sites
        statistics.refusedGateways = await sites.refused
        statistics.standstills = await ownQueues?.standstills ?? []
        statistics.overdueJobs = await ownQueues?.overdueJobs ?? []
        return Result(
            report: report,
            roster: roster.snapshot,
            members: members,
            troubles: troubles,
            node: statistics,
            isReady: access.isReady && kept?.trouble == nil,
            services: rosterFacts.services(of: catalog),
            missingRecords: catalog.missingRecords,
            routes: access.node.routes.all,
            refusedReturns: RefusedReturns(report.mismatchedHosts, roster.snapshot, at: now),
            unansweredJoins: unansweredJoins(in: report),
            queues: await ownQueues,
            gateways: await comparingMaintenance(sites.gateways),
            unlistedLeaves: history.unlistedLeaves,
            losses: traffic.losses
        )
    }

    /// Asks the other gateways while this one has maintenance, which is well only if all have it.
    private func comparingMaintenance(_ own: GatewayFacts) async -> GatewayFacts {
        guard own.hasMaintenance else { return own }
        var facts: GatewayFacts = own
        facts.reports.merge(await traffic.surveyGateways().reports) { own, _ in own }
        return facts
    }

    /// The addresses of the join list at which the node has never met a member, in any of its runs.
    private func unansweredJoins(in report: NodeReport) -> Collected<[String: String]> {
        // A node that has not found its cluster says so, with the same addresses.
        guard access.node.readiness.hasJoined || access.roster.hasResumed else { return .notAsked }
        return .known(report.unansweredJoins.filter { !history.earlier.addresses.contains($0.key) })
    }

    private func removeReplacedMembers() {
        let listed: MemberSnapshot = access.roster.soFar.snapshot
        for name in rosterFacts.members(of: listed).replaced.sorted()
        where history.remove(name, from: listed) == .removed {
            access.node.abandon(name)
        }
    }

    private func addOwnParts(to facts: inout NodeFacts) {
        facts.reload = reloads?.state ?? ReloadState()
        facts.apiFailures = api.failures
        facts.refusedTokens = tokens.persisting(at: MonotonicClock.now)
        facts.droppedTags = editor.present.dropped(of: [.sites, .lostServices])
        facts.lacksRoomForJobTag = queues.lacksRoomForTag
        facts.jobDiskTrouble = queues.diskTrouble
        facts.lateAcknowledgements = queues.lateAcknowledgements
        facts.damagedJobs = queues.damagedJobs
    }

    private func processFacts(_ report: NodeReport) -> NodeFacts {
        let process = ProcessStatistics.now
        var facts = NodeFacts(name: report.name)
        facts.lostAddress = nodeProbe.lostAddress(in: report)
        facts.uptime = report.uptime
        facts.healthScore = report.healthScore
        facts.openDescriptors = process.openDescriptors
        facts.maximumDescriptors = process.maximumDescriptors
        return facts
    }

    /// The time left of a certificate in a file whose renewal is overdue.
    private static func overdueCertificate(
        _ readings: Readings,
        _ facts: CertificateFacts,
        at now: Int64
    )
        -> Duration?
    {
        guard let expiry = readings.gauges[CountName.certificateExpiry.text],
            !facts.orderedExpiries.contains(Int64(clamping: expiry)),
            let renewal = readings.gauges[CountName.certificateRenewal.text], renewal <= now / 1_000
        else { return nil }
        return .seconds(Int64(clamping: expiry) - now / 1_000)
    }

    private func stored(in journal: JournalStore) async -> JournalUsage {
        var stored = JournalUsage()
        stored.limits = journal.limits
        stored.deadLetters = journal.statistics.deadLetters
        stored.damaged = journal.damage.recent
        // A hanging disk or thread is a finding, and must not hold back the other findings.
        guard let trouble = await Waiter.value(within: Self.timeout, of: { probe.ask(feed, $0) })
        else {
            stored.isComplete = false
            if probe.waitingTime >= Self.hangTime { stored.trouble = "its disk does not respond" }
            return stored
        }
        stored.trouble = trouble.map { "\($0)" }
        stored.lacksRoom = trouble?.isDiskFull ?? journal.statistics.lacksRoom
        stored.backlog = journal.statistics.backlog.total
        stored.hasDurableBacklog = journal.statistics.backlog.durable.messages > 0
        async let consumers = journal.perform(.consumers(), within: Self.timeout)
        async let unread = journal.perform(.unread(limit: 5), within: Self.timeout)
        async let recipients = journal.perform(.recipients(limit: 1_000), within: Self.timeout)
        async let takeover = journal.perform(.takeover(), within: Self.timeout)
        guard
            case (let consumers?, let unread?, let recipients?, let takeover?) =
                await (consumers, unread, recipients, takeover)
        else {
            stored.isComplete = false
            return stored
        }
        stored.takeover = takeover
        stored.consumers = consumers
        stored.unread = unread
        stored.hasHadReader = feed.hasHadReader
        stored.outbox = recipients.map { ($0, messages.outbox?.reason(for: $0.name) ?? .sending) }
        let stuck: [StuckConsumer]? =
            await Waiter<[StuckConsumer]?>.value(
                within: Self.timeout,
                of: messages.findStuckConsumers
            ) ?? nil
        stored.stuck = stuck ?? []
        stored.isComplete = stuck != nil
        return stored
    }
}

/// Asks whether the journal works, and remembers for how long no answer has come.
private final class JournalProbe: Sendable {
    private let askedAt = Mutex<Instant?>(nil)

    var waitingTime: Duration { askedAt.withLock { $0 }.map { MonotonicClock.now - $0 } ?? .zero }

    func ask(_ feed: Feed, _ completion: @escaping @Sendable (JournalError?) -> Void) {
        askedAt.withLock { $0 = $0 ?? MonotonicClock.now }
        feed.findTrouble { [self] trouble in
            askedAt.withLock { $0 = nil }
            completion(trouble)
        }
    }
}
