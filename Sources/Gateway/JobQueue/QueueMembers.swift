// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// What gossip says of a member that has, or had, a disk for jobs.
package struct QueueMember: Equatable, Sendable {
    package enum Standing: Sendable {
        case holding
        /// The member is alive, and hands its jobs over.
        case draining
        /// The member is dead or has left.
        case away
    }

    package var standing: Standing
    /// Names one run of the member's process; a later run should have a higher number.
    package var run: UInt64

    package init(_ standing: Standing, run: UInt64) {
        self.standing = standing
        self.run = run
    }
}

/// One member's view of the others: who holds a queue, and who cannot be reached.
package struct QueueMembers: Sendable {
    /// How long every call to a member must fail before its jobs are taken over.
    static let silence: Duration = .seconds(30)
    /// How long jobs stay with a keeper that is away, so that a restart moves no backlog.
    static let restartTime: Duration = .seconds(60)

    /// Queues whose holders are remembered.
    private static let rankedLimit: Int = 20_000

    package private(set) var members: [String: QueueMember] = [:]
    /// The members that hold queues, sorted.
    package private(set) var holding: [String] = []
    private var ranked: [String: [String]] = [:]
    /// The members that have no room for further jobs.
    private var full: Set<String> = []
    private var awaySince: [String: Instant] = [:]
    private var failingSince: [String: Instant] = [:]
    private var newestRuns: [String: UInt64] = [:]

    package init() {}

    /// The first two owners of the queue's name; clients ask the first.
    package func holders(of queue: String) -> [String] {
        ranked[queue] ?? Self.owners(of: queue, among: holding)
    }

    /// The same, remembered for the queue's next job.
    mutating func rank(_ queue: String) -> [String] {
        if let holders = ranked[queue] { return holders }
        let holders = holders(of: queue)
        if ranked.count >= Self.rankedLimit { ranked = [:] }
        ranked[queue] = holders
        return holders
    }

    /// The members that workers ask: the holders, or without any those that cannot hand over.
    package func servers(of queue: String) -> [String] {
        holding.isEmpty ? Self.owners(of: queue, among: draining) : holders(of: queue)
    }

    /// The members that are drained, sorted.
    package var draining: [String] {
        members.filter { $0.value.standing == .draining }.keys.sorted()
    }

    /// The best member beside `name` that can be expected to store a job of the queue now.
    func partner(of name: String, in queue: String) -> String? {
        func isFit(_ member: String) -> Bool { member != name && takesJobs(member) }
        return holders(of: queue).first(where: isFit)
            ?? Self.owners(of: queue, among: holding.filter(isFit)).first
    }

    private static func owners(of queue: String, among names: [String]) -> [String] {
        Ownership(of: queue).ranking(2, of: names).map { names[$0] }
    }

    /// Takes what gossip says, and returns whether that is news.
    @discardableResult
    package mutating func update(_ present: [String: QueueMember], at now: Instant) -> Bool {
        guard present != members else { return false }
        for (name, member) in present where member != members[name] {
            failingSince[name] = nil
            full.remove(name)
            awaySince[name] = member.standing == .away ? awaySince[name] ?? now : nil
            hear([name: member.run])
        }
        members = present
        holding = present.filter { $0.value.standing == .holding }.keys.sorted()
        ranked = [:]
        awaySince = awaySince.filter { present[$0.key] != nil }
        return true
    }

    mutating func hear(_ runs: [String: UInt64]) {
        for (name, run) in runs where run > newestRuns[name] ?? 0 { newestRuns[name] = run }
    }

    func newestRuns(of names: some Sequence<String>) -> [String: UInt64] {
        names.reduce(into: [:]) { $0[$1] = newestRuns[$1] }
    }

    mutating func noteAnswer(of name: String) { failingSince[name] = nil }

    mutating func note(isFull: Bool, of name: String) {
        if isFull { full.insert(name) } else { full.remove(name) }
    }

    func takesJobs(_ name: String) -> Bool { answers(name) && !full.contains(name) }

    /// The holders that take no jobs; only a call shows that they do so again.
    var troubled: [String] {
        full.union(failingSince.keys).filter { members[$0]?.standing == .holding }
    }

    mutating func noteFailure(of name: String, at now: Instant) {
        failingSince[name] = failingSince[name] ?? now
    }

    /// Whether gossip has seen the member's newest run end; an unknown member may just have joined.
    package func isAway(_ name: String) -> Bool {
        guard let member = members[name], member.standing == .away else { return false }
        return member.run >= newestRuns[name] ?? 0
    }

    /// Whether a call to the member can be expected to succeed.
    func answers(_ name: String) -> Bool { !isAway(name) && failingSince[name] == nil }

    /// Whether another keeper may take over a job of this primary, when a worker asks for one.
    func isGone(_ name: String, at now: Instant) -> Bool {
        isAway(name) || failingSince[name].map { now - $0 >= Self.silence } == true
    }

    func mayBeRestarting(_ name: String, at now: Instant) -> Bool {
        isAway(name) && awaySince[name].map { now - $0 < Self.restartTime } == true
    }

    /// The first moment after `time` at which `isGone` or `mayBeRestarting` changes by itself.
    func nextChange(after time: Instant) -> Instant? {
        let changes =
            awaySince.values.map { $0 + Self.restartTime }
            + failingSince.values.map { $0 + Self.silence }
        return changes.filter { $0 > time }.min()
    }
}
