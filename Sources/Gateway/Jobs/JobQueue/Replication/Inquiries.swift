// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Asks a queue's former holders for its settings and idempotency keys, until these have arrived.
///
/// So a new holder can serve at once, however long its share of the records takes to move.
struct Inquiries: Sendable {
    typealias Question = JobSyncCall.Question
    typealias Knowledge = JobSyncReply.Knowledge

    private struct Inquiry: Sendable {
        var awaited: Set<String>
        var known = Knowledge()
    }

    /// The members that may have held a queue: those that rank next, two drained and two absent.
    private static let holdingSources: Int = 5
    private static let formerSources: Int = 2
    /// How long settings that another member has told are used.
    private static let memory: Duration = .seconds(10)
    /// The same at a member that only leases its last jobs, and is sent no pause.
    private static let drainingMemory: Duration = .milliseconds(500)
    /// How long a change counts that was announced; no deletion of settings is forgotten sooner.
    static let announcedMemory: Duration = .seconds(60)
    /// Queues for which something is remembered.
    private static let limit: Int = 20_000

    /// What each member has last said in `PeerState.settledView`.
    private var views: [String: UInt64] = [:]
    private var sources: [String: [String]] = [:]
    private var open: [Question: Inquiry] = [:]
    private var told: [String: (settings: StoredSettings?, until: Instant)] = [:]
    private var announced: [String: (settings: StoredSettings?, until: Instant)] = [:]
    /// The pauses of queues with jobs here, which count while a former holder does not answer.
    private var pauses: [String: StoredSettings] = [:]
    /// Until when each member may use an answer that it has got here.
    private var askers: [String: Instant] = [:]

    var awaited: Set<String> { open.values.reduce(into: []) { $0.formUnion($1.awaited) } }

    /// Forgets all that was heard, after a change of the members or a return.
    mutating func doubt() {
        views = [:]
        sources = [:]
        told = [:]
    }

    /// Takes a change that another member has announced, so that a pause counts here at once.
    mutating func learn(
        _ settings: StoredSettings?,
        of queue: String,
        for time: Duration = announcedMemory,
        at now: Instant
    ) {
        if let settings { remember(settings, of: queue) }
        guard time > .zero, settings?.revision ?? 0 > announced[queue]?.settings?.revision ?? 0
        else { return }
        announced = announced.filter { $1.until > now }
        guard announced.count < Self.limit else { return }
        announced[queue] = (settings, now + min(time, Self.announcedMemory))
    }

    private mutating func remember(_ settings: StoredSettings, of queue: String) {
        guard settings.revision > pauses[queue]?.revision ?? 0 else { return }
        pauses[queue] = settings.values?.isPaused == true ? settings : nil
    }

    /// Keeps the pause of a record that has moved on, for as long as jobs of its queue stay.
    mutating func follow(_ tally: inout JobTally) {
        guard !pauses.isEmpty || !tally.droppedSettings.isEmpty else { return }
        for (queue, settings) in exchange(&tally.droppedSettings, with: [:]) {
            remember(settings, of: queue)
        }
        for queue in pauses.keys.filter({ tally.queues[$0] == nil }) { pauses[queue] = nil }
    }

    /// What has just changed in the queues of these jobs, and their pauses.
    func notices(for jobs: [Job], _ tally: JobTally, at now: Instant) -> [JobSyncCall.Notice] {
        guard !announced.isEmpty || !pauses.isEmpty || !tally.settings.isEmpty else { return [] }
        return Set(jobs.lazy.map(\.queue)).sorted().compactMap { queue in
            if let (settings, until) = announced[queue], until > now {
                return JobSyncCall.Notice(queue: queue, settings: settings, time: until - now)
            }
            let latest: StoredSettings? = StoredSettings.later(tally.settings[queue], pauses[queue])
            guard latest?.values?.isPaused == true else { return nil }
            return JobSyncCall.Notice(queue: queue, settings: latest, time: .zero)
        }
    }

    /// Returns what all members know; `nil` until the others have answered, or fallen silent.
    mutating func knowledge(
        of question: Question,
        beside stored: StoredSettings?,
        _ replica: Replica,
        at now: Instant
    ) -> Knowledge? {
        guard var known = others(about: question, replica, at: now) else { return nil }
        let heard = announced[question.queue].flatMap { $0.until > now ? $0.settings : nil }
        known.settings = StoredSettings.later(StoredSettings.later(stored, heard), known.settings)
        guard let pause = pauses[question.queue] else { return known }
        let isCutOff: Bool = sources(of: question.queue, replica).contains {
            !replica.members.answers($0) && replica.members.members[$0]?.isRetired != true
        }
        if isCutOff {
            known.settings = StoredSettings.later(known.settings, pause)
        } else if known.settings?.values?.isPaused != true {
            pauses[question.queue] = nil
        }
        return known
    }

