// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import GatewayJobs
import GatewayMessages
import MemberTraits
import Memberlist
import Messaging
import Reactor

/// Turns what a node has found out about job queues into facts for the findings.
extension QueueReport {
    func facts(among roster: MemberSnapshot) -> QueueFacts {
        let now: Int64 = UnixTime.now.milliseconds
        func age(of member: Member) -> Duration {
            .milliseconds(now - member.sinceUnixMilliseconds)
        }
        var facts = QueueFacts()
        facts.queues = queues
        facts.holding = holding
        facts.moved = moved
        facts.isOwnPart = isOwnPart
        facts.absent = absent
        facts.hasOneDisk = disks == 1
        facts.age = .now - start
        facts.drained = draining.filter { roster.member(named: $0)?.state == .alive }
        // A suspect member has its own finding.
        facts.silent = silent.filter { roster.member(named: $0)?.state == .alive }
        // A member stays alive for a moment before it leaves, and for long if its disk fails.
        facts.stopped = stopped.compactMap { name, known in
            roster.member(named: name).map { (name, $0.isPresent ? known : age(of: $0)) }
        }
        guard queues.contains(where: { $0.onOneDisk > 0 }) else { return facts }
        facts.changes = facts.stopped.map { ($0.member, true, $0.age) }
        for member in roster.members where !stopped.contains(where: { $0.member == member.name }) {
            if let change = Self.change(of: member, age: age(of: member)) {
                facts.changes.append(change)
            }
        }
        return facts
    }

    /// What explains missing copies for the moment; `age` is that of the member's state.
    static func change(of member: Member, age: Duration) -> QueueFacts.Change? {
        let tags = member.parsedTags
        guard let jobs = tags.jobs, jobs.holderState != .draining else { return nil }
        // A holder announces its stop, then refuses calls, and only then says that it keeps jobs.
        if member.isPresent, tags.duties.ending == .stop { return (member.name, true, .zero) }
        return age < QueueFacts.repairTime ? (member.name, member.state != .alive, age) : nil
    }

    /// Whether the members that were asked are known to have no part of a queue.
    var isEmpty: Bool { queues.isEmpty && silent.isEmpty }
}
