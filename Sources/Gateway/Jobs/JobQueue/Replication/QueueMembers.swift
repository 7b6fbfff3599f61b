// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// What gossip says of a member that has, or had, a disk for jobs.
package struct QueueMember: Equatable, Sendable {
    package enum HolderState: Sendable {
        case holding
        /// The member is alive, and hands its jobs over.
        case draining
        /// The member is dead or has left.
        case away
    }

    package var holderState: HolderState
    /// Names one run of the member's process; a later run has a higher number.
    package var run: UInt64
    package var form: JobForm
    /// Whether a member that is away is not expected back: it was forgotten, or drained.
    package var isRetired: Bool = false
    /// Whether the member has announced its end; it then refuses copies, but still makes calls.
    package var isEnding: Bool = false

    package init(_ holderState: HolderState, run: UInt64, form: JobForm = .fourth) {
        self.form = form
        self.holderState = holderState
        self.run = run
    }
}

/// One member's view of the others: who holds a queue, and who cannot be reached.
package struct QueueMembers: Sendable {
    /// How long jobs stay with a replica that is away or silent, so that a restart moves no
    /// backlog.
    static let restartTime: Duration = .seconds(60)

    /// Queues whose holders are remembered.
    private static let rankedLimit: Int = 20_000

    package private(set) var members: [String: QueueMember] = [:]
    /// The members that hold queues, sorted.
    package private(set) var holding: [String] = []
    /// The same at all members that know the same runs of the same holders; never 0.
    private(set) var digest: UInt64 = 1
    private var ranked: [String: [String]] = [:]
    /// The members that have no room for further jobs.
    private var full: Set<String> = []
    private var awaySince: [String: Instant] = [:]
    /// The start of the first call to each member that has not been answered within a step.
    private var failingSince: [String: Instant] = [:]
    /// Those of them to which no call has failed yet.
    private var late: Set<String> = []
    /// The start of the latest call that each member has answered, and its run then.
    private var replies: [String: (start: Instant, run: UInt64)] = [:]
    private var newestRuns: [String: UInt64] = [:]

    package init() {}

    /// The first two owners of the queue's name; clients ask the first.
    package func holders(of queue: String) -> [String] {
        ranked[queue] ?? Self.owners(2, of: queue, among: holding)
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
        holding.isEmpty ? Self.owners(2, of: queue, among: draining) : holders(of: queue)
    }

    /// The members that are drained, sorted.
    package var draining: [String] {
        members.filter { $0.value.holderState == .draining }.keys.sorted()
    }

    func isDraining(_ name: String) -> Bool { members[name]?.holderState == .draining }

    /// The best member beside `name` that can be expected to store a job of the queue now.
    func partner(of name: String, in queue: String) -> String? {
        func isFit(_ member: String) -> Bool { member != name && takesJobs(member) }
        return holders(of: queue).first(where: isFit)
            ?? Self.owners(2, of: queue, among: holding.filter(isFit)).first
    }

    /// Whether a second copy can still be expected, if only from a member that is late.
    func mayGetPartner(for name: String, in queue: String) -> Bool {
        partner(of: name, in: queue) != nil
            || late.contains { members[$0]?.holderState == .holding && !full.contains($0) }
    }

    /// Whether a job needs no further copy: it is done, was handed over, or another replica has it.
    func isCopied(_ record: JobRecord) -> Bool {
        record.endedAt != nil
            || record.copies.contains { $0.state != .lacking && !isAway($0.member) }
    }

    /// Whether both members that would hold the queue are expected back, and do not answer.
    ///
    /// The queue may then have settings that no other member knows.
    package func areHoldersMissing(of queue: String) -> Bool {
        let expected: [String] = members.filter { !$1.isRetired && $1.holderState != .draining }
            .keys.sorted()
        let holders: [String] = Self.owners(2, of: queue, among: expected)
        return holders.count == 2 && !holders.contains(where: answers)
    }

    package func form(of name: String) -> JobForm { members[name]?.form ?? .third }

    /// The members of 0.9.0 that live or are expected back, sorted.
    package var outdated: [String] {
        members.filter { $1.form == .third && !$1.isRetired }.keys.sorted()
    }

    package static func owners(_ count: Int, of queue: String, among names: [String]) -> [String] {
        Ownership(of: queue).ranking(count, of: names).map { names[$0] }
    }

    /// Takes what gossip says, and returns whether that is news.
    @discardableResult
    package mutating func update(_ present: [String: QueueMember], at now: Instant) -> Bool {
        guard present != members else { return false }
        for (name, member) in present where member != members[name] {
            failingSince[name] = nil
            late.remove(name)
            replies[name] = nil
            full.remove(name)
            awaySince[name] = member.holderState == .away ? awaySince[name] ?? now : nil
            hear([name: member.run])
        }
        for name in members.keys where present[name] == nil {
            (newestRuns[name], replies[name], failingSince[name]) = (nil, nil, nil)
            late.remove(name)
            full.remove(name)
        }
        members = present
        holding = present.filter { $0.value.holderState == .holding }.keys.sorted()
        digest = holding.reduce(0) { $0 &+ Ownership(of: $1).score("\(present[$1]?.run ?? 0)") } | 1
        ranked = [:]
        awaySince = awaySince.filter { present[$0.key] != nil }
        return true
    }

    mutating func hear(_ runs: [String: UInt64]) {
        for (name, run) in runs where run > newestRuns[name] ?? 0 { newestRuns[name] = run }
    }

    func newestRun(of name: String) -> UInt64? { newestRuns[name] }

    func newestRuns(of names: some Sequence<String>) -> [String: UInt64] {
        names.reduce(into: [:]) { $0[$1] = newestRuns[$1] }
    }

    /// Notes a reply; one that has taken more than a step leaves the member silent.
    mutating func noteReply(of name: String, in run: UInt64, toCallAt start: Instant, isLate: Bool)
    {
        replies[name] = (start, run)
        guard !isLate else { return }
        failingSince[name] = nil
        late.remove(name)
    }

    /// Whether the member cannot have taken this one for gone since it last said otherwise.
    func hasJustReplied(_ name: String, at now: Instant) -> Bool {
        replies[name].map { now - $0.start <= QueueBudget.step } == true
    }

    /// Whether a member has replied in another run than the one in which it had this copy.
    func hasRestarted(since copy: JobRecord.Copy) -> Bool {
        guard let run = copy.run, let latest = replies[copy.member]?.run else { return false }
        return run != latest
    }

    mutating func note(isFull: Bool, of name: String) {
        if isFull { full.insert(name) } else { full.remove(name) }
    }

    func isFull(_ name: String) -> Bool { full.contains(name) }

    func takesJobs(_ name: String) -> Bool { answers(name) && !full.contains(name) }

    /// The holders that take no jobs; only a call shows that they do so again.
    var troubled: [String] {
        full.union(failingSince.keys).filter { members[$0]?.holderState == .holding }
    }

    /// - `hasFailed`: false while the call may still be answered.
    mutating func noteSilence(of name: String, since start: Instant, hasFailed: Bool) {
        if hasFailed { late.remove(name) } else if failingSince[name] == nil { late.insert(name) }
        failingSince[name] = failingSince[name] ?? start
    }

    /// True if gossip says that the member's newest process has ended.
    ///
    /// False for an unknown member, which may just have joined.
    package func isAway(_ name: String) -> Bool {
        guard let member = members[name], member.holderState == .away else { return false }
        return member.run >= newestRuns[name] ?? 0
    }

    /// Whether a call to the member can be expected to succeed.
    func answers(_ name: String) -> Bool { !isAway(name) && failingSince[name] == nil }

    /// Whether another replica may take over a job of this primary, when a worker asks for one.
    func isGone(_ name: String, at now: Instant) -> Bool {
        isAway(name) || failingSince[name].map { now - $0 >= QueueBudget.step } == true
    }

    /// Whether the member does not answer, and may be back soon.
    func mayBeRestarting(_ name: String, at now: Instant) -> Bool {
        let since: Instant? = isAway(name) ? awaySince[name] : failingSince[name]
        return since.map { now - $0 < Self.restartTime } == true && members[name]?.isRetired != true
    }

    /// Whether gossip has the member alive, though it has not answered for longer than a restart.
    func isLongSilent(_ name: String, at now: Instant) -> Bool {
        failingSince[name].map { now - $0 >= Self.restartTime } == true
    }

    /// The first moment after `time` at which `isGone` or `mayBeRestarting` changes by itself.
    func nextChange(after time: Instant) -> Instant? {
        let changes =
            awaySince.values.map { $0 + Self.restartTime }
            + failingSince.values.flatMap { [$0 + QueueBudget.step, $0 + Self.restartTime] }
        return changes.filter { $0 > time }.min()
    }
}
