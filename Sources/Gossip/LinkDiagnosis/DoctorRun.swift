// SPDX-License-Identifier: Apache-2.0

import Determinism

/// One run of the doctor: who tries whom, and what the results mean.
///
/// The driver carries out `firstRound()`, adds the link tests and the members' complaints, does the
/// same for `secondRound()`, and reads `conclusion()`.
package struct DoctorRun: Sendable {
    /// The targets of each tester.
    package typealias Round = [String: [String]]

    /// What the run has found.
    package struct Conclusion: Sendable {
        package let faults: [NetworkFault]
        /// The links that were tried, with the packets of both rounds.
        package let linkTests: [Link: LinkTest]
        /// The links that were tried or complained of.
        package let states: [Link: LinkState]
        /// Links that looked faulty, though too briefly to be sure.
        package let doubts: [Link]
        /// Living members that the plan named as targets, but that are in no link test.
        package let untried: [String]
    }

    /// Targets that a tester is given in one round; up to this size, all pairs are tried.
    package static let targetLimit: Int = 64
    /// Testers of one round.
    package static let testerLimit: Int = 256
    /// Members that try each member of a larger cluster, and each dead one.
    private static let sample: Int = 4
    /// Targets of a tester in the second round.
    private static let retrialLimit: Int = 16

    private let asker: String
    private let living: [String]
    private let testers: [String]
    private let dead: [String]
    private let probeTimeout: Duration
    /// Whether a link test waits long enough for its silence to mean something.
    private let waitsLongEnough: Bool
    private var first: [Link: LinkTest] = [:]
    private var second: [Link: LinkTest] = [:]
    private var complaints: [Link: LinkState] = [:]
    private var excused: Set<String> = []

    /// - Parameters:
    ///   - asker: the member that runs the doctor.
    ///   - living: the other members that are alive or suspect.
    ///   - testers: those of them that may be able to try others.
    ///   - dead: the dead members, the latest death first.
    ///   - probeTimeout: the round trip above which a link is slow.
    ///   - limit: how long a link test waits for answers.
    ///   - seed: chooses the sample of a large cluster.
    package init(
        asker: String,
        living: [String],
        testers: [String],
        dead: [String],
        probeTimeout: Duration,
        limit: Duration,
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        self.asker = asker
        let canTest = Set(testers)
        let others = living.shuffled(using: &random)
        self.testers = [asker] + others.filter(canTest.contains).prefix(Self.testerLimit - 1)
        // The testers come first, so that the ring of `firstRound()` gives none of them itself.
        let chosen = Set(self.testers)
        self.living = self.testers + others.filter { !chosen.contains($0) }
        self.dead = Array(dead.prefix(Self.targetLimit))
        self.probeTimeout = probeTimeout
        waitsLongEnough = limit >= min(probeTimeout * 2, LinkTestSize.longest)
    }

    // MARK: Rounds

    /// All pairs of a small cluster; in a large one, some links of each member.
    package func firstRound() -> Round {
        var round: Round = [:]
        let perMember = living.count <= Self.targetLimit ? testers.count : Self.sample
        // Each pass gives every member one more tester, so a full list leaves out no member.
        for pass in 1...perMember {
            for (index, target) in living.enumerated() {
                Self.add(target, to: testers[(index + pass) % testers.count], in: &round)
            }
        }
        for (index, target) in dead.enumerated() {
            let others = (1..<Self.sample).map { testers[(index * 3 + $0) % testers.count] }
            for tester in [asker] + others { Self.add(target, to: tester, in: &round) }
        }
        return round
    }

    /// The links that have lost something or were complained of, in both directions.
    package func secondRound() -> Round {
        let flawed = first.filter { !$0.value.isFlawless(probeTimeout: probeTimeout) }.keys
        let unseen = complaints.filter {
            first[$0.key] == nil && $0.value.cause?.isHearsay == false
        }
        let isLiving = Set(living)
        let answered = Set(first.keys.map(\.from))
        var round: Round = [:]
        for link in (Array(flawed) + unseen.keys).sorted().flatMap({ [$0, $0.reversed] })
        where answered.contains(link.from) && isLiving.contains(link.to) {
            Self.add(link.to, to: link.from, in: &round, limit: Self.retrialLimit)
        }
        return round
    }

    private static func add(
        _ target: String,
        to tester: String,
        in round: inout Round,
        limit: Int = targetLimit
    ) {
        let targets = round[tester] ?? []
        guard target != tester, targets.count < limit, !targets.contains(target) else { return }
        round[tester] = targets + [target]
    }

    // MARK: Results

    package mutating func add(_ linkTest: LinkTest, of link: Link, isSecond: Bool) {
        if isSecond { second[link] = linkTest } else { first[link] = linkTest }
    }

    /// Adds what a member knows of another from its ordinary traffic.
    package mutating func add(complaint: LinkState, of link: Link) { complaints[link] = complaint }

    /// Ignores the links of a member that has left during the run.
    package mutating func excuse(_ member: String) { excused.insert(member) }

    package func conclusion() -> Conclusion {
        let counts = { (link: Link) in !excused.contains(link.from) && !excused.contains(link.to) }
        var linkTests: [Link: LinkTest] = [:]
        var states: [Link: LinkState] = [:]
        var doubts: [Link] = []
        for link in Set(first.keys).union(second.keys).sorted() where counts(link) {
            let (linkTest, cause) = judge(link)
            linkTests[link] = linkTest
            let wasCut = [first[link], second[link]].contains { $0?.connectsLate == true }
            if cause == nil ? wasCut : isDoubtful(link, linkTest) {
                doubts.append(link)
            } else {
                states[link] = state(cause, complaint: complaints[link])
            }
        }
        let tried = Set(states.keys.map(\.to))
        let testers = Set(linkTests.keys.map(\.from))
        let heard = Set<String>(
            states.filter { $0.value.cause != .unreachable }.keys.map(\.to)
        )
        var longTerm: [Link: LinkState] = [:]
        for (link, complaint) in complaints where counts(link) {
            guard let cause = complaint.cause else { continue }
            if cause.isLongTerm {
                longTerm[link] = complaint
            } else if states[link] == nil {
                // A link test by another member is newer, unless this member cannot try by itself.
                let isOwnWord = !cause.isHearsay && !testers.contains(link.from)
                // Link tests that met only silence do not refute the packets that this member got.
                let knowsMore: Bool = cause.isMismatch && !heard.contains(link.to)
                if isOwnWord || knowsMore || !tried.contains(link.to) { states[link] = complaint }
            }
        }
        let reached = Set(linkTests.keys.flatMap { [$0.from, $0.to] })
        return Conclusion(
            faults: Explanation(links: states, complaints: longTerm, asker: asker).faults,
            linkTests: linkTests,
            states: states,
            doubts: doubts,
            untried: Set(firstRound().values.joined()).intersection(living).subtracting(reached)
                .subtracting(excused).subtracting([asker]).sorted()
        )
    }

    /// Judges the one or two link tests of a link.
    private func judge(_ link: Link) -> (linkTest: LinkTest, cause: MemberCause?) {
        guard let before = first[link], let after = second[link] else {
            let only = first[link] ?? second[link] ?? LinkTest()
            return (only, only.cause(probeTimeout: probeTimeout))
        }
        let sum = after.adding(before)
        let earlier = before.cause(probeTimeout: probeTimeout)
        switch (earlier, after.cause(probeTimeout: probeTimeout)) {
        // What got through in one link test is not blocked.
        case (.lossy, .tcpBlocked), (.lossy, .blackHole), (.tcpBlocked, .lossy):
            return (sum, .lossy)
        case (nil, .lossy), (.lossy, .lossy): return (sum, .lossy)
        case (_, let cause?): return (after, cause)
        case (nil, nil), (.lossy, nil): return (sum, sum.cause(probeTimeout: probeTimeout))
        case (.slow, nil): return (before, .slow)
        case (_, nil): return (before, .flapping)
        }
    }

    /// Whether a failure may be no more than a pause of a process, or a lack of time.
    private func isDoubtful(_ link: Link, _ linkTest: LinkTest) -> Bool {
        if linkTest.connection == .refused { return false }
        guard waitsLongEnough, !linkTest.isStalled else { return true }
        let causes = [first[link], second[link]].compactMap(\.self)
            .map { $0.cause(probeTimeout: probeTimeout) }
        return causes.contains(.slow) && causes.contains(nil)
    }

    /// Adds what only the member's own packets and the passing of time have shown.
    private func state(_ cause: MemberCause?, complaint: LinkState?) -> LinkState {
        guard let cause else { return .working }
        let isSilent = [.unreachable, .oneWay, .wrongAddress].contains(cause)
        let known = complaint?.cause.flatMap { $0.isMismatch && isSilent ? $0 : nil }
        return LinkState(known ?? cause, since: complaint?.since)
    }
}
