// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Finds out whether a member that has restarted still has the keys that it has confirmed.
///
/// Offering them all again would take minutes. But a disk that was replaced or set back lacks the
/// *end* of what it has confirmed. So for each earlier run, the member is asked whether it has
/// started with the last keys of that run. If not, it gets all keys of that run again.
///
/// Such a question has no queue.
struct KeyCheck: Sendable {
    typealias Question = JobSyncCall.Question

    /// The open questions for each member; `nil` until the sweep has begun.
    private var open: [String: [Job.ID: [KeyTally.Source]]]?
    /// The sources whose confirmations no longer count.
    private var lost: Set<KeyTally.Source> = []
    /// When the latest job with a key had been finished, as this run has found its disk.
    private var finishedAtStart: Instant?

    /// The members that have yet to answer.
    var awaited: [String] { open.map { Array($0.keys) } ?? [] }

    mutating func restart() { open = nil }

    // MARK: Asking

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
            for id in [confirmed.lastFinished.id, confirmed.lastHeard.id] {
                open?[name, default: [:]][id, default: []].append(confirmed.source)
            }
        }
    }

    func questions(for member: String) -> [Question] {
        open?[member]?.keys.sorted().map { Question(queue: "", key: $0) } ?? []
    }

    mutating func hear(_ reply: JobSyncReply, to questions: [Question], from member: String) {
        guard var own = open?[member] else { return }
        for (index, question) in questions.enumerated() where question.queue.isEmpty {
            guard let id = question.key, let sources = own.removeValue(forKey: id),
                index >= reply.knowledge.count || reply.knowledge[index].jobsOfKey == nil
            else { continue }
            lost.formUnion(sources.filter { $0.run != reply.run })
        }
        open?[member] = own.isEmpty ? nil : own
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

    // MARK: Answering

    /// Call this before each input; only the first call counts.
    mutating func noteDisk(_ tally: JobTally) {
        if finishedAtStart == nil { finishedAtStart = tally.keys.lastFinish }
    }

    /// Whether this run has started with the key; a third member may have sent it since.
    func hasStarted(with record: JobRecord?) -> Bool {
        guard let finish = record?.keyFinish, let finishedAtStart else { return false }
        return finish <= finishedAtStart
    }
}
