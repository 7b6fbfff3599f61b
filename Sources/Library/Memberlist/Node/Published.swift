// SPDX-License-Identifier: Apache-2.0

import Reactor
import Synchronization

/// The state that the gossip thread shares with all other threads.
final class Published: Sendable {
    private struct State {
        var snapshot: MemberSnapshot
        var readiness: Node.Readiness
    }

    private let state: Mutex<State>
    /// The version of the snapshot, for readers that need no more.
    private let latestVersion = Atomic<UInt64>(0)
    /// The same for `readiness.isLeaving`, which each proxied request reads.
    private let leaves = Atomic<Bool>(false)
    let latestProbes = LatestProbes(last: UInt64(max(0, UnixTime.now.microseconds)))
    let routes = LaneRoutes()

    init(_ settings: NodeSettings) {
        let empty = MemberSnapshot(version: 0, localName: settings.name, members: [])
        let wantsToJoin = !settings.join.isEmpty
        let readiness = Node.Readiness(wantsToJoin: wantsToJoin, hasJoined: false, isLeaving: false)
        state = Mutex(State(snapshot: empty, readiness: readiness))
    }

    var snapshot: MemberSnapshot { state.withLock { $0.snapshot } }

    var version: UInt64 { latestVersion.load(ordering: .acquiring) }

    var readiness: Node.Readiness {
        get { state.withLock { $0.readiness } }
        set {
            state.withLock { state in
                state.readiness = newValue
                leaves.store(newValue.isLeaving, ordering: .releasing)
            }
        }
    }

    var isLeaving: Bool { leaves.load(ordering: .acquiring) }

    func publish(_ snapshot: MemberSnapshot) {
        state.withLock { state in
            state.snapshot = snapshot
            latestVersion.store(snapshot.version, ordering: .releasing)
        }
    }
}

/// The latest probe of each member.
///
/// Only the gossip thread writes; any thread reads.
///
/// Probes are not in the member snapshot: one ends every interval, and would publish a new snapshot
/// each time.
package final class LatestProbes: Sendable {
    /// The probes that a reader has not seen yet.
    package struct Page: Equatable, Sendable {
        /// In the order in which they ended.
        package let probes: [ProbeResult]
        /// The number of the latest probe of all.
        package let last: UInt64
    }

    private struct State {
        var probes: [String: ProbeResult] = [:]
        /// When the last direct answer of each member came.
        var answers: [String: NodeTime] = [:]
        /// The last round trips to each member, at most `remembered`.
        var roundTrips: [String: [Duration]] = [:]
        var last: UInt64
    }

    /// Round trips of a member whose median counts: a single late packet does not.
    private static let remembered = 3

    private let state: Mutex<State>

    /// - Parameter last: the number before that of the first probe.
    init(last: UInt64) { state = Mutex(State(last: last)) }

    /// Notes that a probe has ended; `roundTrip` is `nil` without a direct answer in time.
    func add(_ name: String, roundTrip: Duration?, endedAt: NodeTime) {
        state.withLock { state in
            state.last += 1
            state.probes[name] = ProbeResult(
                number: state.last,
                name: name,
                roundTrip: roundTrip,
                endedAtUnixMilliseconds: endedAt.unixMilliseconds
            )
            guard let roundTrip else { return }
            state.answers[name] = endedAt
            let recent = state.roundTrips[name, default: []].suffix(Self.remembered - 1)
            state.roundTrips[name] = Array(recent) + [roundTrip]
        }
    }

    /// Notes a direct answer that came after the probe's timeout.
    func addLateAnswer(of name: String, at time: NodeTime) {
        state.withLock { $0.answers[name] = time }
    }

    /// Forgets a member that was removed from the table.
    func remove(_ name: String) {
        state.withLock { state in
            state.probes[name] = nil
            state.answers[name] = nil
            state.roundTrips[name] = nil
        }
    }

    /// The median of the last round trips to a member; `nil` if it has never answered directly.
    package func roundTrip(to name: String) -> Duration? {
        guard let recent = state.withLock({ $0.roundTrips[name] }), !recent.isEmpty else {
            return nil
        }
        return recent.sorted()[recent.count / 2]
    }

    /// When the member last answered a probe directly; `nil` if it never has.
    package func lastAnswer(of name: String) -> NodeTime? { state.withLock { $0.answers[name] } }

    /// The probes with a higher number than `number`; all of them if `number` is `nil`.
    package func page(after number: UInt64?) -> Page {
        // The lock is held for a moment only, because the dictionary is shared, not copied.
        let (probes, last) = state.withLock { ($0.probes, $0.last) }
        let seen = number ?? 0
        guard seen < last else { return Page(probes: [], last: last) }
        let fresh = probes.values.filter { $0.number > seen }
        return Page(probes: fresh.sorted { $0.number < $1.number }, last: last)
    }
}

/// The result of a member's latest probe.
package struct ProbeResult: Equatable, Sendable {
    /// Grows by one with each probe of the node.
    ///
    /// It starts at the wall clock in microseconds, so that it is higher after a restart.
    package let number: UInt64
    /// The name of the probed member.
    package let name: String
    /// The time from the ping to its ack; `nil` without a direct ack within the probe's timeout.
    package let roundTrip: Duration?
    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package let endedAtUnixMilliseconds: Int64
}
