// SPDX-License-Identifier: Apache-2.0

/// A call that carries changed jobs to a member; without any, it asks whether the member is there.
///
/// The times of all jobs in a call and its reply count from `Instant.origin`.
package struct JobSyncCall: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let job: Job
        /// One for each job of the series; only for a member that is known to lack them.
        package var contents: [JobContent]?

        var contentBytes: Int { contents?.reduce(0) { $0 + $1.size } ?? 0 }

        func part(_ offsets: Range<Int>) -> Entry {
            guard offsets.count < job.count else { return self }
            return Entry(job: job.part(offsets), contents: contents.map { Array($0[offsets]) })
        }
    }

    /// Asks for a queue's settings, and for the jobs that an id's idempotency key belongs to.
    ///
    /// One without a queue belongs to a `KeyCheck`.
    package struct Question: Hashable, Sendable {
        let queue: String
        var key: Job.ID?
    }

    /// A pause, or settings that have just changed; they come with the jobs that they bind.
    struct Notice: Equatable, Sendable {
        let queue: String
        let settings: StoredSettings?
        /// How much longer it counts without asking others.
        let time: Duration
    }

    /// The caller's run.
    package let run: UInt64
    /// The callee's run, as the caller's gossip has it; unless it is right, the jobs are offered
    /// back.
    package var calleeRun: UInt64?
    package var entries: [Entry] = []
    /// The newest runs that the caller knows of the jobs' primaries, and of the callee.
    ///
    /// Gossip may still tell the callee that such a primary is away, though it has returned.
    package var primaries: [String: UInt64] = [:]
    package var peerState = PeerState()
    package var questions: [Question] = []
    var notices: [Notice] = []
    package var form: JobForm = .fourth

    /// Leaves out further contents that exceed `room`; the caller sends them again.
    func entries(fitting room: Int?) -> [Entry] {
        var left: Int = room ?? 0
        guard left < Holder.callBytes else { return entries }
        return entries.map { entry in
            defer { left -= entry.contentBytes }
            let fits: Bool = left > 0 && (left == room || entry.contentBytes <= left)
            return fits ? entry : Entry(job: entry.job, contents: nil)
        }
    }
}

/// What a member tells another about the two of them, in each call and reply.
package struct PeerState: Equatable, Sendable {
    /// How often, in its run, the sender has done the other's work while that did not answer.
    package var absences: UInt64 = 0
    /// The `QueueMembers.digest` for which the other has all that it needs of the sender; or 0.
    package var settledView: UInt64 = 0
    /// Whether the sender has had the other as away or silent within the last step.
    package var wasMissed: Bool = false
}

/// The reply to a `JobSyncCall`, once its changes are on the callee's disk.
package struct JobSyncReply: Equatable, Sendable {
    /// What the callee says about the next jobs of the call, wherever their entries end.
    package enum Answer: Equatable, Sendable {
        case stored(Int)
        /// This number of jobs is missing at the callee, which needs their payloads.
        case lacking(Int)
        /// The callee has this value, which supersedes the entry's.
        indirect case newer(Job)

        var isLacking: Bool { if case .lacking = self { true } else { false } }

        var count: Int {
            switch self {
            case .stored(let count), .lacking(let count): count
            case .newer(let job): job.count
            }
        }

        func part(_ offsets: Range<Int>) -> Answer {
            switch self {
            case .stored: .stored(offsets.count)
            case .lacking: .lacking(offsets.count)
            case .newer(let job): .newer(job.part(offsets))
            }
        }
    }

    /// The answer to a `JobSyncCall.Question`.
    package struct Knowledge: Equatable, Sendable {
        var settings: StoredSettings?
        /// See `JobTable.jobs(reusingKeyOf:)`.
        var jobsOfKey: Int?
    }

    /// The callee's run.
    package let run: UInt64
    package var answers: [Answer] = []
    /// Whether the callee has no room, and so has taken no payload.
    package var isFull: Bool = false
    /// See `JobSyncCall.primaries`.
    package var primaries: [String: UInt64] = [:]
    package var peerState = PeerState()
    /// One for each question.
    package var knowledge: [Knowledge] = []
    /// That of the call.
    package var form: JobForm = .fourth

    /// Joins equal answers.
    mutating func add(_ answer: Answer) {
        switch (answers.last, answer) {
        case (.stored(let count), .stored(let more)):
            answers[answers.count - 1] = .stored(count + more)
        case (.lacking(let count), .lacking(let more)):
            answers[answers.count - 1] = .lacking(count + more)
        default: answers.append(answer)
        }
    }

    /// Cuts the jobs and the answers so that they match; `nil` if their numbers differ.
    func answers(to jobs: [Job]) -> [(sent: Job, answer: Answer)]? {
        guard jobs.reduce(0, { $0 + $1.count }) == answers.reduce(0, { $0 + $1.count }) else {
            return nil
        }
        var pairs: [(sent: Job, answer: Answer)] = []
        var (index, used): (Int, Int) = (0, 0)
        for job in jobs {
            var done: Int = 0
            while done < job.count {
                let count: Int = min(job.count - done, answers[index].count - used)
                pairs.append(
                    (job.part(done..<done + count), answers[index].part(used..<used + count))
                )
                done += count
                used += count
                if used == answers[index].count { (index, used) = (index + 1, 0) }
            }
        }
        return pairs
    }
}

