// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Finds out whether a member that has restarted still has the keys that it has confirmed.
///
/// Offering them all again would take minutes. But a disk that was replaced or set back lacks the
/// *end* of what it has confirmed. So for each earlier run of the member, one question asks for the
/// last key of that run. If the member lacks the key, or offers a job whose end it has confirmed,
/// it gets all keys of that run again.
struct KeyCheck: Sendable {
    typealias Question = JobSyncCall.Question

    /// The open questions for each member; `nil` until the sweep has begun.
    private var open: [String: [Question: [KeyTally.Source]]]?
    /// The sources whose confirmations no longer count.
    private var lost: Set<KeyTally.Source> = []

    /// The members that have yet to answer.
    var awaited: [String] { open.map { Array($0.keys) } ?? [] }

    mutating func restart() { open = nil }

    /// Chooses the questions, once for each sweep.
    mutating func begin(_ keys: KeyTally, _ replica: Replica) {
        guard open == nil else { return }
        open = [:]
        lost.formIntersection(keys.confirmed.map(\.source))
        for confirmed in keys.confirmed where !lost.contains(confirmed.source) {
            let name: String = confirmed.source.member
            guard name != replica.name, replica.members.answers(name),
                let member = replica.members.members[name], member.run != confirmed.source.run
            else { continue }
            // Members tell of a key only to a sender that uses it for other payloads.
            let question =
                Question(queue: confirmed.last.queue, key: confirmed.last.id.withOtherPayloads)
            open?[name, default: [:]][question, default: []].append(confirmed.source)
        }
    }

    func questions(for member: String) -> [Question] {
        open?[member]?.keys.sorted { $0.key ?? 0 < $1.key ?? 0 } ?? []
    }

    /// A member of 0.5.0 gives no answers, and so gets all keys.
    mutating func hear(_ reply: JobSyncReply, to questions: [Question], from member: String) {
        guard var own = open?[member] else { return }
        for (index, question) in questions.enumerated() {
            guard let sources = own.removeValue(forKey: question),
                index >= reply.knowledge.count || reply.knowledge[index].jobsOfKey == nil
            else { continue }
            lost.formUnion(sources.filter { $0.run != reply.run })
        }
        open?[member] = own.isEmpty ? nil : own
    }

    /// Notes a job that a member offers in that run; returns whether it shows a further loss.
    mutating func note(
        _ job: Job,
        over known: JobRecord?,
        from member: (name: String, run: UInt64)
    ) -> Bool {
        guard job.phase != .done, let known, known.remembersKey, let copy = known[member.name],
            copy.state == .current, copy.run ?? 0 < member.run
        else { return false }
        return lost.insert(KeyTally.Source(copy, of: job.id)).inserted
    }

    /// No key that is lost somewhere ends earlier; `nil` if none is lost.
    func firstLostEnd(among keys: KeyTally) -> Instant? {
        keys.confirmed.filter { lost.contains($0.source) }.map(\.firstEnd).min()
    }

    /// Has a key offered again to the members that have lost it.
    func doubtCopies(of record: inout JobRecord) {
        for (index, copy) in record.copies.enumerated()
        where copy.state == .current && lost.contains(KeyTally.Source(copy, of: record.job.id)) {
            record.copies[index].state = .behind
        }
    }
}
