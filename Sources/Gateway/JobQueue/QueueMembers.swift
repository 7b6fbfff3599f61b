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

    private(set) var members: [String: QueueMember] = [:]
    private var holding: [String] = []
    private var awaySince: [String: Instant] = [:]
    private var failingSince: [String: Instant] = [:]
    private var newestRuns: [String: UInt64] = [:]

    package init() {}

    /// The first two owners of the queue's name; clients ask the first.
    package func holders(of queue: String) -> [String] {
        Ownership(of: queue).ranking(2, of: holding).map { holding[$0] }
    }

    /// Takes what gossip says, and returns whether that is news.
    @discardableResult
    package mutating func update(_ present: [String: QueueMember], at now: Instant) -> Bool {
        guard present != members else { return false }
        for (name, member) in present where member != members[name] {
            failingSince[name] = nil
            awaySince[name] = member.standing == .away ? awaySince[name] ?? now : nil
            hear([name: member.run])
        }
        members = present
        holding = present.filter { $0.value.standing == .holding }.keys.sorted()
        awaySince = awaySince.filter { present[$0.key] != nil }
        return true
    }

    mutating func hear(_ runs: [String: UInt64]) { newestRuns.merge(runs, uniquingKeysWith: max) }

    func newestRuns(of names: some Sequence<String>) -> [String: UInt64] {
        names.reduce(into: [:]) { $0[$1] = newestRuns[$1] }
    }

    mutating func noteAnswer(of name: String) { failingSince[name] = nil }

    mutating func noteFailure(of name: String, at now: Instant) {
        failingSince[name] = failingSince[name] ?? now
    }

    /// Whether gossip has seen the member's newest run end; an unknown member may just have joined.
    func isAway(_ name: String) -> Bool {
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
