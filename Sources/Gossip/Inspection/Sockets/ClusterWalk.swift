// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
import Wire

/// How far and how fast a walk goes.
package struct WalkSettings: Sendable {
    /// Looks at the same time; each costs a member the encoding of its whole state.
    package var parallelLooks: Int = 8
    /// Most addresses that are asked.
    package var addressLimit: Int = 5_000
    /// No look or round of pings begins after this time.
    package var timeLimit: Duration = .seconds(120)
    /// Whether the members in the answers are asked too, or only the given addresses.
    package var followsTables: Bool = true
    /// The pause before the second look, which is taken only if views differ.
    package var secondLookAfter: Duration = .seconds(3)
    /// Whether members of the plain transport are pinged over UDP.
    package var pings: Bool = true
    /// Whether each pair of members is tested with an indirect ping; needs `pings`.
    package var testsLinks: Bool = false
    /// The age from which a ring's heartbeat is too old; zero if no age is.
    package var heartbeatTimeout: Duration = ClusterSurvey.usualHeartbeatTimeout

    package init() {}
}

/// How far a walk has come.
package struct WalkProgress: Sendable {
    package enum Step: Sendable {
        case firstLook, secondLook, pings, links
    }

    package var step: Step
    package var done: Int
    package var total: Int
}

extension Inspector {
    /// Asks the given addresses, then the living members in their answers, and compares the views.
    package func walk(
        from addresses: [SocketAddress],
        _ limits: WalkSettings = WalkSettings(),
        progress: @escaping @Sendable (WalkProgress) -> Void = { _ in }
    ) async -> (survey: ClusterSurvey, report: SurveyReport) {
        var walk = ClusterWalk(self, limits, progress: progress)
        return await walk.run(from: addresses)
    }
}

/// One walk over a cluster: looks, a second look where needed, pings, and tests of pairs.
private struct ClusterWalk {
    /// Most names that are tried at an address that its own table does not list.
    private static let namesTried: Int = 3
    /// Longer than the probe timeout of memberlist's WAN profile, after which a relay nacks.
    private static let nackWait: Duration = .seconds(4)
    /// Fewer members are asked at once if their states together would be larger: each is in memory
    /// several times while it is decoded.
    private static let stateBytesAtOnce: Int = 8 << 20

    private let inspector: Inspector
    private let limits: WalkSettings
    private let progress: @Sendable (WalkProgress) -> Void
    private let deadline: Instant
    private var survey: ClusterSurvey
    /// Every address that was queued or passed over.
    private var seen: Set<SocketAddress> = []
    /// The bytes of the largest state so far.
    private var largestState: Int = 1

    init(
        _ inspector: Inspector,
        _ limits: WalkSettings,
        progress: @escaping @Sendable (WalkProgress) -> Void
    ) {
        self.inspector = inspector
        self.limits = limits
        self.progress = progress
        deadline = MonotonicClock.now + limits.timeLimit
        survey = ClusterSurvey(heartbeatTimeout: limits.heartbeatTimeout)
    }

    /// The number of looks at the same time; one while the transport is guessed.
    private var width: Int {
        guard inspector.transport != nil else { return 1 }
        return max(1, min(limits.parallelLooks, max(2, Self.stateBytesAtOnce / largestState)))
    }

    private var hasTime: Bool { MonotonicClock.now < deadline && !Task.isCancelled }

    mutating func run(
        from addresses: [SocketAddress]
    ) async -> (survey: ClusterSurvey, report: SurveyReport) {
        await look(at: addresses.filter { admit($0) }, .firstLook)
        var earlier: ClusterSurvey?
        if SurveyReport(survey, earlier: nil).needsSecondLook,
            MonotonicClock.now + limits.secondLookAfter < deadline
        {
            earlier = survey
            progress(WalkProgress(step: .secondLook, done: 0, total: survey.answering.count))
            try? await Task.sleep(for: limits.secondLookAfter)
            await look(at: survey.answering, .secondLook)
        }
        await identify()
        if limits.pings, inspector.transport == .plain { await ping() }
        return (survey, SurveyReport(survey, earlier: earlier, given: addresses))
    }

    /// Returns whether the address is new, and within the limit.
    private mutating func admit(_ address: SocketAddress) -> Bool {
        seen.count < limits.addressLimit && seen.insert(address).inserted
    }

    private mutating func look(at addresses: [SocketAddress], _ step: WalkProgress.Step) async {
        var queue = addresses
        await withTaskGroup(of: (SocketAddress, Result<MemberView, LookFailure>).self) { group in
            var begun = 0
            var done = 0
            while true {
                while begun < queue.count, begun - done < width, hasTime {
                    let inspector = inspector
                    let address = queue[begun]
                    group.addTask { (address, await inspector.look(at: address)) }
                    begun += 1
                }
                guard let (address, result) = await group.next() else { return }
                done += 1
                survey.record(result, from: address)
                if case .success(let view) = result {
                    largestState = max(largestState, view.state.bytes)
                    if limits.followsTables { queue += newAddresses(in: view, from: address) }
                }
                progress(WalkProgress(step: step, done: done, total: queue.count))
            }
        }
    }

    /// The address of a dead member is left out, because another cluster may have it by now.
    private mutating func newAddresses(
        in view: MemberView,
        from source: SocketAddress
    ) -> [SocketAddress] {
        var found: [SocketAddress] = []
        for member in view.members where member.isLiving {
            guard let address = member.address, admit(address) else { continue }
            if address.mayBeDialled(listedBy: source) {
                found.append(address)
            } else {
                survey.record(.failure(.notDialled), from: address)
            }
        }
        return found
    }

    /// Finds out which member answers at an address that it does not advertise.
    private mutating func identify() async {
        for (address, names) in survey.unidentified where names.count <= Self.namesTried {
            for name in names where hasTime {
                guard await inspector.isMember(name, at: address) else { continue }
                survey.record(name: name, at: address)
                break
            }
        }
    }

    private mutating func ping() async {
        let members = survey.answering.filter { survey.isAdvertised($0) }
        guard !members.isEmpty else { return }
        progress(WalkProgress(step: .pings, done: 0, total: members.count))
        let answers = hasTime ? await inspector.ping(members) : [:]
        survey.record(pings: answers, of: members)
        guard limits.testsLinks else { return }
        var links = LinkSchedule(survey)
        while hasTime, let round = links.nextRound() {
            links.record(await inspector.send(round, wait: Self.nackWait))
            progress(
                WalkProgress(step: .links, done: links.results.tested, total: links.results.all)
            )
        }
        survey.links = links.results
    }
}