    private mutating func others(about question: Question, _ replica: Replica, at now: Instant)
        -> Knowledge?
    {
        let members: QueueMembers = replica.members
        let recent = told[question.queue]
        let known = Knowledge(settings: recent?.settings)
        // The answer about a key has the queue's settings too.
        if question.key == nil, let recent, now < recent.until { return known }
        if let inquiry = open[question] {
            guard !inquiry.awaited.contains(where: { replica.awaits($0, at: now) }) else {
                return nil
            }
            if told.count >= Self.limit { told = [:] }
            let isDraining: Bool = members.isDraining(replica.name)
            let memory: Duration = isDraining ? Self.drainingMemory : Self.memory
            told[question.queue] = (inquiry.known.settings, now + memory)
            return inquiry.known
        }
        // A member that stands in for the holders is sent no settings and no keys.
        let isHolder: Bool = members.holders(of: question.queue).contains(replica.name)
        let unsettled: [String] = sources(of: question.queue, replica).filter {
            !isHolder || views[$0] != members.digest
        }
        guard unsettled.contains(where: { replica.awaits($0, at: now) }) else {
            return isHolder ? Knowledge() : known
        }
        // The silent ones too: the first answer may show that this member was cut off.
        open[question] = Inquiry(awaited: Set(unsettled))
        return nil
    }

    private mutating func sources(of queue: String, _ replica: Replica) -> [String] {
        if let known = sources[queue] { return known }
        let members: QueueMembers = replica.members
        let away: [String] = members.members.filter { $1.holderState == .away }.keys.sorted()
        let groups: [(count: Int, names: [String])] = [
            (Self.holdingSources, members.holding), (Self.formerSources, members.draining),
            (Self.formerSources, away),
        ]
        let found: [String] = groups.flatMap {
            QueueMembers.owners($0.count, of: queue, among: $0.names)
        }
        .filter { $0 != replica.name }
        if sources.count >= Self.limit { sources = [:] }
        sources[queue] = found
        return found
    }

    /// Drops the inquiries that have ended; all who wait for one have asked again before.
    mutating func dropEnded(_ replica: Replica, at now: Instant) {
        guard !open.isEmpty else { return }
        open = open.filter { $1.awaited.contains { replica.awaits($0, at: now) } }
    }

    func questions(for member: String) -> [Question] {
        open.filter { $1.awaited.contains(member) }.keys
            .sorted { ($0.queue, $0.key ?? 0) < ($1.queue, $1.key ?? 0) }
    }

    mutating func noteQuestion(of member: String, at now: Instant) {
        if askers[member] == nil { askers = askers.filter { $1 > now } }
        askers[member] = now + QueueBudget.step + Self.memory
    }

    /// The members that must hear of a change of settings, though gossip may not know them yet.
    ///
    /// They are those that workers ask, and those that may still use an answer of this member.
    func concerned(with queue: String, among members: QueueMembers, at now: Instant) -> [String] {
        let recent = askers.filter { $1 > now && !members.isAway($0) }.keys
        return Set(members.servers(of: queue) + recent).sorted()
    }

    mutating func hear(view: UInt64, from member: String) { views[member] = view }

    mutating func hear(_ answers: [Knowledge], to questions: [Question], from member: String) {
        for (index, question) in questions.enumerated() {
            guard var inquiry = open[question] else { continue }
            let answer: Knowledge? = index < answers.count ? answers[index] : nil
            inquiry.awaited.remove(member)
            inquiry.known.settings = StoredSettings.later(inquiry.known.settings, answer?.settings)
            inquiry.known.jobsOfKey = inquiry.known.jobsOfKey ?? answer?.jobsOfKey
            open[question] = inquiry
        }
    }
}

extension JobReplication {
    /// Whether it is known at once that no job has one of these keys, and that they differ.
    mutating func areNew<Table: JobTable>(
        _ keys: [Job.ID],
        in queue: String,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Bool {
        for key in keys {
            guard try table.ids(withKeyOf: key) == nil,
                let known = knowledge(of: .init(queue: queue, key: key), table.tally, at: now),
                known.jobsOfKey == nil
            else { return false }
        }
        return Set(keys.map(\.key)).count == keys.count
    }
}
