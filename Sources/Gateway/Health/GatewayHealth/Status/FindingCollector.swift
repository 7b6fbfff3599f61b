// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import Memberlist
import Reactor
import Synchronization

/// Makes the calls of a `FindingPoll`, when a client asks for the status.
final class FindingCollector: Sendable {
    /// One life of a member that has neither method, such as a program that embeds the library.
    private struct OtherProgram: Sendable {
        let incarnation: UInt32
        let since: Int64

        init(_ member: Member) {
            incarnation = member.incarnation
            since = member.sinceUnixMilliseconds
        }

        func isSame(as member: Member) -> Bool {
            member.incarnation == incarnation && member.sinceUnixMilliseconds == since
        }
    }

    private struct State: Sendable {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        /// They are not asked again, so that they use up no calls.
        var otherPrograms: [String: OtherProgram] = [:]
        var nextExchange: Instant = .origin
    }

    /// How long each of the two rounds may take.
    private static let timeout: Duration = .seconds(2)
    /// How long an exchange of tables is awaited; no other one begins meanwhile.
    private static let exchangeTime: Duration = .milliseconds(500)
    /// Up to this many nodes, all are asked: gossip now and then misses a member of a small
    /// cluster, which then has an old tag for half a minute.
    private static let smallCluster: Int = 16

    private let access: NodeAccess
    private let interval: Duration
    private let polls = SharedTask<MemberReports>(for: .milliseconds(500))
    private let state = Mutex(State())

    /// `interval` is the time between two self-checks of a quiet node.
    init(_ access: NodeAccess, interval: Duration) {
        self.access = access
        self.interval = interval
    }

    func collect() async -> MemberReports {
        await polls.value { [self] in await poll(access.roster.soFar.snapshot) }
    }

    /// What members remember of those that have stopped, for the doctor, whose views lack that.
    func collectAbsences() async -> MemberReports {
        await poll(access.roster.soFar.snapshot, asksUntagged: false).absences
    }

    private func poll(_ roster: MemberSnapshot, asksUntagged: Bool = true) async -> MemberReports {
        let others = roster.members.filter { $0.state == .alive && !roster.isLocal($0) }
            .map {
                (name: $0.name, tag: $0.parsedTags.findings, hasLanes: $0.hasLanes)
            }
        var poll = FindingPoll(
            others.filter { asksUntagged || $0.tag != nil },
            asksQuiet: others.count(where: \.hasLanes) < Self.smallCluster
        )
        let unable = state.withLock { state in
            state.otherPrograms = state.otherPrograms.filter { name, program in
                roster.member(named: name).map(program.isSame) == true
            }
            return state.otherPrograms.keys
        }
        for name in unable { poll.take(.unable, of: name) }
        let first = poll.firstRound
        await ask(first, in: roster, for: &poll)
        await ask(poll.secondRound(after: first.count), in: roster, for: &poll)
        var reports: MemberReports = state.withLock {
            poll.result(copies: &$0.copies, at: UnixTime.now.milliseconds)
        }
        if poll.quiet > 0 { reports.age = interval }
        return reports
    }

    private func ask(_ names: [String], in roster: MemberSnapshot, for poll: inout FindingPoll)
        async
    {
        guard !names.isEmpty else { return }
        let digest = ClusterView.digest(of: roster)
        await FanOut.ask(names.compactMap(roster.member(named:))) { member in
            await self.answer(of: member, digest)
        } take: { member, answer in
            poll.take(answer, of: member.name)
        }
    }

    private func answer(of member: Member, _ digest: String) async -> FindingPoll.Answer {
        let end = MonotonicClock.now + Self.timeout
        var shared: SharedFindings?
        do throws(CallError) {
            let json = try await access.call(.findings, of: member.name, within: Self.timeout)
            guard let read = try? SharedFindings(json: json) else { return .silent }
            shared = read
        } catch {
            guard case .unknownMethod = error else { return Self.answer(to: error) }
        }
        // Up to 0.9.0, only a member's view has its version.
        if shared?.version == nil {
            do throws(CallError) {
                let rest = max(.milliseconds(1), end - MonotonicClock.now)
                let body = Array(digest.utf8)
                let json = try await access.call(.view, of: member.name, body: body, within: rest)
                let version = (try? ClusterView(json: json))?.version
                if let finding = version.flatMap({ ViewRules.tooOld(member.name, $0) }) {
                    return .tooOld(finding)
                }
            } catch .unknownMethod where shared == nil {
                state.withLock { $0.otherPrograms[member.name] = OtherProgram(member) }
                return .unable
            } catch {}
        }
        guard var shared else { return .silent }
        let heard = await incarnation(of: member, wanted: shared.incarnation, until: end)
        shared.compare(with: heard, of: member.name)
        return .findings(shared)
    }

    /// The member's incarnation as this node knows it, after an exchange of tables if that is old.
    ///
    /// Gossip misses a node that has just restarted, and the next regular exchange may take 30 s.
    private func incarnation(of member: Member, wanted: UInt32?, until end: Instant) async -> UInt32
    {
        func heard() -> UInt32 {
            (access.roster.soFar.snapshot.member(named: member.name) ?? member).incarnation
        }
        let now: Instant = MonotonicClock.now
        guard let wanted, wanted > heard(), now < end else { return heard() }
        let isDue: Bool = state.withLock { state in
            guard state.nextExchange <= now else { return false }
            state.nextExchange = now + Self.exchangeTime
            return true
        }
        if isDue { access.node.exchangeTables(with: member.name) }
        let limit = ContinuousClock.now + min(end - now, Self.exchangeTime)
        await limit.wait(every: .milliseconds(20)) { wanted <= heard() }
        return heard()
    }

    private static func answer(to error: CallError) -> FindingPoll.Answer {
        switch error {
        case .unknownMethod, .notCapable, .unknownMember, .memberNotAlive: .unable
        default: .silent
        }
    }
}
