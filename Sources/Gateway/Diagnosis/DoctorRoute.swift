// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import HTTP1
import HTTPServer
import Memberlist
import Reactor
import Synchronization

/// `GET /doctor`: asks all members for their views, and says where they disagree, and why.
final class DoctorRoute: Sendable {
    /// Members that are asked at the same time.
    private static let askedAtOnce = 64
    /// Members that are asked at most; of a larger cluster, some from everywhere in the list.
    private static let askedInAll = 2_048
    /// Requests that are carried out at the same time, since each asks the whole cluster.
    private static let roundsAtOnce = 2
    /// How long a member may take that does not answer pings either.
    private static let silentTimeout = Duration.seconds(1)
    /// How much longer than the members the node itself may take.
    private static let ownTimeout = Duration.seconds(3)

    private let examination: SelfExamination
    private let exchange: ViewExchange
    private let rounds = Atomic(0)

    init(examination: SelfExamination, exchange: ViewExchange) {
        self.examination = examination
        self.exchange = exchange
    }

    func add(to router: inout Router) {
        router.on(.get, "/doctor", for: .read, handle: doctor)
    }

    private func doctor(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(5))
        let deadline = Deadline(timeout + Self.ownTimeout, or: .nodeNotReached, cancelsWork: true)
        return .task(deadline) { [self] () async throws(Problem) in
            defer { rounds.subtract(1, ordering: .relaxed) }
            guard rounds.add(1, ordering: .relaxed).newValue <= Self.roundsAtOnce else {
                throw .doctorIsBusy
            }
            let body = await examine(try await examination.examine(), within: timeout)
            return Response(json: body, capacity: 2_048)
        }
    }

    private func examine(
        _ found: SelfExamination.Result,
        within timeout: Duration
    ) async -> DoctorBody {
        var (views, silent) = ([ClusterDiagnosis.Witness](), [DoctorBody.Silent]())
        for (name, answer) in await ask(found, within: timeout) {
            switch answer {
            case .view(let witness): views.append(witness)
            case .notAsked: break
            case .silent(let reason):
                silent.append(DoctorBody.Silent(member: name, reason: reason))
            }
        }
        let own = ClusterDiagnosis.Witness(name: found.report.name, view: exchange.view(of: found))
        let diagnosis = ClusterDiagnosis(
            asker: own.name,
            witnesses: [own] + views.sorted { $0.name < $1.name }
        )
        // A node that is cut off must not blame all others.
        let isAlone = views.isEmpty && found.isIsolated
        let findings = isAlone ? (found.members + found.own).bySeverity : diagnosis.findings
        return DoctorBody(
            at: Timestamp.rfc3339(unixMilliseconds: WallClock.microseconds / 1_000),
            asked: 1 + views.count + silent.count,
            answered: 1 + views.count,
            silent: silent.sorted { $0.member < $1.member },
            findings: findings
        )
    }

    /// Asks the living members for their views, until `timeout` is over.
    private func ask(
        _ found: SelfExamination.Result,
        within timeout: Duration
    ) async -> [(String, ViewExchange.PeerView)] {
        let roster = found.roster
        let silent = Set(found.troubles.filter { $0.state == .suspect }.map(\.name))
        let end = MonotonicClock.now + timeout
        let known = ClusterDiagnosis.KnownMembers(roster, at: WallClock.microseconds / 1_000)
        let digest = ClusterView.digest(of: roster)
        let names = Self.some(of: roster)
        // Members that hang must not take all places until the end.
        let share = names.count > Self.askedAtOnce ? timeout / 4 : timeout
        return await withTaskGroup(of: (String, ViewExchange.PeerView).self) { group in
            var waiting = names.makeIterator()
            func askNext() {
                guard let name = waiting.next() else { return }
                let limit = silent.contains(name) ? min(share, Self.silentTimeout) : share
                let left = min(limit, end - MonotonicClock.now)
                group.addTask { [exchange] in
                    guard left > .zero else {
                        return (
                            name,
                            .silent("The time ended before it was asked.")
                        )
                    }
                    return (name, await exchange.ask(name, knowing: known, digest, within: left))
                }
            }
            for _ in 0..<Self.askedAtOnce { askNext() }
            var answers: [(String, ViewExchange.PeerView)] = []
            for await answer in group {
                answers.append(answer)
                askNext()
            }
            return answers
        }
    }

    /// The other living members, or of very many some that are spread over the whole list.
    private static func some(of roster: MemberSnapshot) -> [String] {
        let names = roster.otherLiveMembers
        guard names.count > askedInAll else { return names }
        return (0..<askedInAll).map { names[$0 * names.count / askedInAll] }
    }
}

/// Asks the members that found another one silent why that is so, for a node that knows it only
/// from them.
struct WitnessInquiry: Sendable {
    /// Witnesses that are asked for one answer to a client.
    private static let limit = 3
    private static let timeout = Duration.seconds(1)

    let exchange: ViewExchange
    let history: MemberHistory

    /// Completes the troubles that this node cannot explain itself.
    func explain(
        _ troubles: [MemberTrouble],
        in roster: MemberSnapshot
    ) async -> [MemberTrouble] {
        let unclear = Set(troubles.filter(\.needsWitness).map(\.name))
        let witnesses = witnesses(of: unclear, in: roster)
        guard !witnesses.isEmpty else { return troubles }
        let known = ClusterDiagnosis.KnownMembers(roster, at: 0)
        let digest = ClusterView.digest(of: roster)
        var answers: [String: (witness: String, trouble: MemberTrouble)] = [:]
        await withTaskGroup(of: ViewExchange.PeerView.self) { group in
            for name in witnesses {
                group.addTask { [exchange] in
                    await exchange.ask(name, knowing: known, digest, within: Self.timeout)
                }
            }
            for await case .view(let witness) in group {
                for trouble in witness.view.troubles
                where unclear.contains(trouble.name) && !trouble.needsWitness {
                    answers[trouble.name] = (witness.name, trouble)
                }
            }
        }
        return troubles.map { trouble in
            guard let (witness, answer) = answers[trouble.name] else { return trouble }
            var trouble = trouble
            trouble.diagnosis = answer.diagnosis
            trouble.evidence = ["Reported by \(witness)."] + answer.evidence
            return trouble
        }
    }

    /// The living members that found most of these silent.
    private func witnesses(of unclear: Set<String>, in roster: MemberSnapshot) -> [String] {
        guard !unclear.isEmpty else { return [] }
        var counts: [String: Int] = [:]
        for (name, observations) in history.troubles where unclear.contains(name) {
            for witness in observations.witnesses { counts[witness, default: 0] += 1 }
        }
        return counts.filter { roster.member(named: $0.key)?.state == .alive }
            .sorted { ($1.value, $0.key) < ($0.value, $1.key) }
            .prefix(Self.limit).map(\.key)
    }
}

extension MemberTrouble {
    /// Whether this node knows of the trouble only from others.
    fileprivate var needsWitness: Bool {
        switch diagnosis?.cause {
        case nil, .reportedByOthers, .selfImpaired: true
        default: false
        }
    }
}
