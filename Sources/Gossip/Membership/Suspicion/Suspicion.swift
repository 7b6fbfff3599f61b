// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// The suspicion of one member, with its timeout (Lifeguard, protocol §9).
///
/// A member that misses a probe may be dead, or the prober may be overloaded. A short timeout would
/// let one slow node declare healthy members dead, and a long one would hide real deaths. So the
/// timeout starts at `ceiling`, and falls towards `floor` as other members accuse the suspect too.
/// For example, among ten members at the default settings, a lone accuser waits 24 s for a
/// refutation. Once two more members have confirmed, the suspect has 4 s from the start.
struct Suspicion: Equatable, Sendable {
    private(set) var start: Instant
    /// When the last confirmation came: a shortened timeout never ends before.
    private var confirmedAt: Instant
    /// How many confirmations bring the timeout down to `floor`; 0: it is `floor` from the start.
    let confirmationsWanted: Int
    /// The shortest timeout.
    let floor: Duration
    /// The timeout without any confirmation.
    let ceiling: Duration
    /// The members that have accused, the first accuser first; at most `confirmationsWanted + 1`.
    private(set) var accusers: [MemberName]

    init(
        by accuser: MemberName,
        members: Int,
        settings: MembershipSettings,
        stretch: Int = 1,
        at now: Instant
    ) {
        start = now
        confirmedAt = now
        accusers = [accuser]
        let wanted = settings.suspicionMult - 2
        let canConfirm = settings.confirmsSuspicions && members - 2 >= wanted
        confirmationsWanted = canConfirm ? max(0, wanted) : 0
        floor = Self.floor(
            multiplier: settings.suspicionMult * stretch,
            members: members,
            probeInterval: settings.probeInterval
        )
        ceiling = floor * settings.suspicionMaxTimeoutMult
    }

    var accuser: MemberName { accusers[0] }
    var confirmations: Int { accusers.count - 1 }

    /// When the suspect is declared dead, with the confirmations so far.
    var deadline: Instant { max(confirmedAt, start + timeout) }

    /// Counts a confirmation.
    ///
    /// - Returns: `false` if no more are wanted, or `accuser` has accused already.
    mutating func confirm(by accuser: MemberName, at now: Instant) -> Bool {
        guard confirmations < confirmationsWanted, !accusers.contains(accuser) else { return false }
        accusers.append(accuser)
        confirmedAt = now
        return true
    }

    /// Moves the timeout by a time in which this process could not receive anything.
    mutating func postpone(by pause: Duration) { start += pause }
}

extension Suspicion {
    /// How long after `start` the member is declared dead (protocol §9.1, §9.2).
    var timeout: Duration {
        guard confirmationsWanted > 0 else { return floor }
        guard confirmations > 0 else { return ceiling }
        return Self.timeout(
            confirmations: confirmations,
            of: confirmationsWanted,
            floor: floor,
            ceiling: ceiling
        )
    }

    /// The shortest timeout, which grows with the logarithm of the cluster's size (protocol §9.1,
    /// min).
    static func floor(multiplier: Int, members: Int, probeInterval: Duration) -> Duration {
        let scale = max(1, NaturalLogarithm.toBaseTen(of: max(1, members)))
        let thousandths = Int64(scale * 1_000)
        // Computed in nanoseconds: Duration's attoseconds would not truncate where the reference
        // does.
        let factor = Int64(multiplier) * thousandths
        let (product, overflow) = probeInterval.nanoseconds.multipliedReportingOverflow(by: factor)
        return .nanoseconds((overflow ? .max : product) / 1_000)
    }

    /// The timeout after `confirmations` of `wanted`, in whole milliseconds (protocol §9.2).
    static func timeout(
        confirmations: Int,
        of wanted: Int,
        floor: Duration,
        ceiling: Duration
    ) -> Duration {
        let share =
            NaturalLogarithm.of(Double(confirmations + 1)) / NaturalLogarithm.of(Double(wanted + 1))
        let most = Double(ceiling.nanoseconds) / 1e9
        let least = Double(floor.nanoseconds) / 1e9
        let seconds = most - share * (most - least)
        return max(floor, .milliseconds(Int64((seconds * 1_000).rounded(.down))))
    }
}

/// All running suspicions, and when the first of them ends.
///
/// A binary heap of deadlines. Outdated ones stay in it until they reach the top, so that a
/// confirmation costs a logarithm and `nextDeadline` nothing.
struct SuspicionTimers: Sendable {
    private struct Alarm {
        let deadline: Instant
        let name: MemberName
    }