// MARK: Bytes

extension JobSyncCall {
    /// The most jobs of one call.
    package static let entryLimit: Int = 1_000

    /// About the bytes that the call makes the disk write.
    package var size: Int {
        entries.reduce(0) { $0 + JobTally.bytesOfJob * $1.job.count + $1.contentBytes }
    }

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 64 + size, form: form)
        writer.add(run)
        writer.add(optional: calleeRun) { $0.add($1) }
        writer.add(list: entries) { writer, entry in
            writer.add(entry.job)
            writer.add(optional: entry.contents) { for content in $1 { $0.add(content) } }
        }
        writer.add(runs: primaries)
        writer.add(peerState)
        writer.add(list: questions) { writer, question in
            writer.add(question.queue)
            writer.add(optional: question.key) { $0.add($1) }
        }
        writer.add(list: notices) { writer, notice in
            writer.add(notice.queue)
            writer.add(notice.settings)
            writer.add(notice.time)
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncCall? {
        JobReader.message(bytes) { reader in
            var jobs: Int = 0
            var call = JobSyncCall(
                run: reader.number(),
                calleeRun: reader.optional { $0.number() },
                entries: reader.list(atMost: entryLimit) { reader in
                    let job: Job = reader.job()
                    jobs += job.count
                    guard jobs <= entryLimit else { return reader.fail(with: Entry(job: job)) }
                    let contents: [JobContent]? = reader.optional { reader in
                        (0..<job.count).map { _ in reader.content() }
                    }
                    return Entry(job: job, contents: contents)
                },
                primaries: reader.runs(),
                form: reader.form
            )
            call.peerState = reader.peerState()
            call.questions = reader.list(atMost: entryLimit) { reader in
                Question(queue: reader.text(), key: reader.optional { $0.id() })
            }
            call.notices = reader.list(atMost: entryLimit) { reader in
                Notice(
                    queue: reader.text(),
                    settings: reader.storedSettings(),
                    time: reader.duration()
                )
            }
            return call
        }
    }
}

extension JobSyncReply {
    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 64 + answers.count, form: form)
        writer.add(run)
        writer.add(list: answers) { writer, answer in
            switch answer {
            case .stored(let count), .lacking(let count):
                writer.add(answer.isLacking ? 1 : 0)
                writer.add(count)
            case .newer(let job):
                writer.add(2)
                writer.add(job)
            }
        }
        writer.add(isFull)
        writer.add(runs: primaries)
        writer.add(peerState)
        writer.add(list: knowledge) { writer, known in
            writer.add(known.settings)
            writer.add(optional: known.jobsOfKey) { $0.add($1) }
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncReply? {
        JobReader.message(bytes) { reader in
            var reply = JobSyncReply(run: reader.number(), form: reader.form)
            let limit: Int = JobSyncCall.entryLimit
            let answers: [Answer] = reader.list(atMost: limit) { reader in
                switch reader.count(atMost: 2) {
                case 0: .stored(reader.amount(atMost: limit))
                case 1: .lacking(reader.amount(atMost: limit))
                default: .newer(reader.job())
                }
            }
            guard answers.reduce(0, { $0 + $1.count }) <= limit else { return nil }
            for answer in answers { reply.add(answer) }
            reply.isFull = reader.flag()
            reply.primaries = reader.runs()
            reply.peerState = reader.peerState()
            reply.knowledge = reader.list(atMost: JobSyncCall.entryLimit) { reader in
                Knowledge(
                    settings: reader.storedSettings(),
                    jobsOfKey: reader.optional { $0.count() }
                )
            }
            return reply
        }
    }
}

extension JobWriter {
    fileprivate mutating func add(_ peerState: PeerState) {
        add(peerState.absences)
        add(peerState.settledView)
        add(peerState.wasMissed)
    }

    fileprivate mutating func add(runs: [String: UInt64]) {
        add(list: runs.sorted { $0.key < $1.key }) { writer, entry in
            writer.add(entry.key)
            writer.add(entry.value)
        }
    }
}

extension JobReader {
    fileprivate mutating func peerState() -> PeerState {
        PeerState(absences: number(), settledView: number(), wasMissed: flag())
    }

    fileprivate mutating func runs() -> [String: UInt64] {
        let pairs = list(atMost: JobSyncCall.entryLimit + 1) { ($0.text(), $0.number()) }
        return Dictionary(pairs, uniquingKeysWith: max)
    }
}
