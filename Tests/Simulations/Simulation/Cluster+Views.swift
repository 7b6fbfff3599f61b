// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership
package import Wire

/// Compares what nodes believe with the truth.
extension Cluster {
    /// Records a change that `number` has reported, and checks it.
    mutating func observe(_ change: Change, by number: Int) {
        let (verb, kind, subject, incarnation) = describe(change)
        record(number, verb, subject, amount: Int(incarnation.rawValue))
        switch kind {
        case .suspected: counts.suspicions += 1
        case .died: counts.deaths += 1
        default: break
        }
        guard let kind else { return }
        nodes[number].links?.follow(kind, of: subject, at: now)
        if keepsChanges, watched?.contains(subject) ?? true {
            changes.append(ObservedChange(at: now, node: number, kind: kind, subject: subject))
        }
        if !checker.knows(incarnation, of: subject) {
            // The subject may have raised its incarnation in a call that is not checked yet.
            checker.recordIncarnation(nodes[subject].participant.incarnation, of: subject)
        }
        checker.check(kind, of: subject, incarnation, by: number, at: now)
    }

    private func describe(
        _ change: Change
    ) -> (TraceEntry.Verb, ObservedChange.Kind?, Int, Incarnation) {
        switch change {
        case .joined(let member): (.seesJoin, .joined, index(member), member.incarnation)
        case .updated(let member): (.seesUpdate, .updated, index(member), member.incarnation)
        case .suspected(let member): (.seesSuspect, .suspected, index(member), member.incarnation)
        case .recovered(let member): (.seesRecovery, .recovered, index(member), member.incarnation)
        case .died(let member): (.seesDeath, .died, index(member), member.incarnation)
        case .left(let member): (.seesLeave, .left, index(member), member.incarnation)
        case .reaped(let name): (.forgets, .forgotten, index(name), 0)
        case .abandoned(let name): (.abandons, nil, index(name), 0)
        case .conflict(let member, _): (.seesConflict, nil, index(member), member.incarnation)
        }
    }

    /// The number of a member, from its address: names take longer to read.
    private func index(_ member: Member) -> Int {
        let number = SimulatedNode.number(at: member.endpoint) ?? 0
        return nodes.indices.contains(number) ? number : 0
    }

    private func index(_ name: MemberName) -> Int {
        let number = Int(name.text.dropFirst(4)) ?? 0
        return nodes.indices.contains(number) ? number : 0
    }

    /// The state in which `number` sees `other`.
    package func view(_ number: Int, of other: Int) -> MemberState? {
        nodes[number].participant.member(SimulatedNode.name(other))?.state
    }

    /// How many of the other nodes that run still see `dead` alive or suspect.
    func countUnaware(of dead: Int) -> Int {
        nodes.indices.count { number in
            guard number != dead, isMember(number), let state = view(number, of: dead) else {
                return false
            }
            return state != .dead
        }
    }

    /// Whether the node runs and is not leaving, so that the others should see it alive.
    package func isMember(_ number: Int) -> Bool {
        nodes[number].isUp && !nodes[number].participant.isLeaving
    }

    /// The first difference between a node's view and the truth; `nil` if there is none.
    package var disagreement: String? {
        let names = nodes.indices.map(SimulatedNode.name)
        let truths = nodes.map(\.participant.local)
        for number in nodes.indices where isMember(number) && !nodes[number].isPaused {
            for other in nodes.indices {
                let seen = nodes[number].participant.member(names[other])
                if let words = difference(number, other, seen, truths[other]) { return words }
            }
        }
        return nil
    }

    private func difference(
        _ number: Int,
        _ other: Int,
        _ seen: Member?,
        _ truth: Member
    ) -> String? {
        guard isMember(other) else {
            guard let state = seen?.state, state == .alive || state == .suspect else { return nil }
            return "node\(number) sees node\(other) \(state), which is down"
        }
        guard let seen else { return "node\(number) does not know node\(other)" }
        guard seen.state == .alive else {
            return "node\(number) sees node\(other) \(seen.state), which runs"
        }
        guard seen.incarnation == truth.incarnation, seen.metadata == truth.metadata else {
            return
                "node\(number) sees an older node\(other): incarnation \(seen.incarnation.rawValue)"
                + " in place of \(truth.incarnation.rawValue)"
        }
        return nil
    }
}

/// A change that a node has reported about another, with the cluster's time.
package struct ObservedChange: Equatable, Sendable {
    package enum Kind: Sendable {
        case joined, updated, suspected, recovered, died, left, forgotten
    }

    package let at: Instant
    package let node: Int
    package let kind: Kind
    package let subject: Int
}
