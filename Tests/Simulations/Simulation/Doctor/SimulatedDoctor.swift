// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import Membership
import Wire

/// Runs a `DoctorDraw` in a simulated cluster, and then the doctor.
///
/// Membership, the plan of the tests and their explanation are the code of a real node. The link
/// tests are a model: each packet meets the impairments, and another key, label or `--serf` is
/// given by its result.
package struct SimulatedDoctor {
    /// The times of `pingctl doctor` without `--timeout`.
    private static let (limit, roundTime): (Duration, Duration) = (.seconds(3), .seconds(5))

    private let draw: DoctorDraw
    private var cluster: Cluster

    package static func answer(to draw: DoctorDraw) -> DoctorDraw.Answer {
        var doctor = SimulatedDoctor(draw)
        return doctor.run()
    }

    private init(_ draw: DoctorDraw) {
        self.draw = draw
        var settings = ClusterSettings(nodes: draw.members)
        settings.measuresLinks = true
        settings.followsViews = false
        settings.checksEvery = 0
        settings.membership.detectsCrashes = true
        for (number, fault) in draw.faults.enumerated() {
            for period in fault.periods(until: draw.end) {
                let (begin, end) = Self.steps(of: fault, number)
                for step in begin { settings.plan.add(step, at: .origin + period.lowerBound) }
                for step in end { settings.plan.add(step, at: .origin + period.upperBound) }
            }
        }
        for (member, time) in draw.departures {
            settings.plan.add(.leave(member), at: .origin + time)
            settings.plan.add(.restart(member), at: .origin + time + .seconds(3))
        }
        cluster = Cluster(settings, seed: draw.seed)
    }

    private static func steps(of fault: DrawnFault, _ number: Int) -> ([Fault], [Fault]) {
        switch fault.what {
        case .machine(.killed), .machine(.crashLoop):
            (fault.nodes.map(Fault.crash), fault.nodes.map(Fault.restart))
        case .machine(.stopped): (fault.nodes.map(Fault.pause), fault.nodes.map(Fault.resume))
        default: (fault.impairments.map { .impair(number, $0) }, [.mend(number)])
        }
    }

    // MARK: The run

    private mutating func run() -> DoctorDraw.Answer {
        let start = Instant.origin + draw.question
        cluster.run(to: start)
        var answer = DoctorDraw.Answer()
        let states = cluster.nodes[draw.asker].links?.states ?? [:]
        answer.known = Set(states.keys).union([draw.asker])
        if mismatch(of: draw.asker) != nil || answer.known.count == 1 {
            answer.known = [draw.asker]
            answer.findings = [("not-joined", [draw.asker])]
            return answer
        }
        func others(_ kinds: ObservedChange.Kind...) -> [Int] {
            states.filter { $0.key != draw.asker && kinds.contains($0.value.kind) }.keys.sorted()
        }
        let living = others(.joined, .recovered, .suspected)
        var run = DoctorRun(
            asker: "\(draw.asker)",
            living: living.map(String.init),
            testers: living.map(String.init),
            dead: others(.died).map(String.init),
            probeTimeout: cluster.settings.membership.probeTimeout,
            limit: Self.limit,
            seed: draw.seed
        )
        let answered = carryOut(run.firstRound(), isSecond: false, in: &run)
        for witness in answered { addComplaints(of: witness, to: &run) }
        _ = carryOut(run.secondRound(), isSecond: true, in: &run)
        addComplaints(of: draw.asker, to: &run)
        let left = (cluster.nodes[draw.asker].links?.lastLeave ?? [:]).filter { $0.value >= start }
        for member in Array(left.keys) + others(.left) { run.excuse("\(member)") }
        let conclusion = run.conclusion()
        answer.findings = conclusion.faults.map { fault in
            (fault.cause.rawValue, Set(fault.scope.members.compactMap { Int($0) }))
        }
        answer.isWell =
            conclusion.faults.isEmpty && conclusion.doubts.isEmpty && conclusion.untried.isEmpty
            && living.allSatisfy { answered.contains($0) || left[$0] != nil }
        return answer
    }

    private func addComplaints(of witness: Int, to run: inout DoctorRun) {
        for member in 0..<draw.members where member != witness {
            var complaint = cluster.nodes[witness].links?.complaint(about: member, at: cluster.now)
            if witness == draw.asker, mismatch(of: member) == .otherSerf {
                complaint = LinkState(.notJoined)
            }
            if let complaint {
                run.add(complaint: complaint, of: Link(from: "\(witness)", to: "\(member)"))
            }
        }
    }

    /// Returns the testers whose replies have arrived, and lets the time of the round pass.
    private mutating func carryOut(
        _ round: DoctorRun.Round,
        isSecond: Bool,
        in run: inout DoctorRun
    ) -> Set<Int> {
        let size = LinkTestSize(isThorough: isSecond, limit: Self.limit)
        let tasks = round.compactMap { name, targets in
            Int(name).map { (tester: $0, targets: targets.compactMap { Int($0) }) }
        }.sorted { $0.tester < $1.tester }
        var answered = Set<Int>()
        var longest = Duration.zero
        for (tester, targets) in tasks {
            var call = ModelledConnection(from: draw.asker, to: tester, limit: Self.roundTime)
            let known = cluster.nodes[tester].links?.states ?? [:]
            let linkTests = targets.filter { known[$0].map { $0.kind != .left } ?? false }
                .map { ($0, linkTest(from: tester, to: $0, size)) }
            let isComplete = linkTests.allSatisfy { $0.1.small.lost + $0.1.large.lost == 0 }
            let time = isComplete ? size.spread : size.limit
            let isOwn = tester == draw.asker
            guard isOwn || reach(tester, by: &call, targets: targets.count),
                call.elapsed + time < Self.roundTime
            else {
                longest = Self.roundTime
                continue
            }
            longest = max(longest, call.elapsed + time)
            answered.insert(tester)
            for (target, linkTest) in linkTests {
                run.add(linkTest, of: Link(from: "\(tester)", to: "\(target)"), isSecond: isSecond)
            }
        }
        cluster.run(to: cluster.now + longest)
        return answered
    }

    /// Opens a lane and makes a call.
    private mutating func reach(_ tester: Int, by call: inout ModelledConnection, targets: Int)
        -> Bool
    {
        cluster.nodes[tester].isResponsive && mismatch(of: tester) == nil
            && call.open(over: &cluster.network) && call.exchange([200], over: &cluster.network)
            && call.exchange([100 + 6 * targets], reply: 100 + 15 * targets, over: &cluster.network)
    }

    // MARK: Link tests

    private func mismatch(of member: Int) -> DrawnFault.MachineFault? {
        let kinds: [DrawnFault.MachineFault] = [.otherKey, .otherLabel, .otherSerf]
        return kinds.first { kind in
            draw.faults.contains { $0.what == .machine(kind) && $0.nodes == [member] }
        }
    }

    private mutating func linkTest(from: Int, to: Int, _ size: LinkTestSize) -> LinkTest {
        var linkTest = LinkTest()
        linkTest.small.sent = size.smallPings
        linkTest.large.sent = size.largePings
        for index in 0..<size.smallPings + size.largePings {
            let isLarge = index >= size.smallPings
            let there = cluster.network.fate(
                of: .datagram,
                bytes: isLarge ? 1_428 : 120,
                from: from,
                to: to
            )
            let back = cluster.network.fate(of: .datagram, bytes: 60, from: to, to: from)
            if cluster.nodes[to].isResponsive, let there = there.delay, let back = back.delay {
                linkTest.roundTrip = there + back + .milliseconds(1)
            } else if isLarge {
                linkTest.large.lost += 1
            } else {
                linkTest.small.lost += 1
            }
        }
        // The target's own packets are heard only if it still takes the tester for a member.
        let sends = cluster.nodes[to].isResponsive && cluster.view(to, of: from) == .alive
        let arrives =
            cluster.network.fate(of: .datagram, bytes: 120, from: to, to: from).delay != nil
        linkTest.isHeard = linkTest.roundTrip != nil || sends && arrives
        let small = ping(from: from, to: to, Array(repeating: 70, count: size.segments), size)
        let bulk = Array(repeating: ModelledConnection.fullSegment, count: 7)
        linkTest.connection = small.result
        linkTest.bulk = ping(from: from, to: to, bulk, size).result
        if small.connection.roundTrip != nil, small.result != .refused {
            let lost = small.connection.retransmissions
            linkTest.segments = PacketTally(sent: size.segments + lost, lost: lost)
            linkTest.connectionRoundTrip = small.connection.roundTrip
        }
        return linkTest
    }

    private mutating func ping(
        from: Int,
        to: Int,
        _ segments: [Int],
        _ size: LinkTestSize
    ) -> (result: ConnectionResult, connection: ModelledConnection) {
        let spread = segments.count < size.segments ? .zero : size.spread
        var connection = ModelledConnection(from: from, to: to, limit: size.limit - spread)
        if mismatch(of: to) == .otherKey { return (.otherKey, connection) }
        if mismatch(of: to) == .otherLabel { return (.stranger, connection) }
        guard connection.open(over: &cluster.network) else {
            return (connection.isRefused ? .refused : .timedOut, connection)
        }
        guard cluster.nodes[to].isUp else { return (.refused, connection) }
        let arrives = connection.exchange(segments, over: &cluster.network)
        return (arrives && cluster.nodes[to].isResponsive ? .answered : .unanswered, connection)
    }
}