    private var running: [MemberName: Suspicion] = [:]
    private var alarms: [Alarm] = []

    var count: Int { running.count }
    var nextDeadline: Instant? { alarms.first?.deadline }

    subscript(name: MemberName) -> Suspicion? { running.isEmpty ? nil : running[name] }

    mutating func start(_ suspicion: Suspicion, of name: MemberName) {
        running[name] = suspicion
        push(Alarm(deadline: suspicion.deadline, name: name))
        dropOutdated()
    }

    /// Counts a confirmation, which shortens the timeout.
    ///
    /// - Returns: `false` if it is not a new one.
    mutating func confirm(_ name: MemberName, by accuser: MemberName, at now: Instant) -> Bool {
        guard var suspicion = running[name], suspicion.confirm(by: accuser, at: now) else {
            return false
        }
        running[name] = suspicion
        push(Alarm(deadline: suspicion.deadline, name: name))
        dropOutdated()
        return true
    }

    mutating func drop(_ name: MemberName) {
        guard !running.isEmpty, running.removeValue(forKey: name) != nil else { return }
        dropOutdated()
    }

    /// Removes the suspicion that ends first, if its time is up.
    mutating func popExpired(at now: Instant) -> (name: MemberName, suspicion: Suspicion)? {
        guard let first = alarms.first, first.deadline <= now,
            let suspicion = running.removeValue(forKey: first.name)
        else { return nil }
        dropOutdated()
        return (first.name, suspicion)
    }

    /// Prolongs the suspicions that ran at `start` by a pause of this process.
    mutating func postpone(by pause: Duration, from start: Instant) {
        for (name, suspicion) in running where suspicion.start <= start {
            running[name]?.postpone(by: pause)
        }
        rebuild()
    }

    /// Removes outdated alarms at the top, and all of them when they are the majority.
    private mutating func dropOutdated() {
        if alarms.count > 2 * running.count + 16 { rebuild() }
        while let first = alarms.first, running[first.name]?.deadline != first.deadline { pop() }
    }

    private mutating func rebuild() {
        alarms = running.map { Alarm(deadline: $0.value.deadline, name: $0.key) }
        // A sorted array is a heap. Names break ties, because a run must not depend on hashing.
        alarms.sort { Self.precedes($0, $1) }
    }

    private static func precedes(_ a: Alarm, _ b: Alarm) -> Bool {
        a.deadline == b.deadline ? a.name < b.name : a.deadline < b.deadline
    }

    private mutating func push(_ alarm: Alarm) {
        alarms.append(alarm)
        var child = alarms.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            guard Self.precedes(alarms[child], alarms[parent]) else { break }
            alarms.swapAt(child, parent)
            child = parent
        }
    }

    private mutating func pop() {
        alarms.swapAt(0, alarms.count - 1)
        alarms.removeLast()
        var parent = 0
        while 2 * parent + 1 < alarms.count {
            var child = 2 * parent + 1
            if child + 1 < alarms.count, Self.precedes(alarms[child + 1], alarms[child]) {
                child += 1
            }
            guard Self.precedes(alarms[child], alarms[parent]) else { break }
            alarms.swapAt(child, parent)
            parent = child
        }
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        let earliest = running.values.map(\.deadline).min()
        precondition(nextDeadline == earliest, "the next suspicion ends at another time")
        for (name, suspicion) in running {
            precondition(
                suspicion.confirmations <= suspicion.confirmationsWanted,
                "\(suspicion.confirmations) have confirmed the suspicion of \(name)"
            )
        }
    }
}

/// This node's own health: 0 is healthy, `ceiling` is the worst (Lifeguard, protocol §10).
struct Awareness: Equatable, Sendable {
    private(set) var score = 0
    /// One less than memberlist's `AwarenessMaxMultiplier`.
    let ceiling: Int

    init(maximumMultiplier: Int) { ceiling = max(0, maximumMultiplier - 1) }

    mutating func adjust(by delta: Int) {
        // Saturates, so that no sum can trap.
        let (sum, overflow) = score.addingReportingOverflow(delta)
        score = overflow ? (delta < 0 ? 0 : ceiling) : min(max(0, sum), ceiling)
    }

    /// How long a probe may take on a node with this health.
    func scaled(_ interval: Duration) -> Duration {
        // Swift multiplies a duration slowly, through the tables of its integer types.
        score == 0 ? interval : interval * (score + 1)
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        precondition(score >= 0, "the health score fell to \(score)")
        precondition(score <= ceiling, "the health score \(score) passed \(ceiling)")
    }
}
