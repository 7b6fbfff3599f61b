// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayJobs
import GatewayRequests
import GatewayTraffic
import LinkDiagnosis
import Memberlist
import Reactor

/// Asks the members for their views, and has them try their links in two rounds.
///
/// `DoctorRun` decides who tries whom, and `DoctorReport` says what the results mean.
///
/// A link test is ordinary pings, so a member of any implementation can be tested. It sends about
/// 25 kB within half a second: small and large pings, over UDP and TCP. Up to 64 members, all pairs
/// are tested. In a larger cluster four members test each member, so a single broken link may go
/// unnoticed. The second round repeats the links that lost something, at most 16 for each member,
/// and adds those that members complain of.
///
/// A fault that pauses while the doctor runs is found only if probes have met it. Large packets
/// from a member that cannot run tests are not tested.
struct Doctor: Sendable {
    /// The longest time that a run takes.
    static let longest: Duration = .seconds(20)
    /// Members that are asked for their views at the same time.
    private static let askedAtOnce: Int = 256
    /// Members that are asked at most; of a larger cluster, some from everywhere in the list.
    private static let askedInAll: Int = 2_048

    let selfCheck: SelfCheck
    let views: ViewCalls
    let linkTests: LinkTestCalls
    let foreign: ForeignViews
    let others: FindingCollector

    func run(within timeout: Duration) async throws(Problem) -> DoctorBody {
        let start = MonotonicClock.now
        let startOfDay = UnixTime.now.milliseconds
        let before = try await selfCheck.run()
        // Each round has half of the time, and a fifth of that is for calls and replies.
        let limit = min(timeout * 0.4, LinkTestSize.longest)
        var run = DoctorRun(before, limit: limit)
        var report = DoctorReport()

        async let answers = ask(before, until: start + timeout / 2)
        async let tables = foreign.look(within: timeout / 2)
        let first = await carryOut(run.firstRound(), false, limit, until: start + timeout / 2)
        for (name, answer) in await answers { report.add(answer, of: name) }
        report.add(await tables, known: before.roster)
        for (tester, result) in first { report.add(result, of: tester, to: &run, isSecond: false) }
        for (link, trouble) in report.troubles(with: before) {
            run.add(complaint: trouble.linkState, of: link)
        }
        let answered: DoctorReport = report
        async let queues = countQueues(after: answered, before, within: limit)
        async let gateways = selfCheck.traffic.surveyGateways()
        async let absences = others.collectAbsences()
        let second = await carryOut(run.secondRound(), true, limit, until: start + timeout)
        for (tester, result) in second { report.add(result, of: tester, to: &run, isSecond: true) }

        // The calls may have shown more, and members may have left.
        var after = try await selfCheck.run()
        after.queues = await queues ?? after.queues
        after.gateways = await gateways
        after.reports = await absences
        for (link, trouble) in report.troubles(with: after) {
            run.add(complaint: trouble.linkState, of: link)
        }
        for name in departures(since: startOfDay, in: after.roster) {
            run.excuse(name)
            report.excuse(name)
        }
        return report.body(run.conclusion(), own: after, views.view(of: after))
    }

    /// Counts the job queues of the whole cluster; `nil`, without a call, if no member has one.
    private func countQueues(
        after report: DoctorReport,
        _ own: SelfCheck.Result,
        within timeout: Duration
    ) async -> QueueReport? {
        guard report.hasQueues || own.queues?.isEmpty == false else { return nil }
        return await selfCheck.queues.watch
            .allQueues(without: report.silentMembers, within: timeout)
    }

    /// The members that have left, also those that are back already.
    private func departures(since start: Int64, in roster: MemberSnapshot) -> [String] {
        let filter = HistoryFilter(types: [.memberLeave], since: start, limit: 1_000)
        return selfCheck.history.page(filter).entries.map(\.member)
            + roster.members.filter { $0.state == .left }.map(\.name)
    }

    private func carryOut(
        _ round: DoctorRun.Round,
        _ isThorough: Bool,
        _ limit: Duration,
        until end: Instant
    ) async -> [String: Result<[String: LinkTest], LinkTestFailure>] {
        let timeout = max(.milliseconds(1), end - MonotonicClock.now)
        var results: [String: Result<[String: LinkTest], LinkTestFailure>] = [:]
        await FanOut.ask(round) { tester, targets in
            let request = LinkTestRequest(targets, isThorough: isThorough, limit: limit)
            return await linkTests.ask(tester, request, within: timeout)
        } take: { task, result in
            results[task.0] = result
        }
        return results
    }

    /// Asks the living members for their views.
    private func ask(
        _ found: SelfCheck.Result,
        until end: Instant
    ) async -> [(String, ViewCalls.PeerView)] {
        let roster = found.roster
        let known = ViewComparison.KnownMembers(roster, at: UnixTime.now.milliseconds)
        let digest = ClusterView.digest(of: roster)
        let names = Self.some(of: roster)
        // Members that hang must not take all places until the end.
        let share = (end - MonotonicClock.now) / (names.count > Self.askedAtOnce ? 2 : 1)
        var answers: [(String, ViewCalls.PeerView)] = []
        await FanOut.ask(names, atMost: Self.askedAtOnce) { name -> ViewCalls.PeerView in
            let left: Duration = min(share, end - MonotonicClock.now)
            guard left > .zero else { return .silent("The time ended before it was asked.") }
            return await views.ask(name, knowing: known, digest, within: left)
        } take: { name, view in
            answers.append((name, view))
        }
        return answers
    }

    /// The other living members, or of very many some that are spread over the whole list.
    private static func some(of roster: MemberSnapshot) -> [String] {
        let names = roster.otherLiveMembers
        guard names.count > askedInAll else { return names }
        return (0..<askedInAll).map { names[$0 * names.count / askedInAll] }
    }
}

extension DoctorRun {
    fileprivate init(_ found: SelfCheck.Result, limit: Duration) {
        let others = found.roster.members.filter { !found.roster.isLocal($0) }
        let living = others.filter(\.isPresent)
        self.init(
            asker: found.report.name,
            living: living.map(\.name),
            testers: living.filter(\.hasLanes).map(\.name),
            dead: others.filter { $0.state == .dead }
                .sorted { $0.sinceUnixMilliseconds > $1.sinceUnixMilliseconds }.map(\.name),
            probeTimeout: found.report.probeTimeout,
            limit: limit,
            seed: .random(in: .min ... .max)
        )
    }
}
