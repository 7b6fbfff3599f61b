// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Notices, at the node that clients ask, a holder that has stopped answering.
///
/// A request may rightly wait for long, so its time says nothing. The node probes each holder at
/// which requests wait, and that has sent no reply for a probe's pause.
package struct HolderWatch: Sendable {
    private struct Entry: Sendable {
        var requests: Int = 0
        var lastSign: Instant
        var isProbed: Bool = false
        /// The probes that a silent member must still answer in a row.
        var owedAnswers: Int = 0

        var nextProbe: Instant? { isProbed ? nil : lastSign + QueueBudget.probePause }
    }

    /// Gives a member that returns the time to hear from the other holders.
    private static let answersToReturn: Int = 3

    private var entries: [String: Entry] = [:]

    package init() {}

    package var silent: Set<String> { Set(entries.lazy.filter { $1.owedAnswers > 0 }.map(\.key)) }
    package var nextDeadline: Instant? { entries.values.lazy.compactMap(\.nextProbe).min() }

    package mutating func beginRequest(to member: String, at now: Instant) {
        entries[member, default: Entry(lastSign: now)].requests += 1
    }

    package mutating func endRequest(to member: String, with reply: QueueReply, at now: Instant) {
        guard var entry = entries[member] else { return }
        entry.requests -= 1
        if reply != .later, reply != .failed, entry.owedAnswers == 0 { entry.lastSign = now }
        store(entry, of: member)
    }

    /// Returns the members to probe now; each probe must end within a step.
    ///
    /// With a shorter time, workers would leave a holder to which the other still passes its jobs.
    package mutating func beginProbes(at now: Instant) -> [String] {
        let due = entries.filter { $1.nextProbe ?? .distantFuture <= now }.keys.sorted()
        for member in due { entries[member]?.isProbed = true }
        return due
    }

    /// Notes the end of a probe; without an answer, the requests at the member are to be given up.
    package mutating func endProbe(of member: String, isAnswered: Bool, at now: Instant) {
        guard var entry = entries[member] else { return }
        entry.isProbed = false
        entry.lastSign = now
        entry.owedAnswers = isAnswered ? max(0, entry.owedAnswers - 1) : Self.answersToReturn
        store(entry, of: member)
    }

    /// Ends the silence of members that gossip has seen go, since no client asks them.
    package mutating func forget(where isAway: (String) -> Bool) {
        for (member, var entry) in entries where entry.owedAnswers > 0 && isAway(member) {
            entry.owedAnswers = 0
            store(entry, of: member)
        }
    }

    private mutating func store(_ entry: Entry, of member: String) {
        let isNeeded: Bool = entry.requests > 0 || entry.owedAnswers > 0 || entry.isProbed
        entries[member] = isNeeded ? entry : nil
    }
}

extension QueueMembers {
    /// The members to ask for a request, one after the other; the silent ones come last.
    ///
    /// - `name`: the node that asks. If it is cut off from the holders, it stores jobs itself.
    package func route(of request: QueueRequest, from name: String, silent: Set<String>) -> [String]
    {
        let isAdding = if case .add = request.action { true } else { false }
        var route: [String] = isAdding ? holders(of: request.queue) : servers(of: request.queue)
        if isAdding, !route.contains(name), members[name]?.holderState == .holding {
            route.append(name)
        } else if holding.count > 2, isAdding || route.allSatisfy(silent.contains) {
            route = Self.owners(3, of: request.queue, among: holding)
        }
        return silent.isEmpty
            ? route : route.filter { !silent.contains($0) } + route.filter(silent.contains)
    }
}
