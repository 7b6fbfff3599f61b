// SPDX-License-Identifier: Apache-2.0

/// A call that carries changed jobs to a member; without any, it asks whether the member is there.
///
/// The times of all jobs in a call and its reply count from `Instant.origin`.
package struct JobSyncCall: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let job: Job
        /// Only for a member that is known to lack it.
        package var content: JobContent?
    }

    /// Asks for a queue's settings, and for the jobs that an id's idempotency key belongs to.
    package struct Question: Hashable, Sendable {
        let queue: String
        var key: Job.ID?
    }

    /// Settings that have just changed; they come with the jobs, so that none outruns a pause.
    struct Notice: Equatable, Sendable {
        let queue: String
        let settings: StoredSettings?
        /// How much longer it counts.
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
    package var form: JobForm = .third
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
    package enum Answer: Equatable, Sendable {
        case stored
        /// The callee must keep the job, and needs the payload.
        case lacking
        /// The callee has this value, which supersedes the entry's.
        case newer(Job)
    }

    /// The answer to a `JobSyncCall.Question`.
    package struct Knowledge: Equatable, Sendable {
        var settings: StoredSettings?
        /// See `JobTable.jobs(reusingKeyOf:)`.
        var jobsOfKey: Int?
    }

    /// The callee's run.
    package let run: UInt64
    /// One for each entry.
    package var answers: [Answer] = []
    /// Whether the callee has no room, and so has taken no payload.
    package var isFull: Bool = false
    /// See `JobSyncCall.primaries`.
    package var primaries: [String: UInt64] = [:]
    package var peerState = PeerState()
    /// One for each question.
    package var knowledge: [Knowledge] = []
    /// That of the call.
    package var form: JobForm = .third
}

// MARK: Bytes

extension JobSyncCall {
    /// The most jobs of one call.
    package static let entryLimit: Int = 1_000

    /// About the bytes that the call makes the disk write.
    package var size: Int {
        entries.reduce(0) { $0 + JobTally.bytesOfJob + ($1.content?.size ?? 0) }
    }

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 64 + size, form: form)
        writer.add(run)
        writer.add(optional: calleeRun) { $0.add($1) }
        writer.add(list: entries) { writer, entry in
            writer.add(entry.job)
            writer.add(optional: entry.content) { $0.add($1) }
        }
        writer.add(runs: primaries)
        guard form >= .second else { return writer.bytes }
        writer.add(peerState)
        writer.add(list: questions) { writer, question in
            writer.add(question.queue)
            writer.add(optional: question.key) { $0.add($1) }
        }
        guard form >= .third else { return writer.bytes }
        writer.add(list: notices) { writer, notice in
            writer.add(notice.queue)
            writer.add(notice.settings)
            writer.add(notice.time)
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncCall? {
        JobReader.message(bytes) { reader in
            var call = JobSyncCall(
                run: reader.number(),
                calleeRun: reader.optional { $0.number() },
                entries: reader.list(atMost: entryLimit) { reader in
                    Entry(job: reader.job(), content: reader.optional { $0.content() })
                },
                primaries: reader.runs(),
                form: reader.form
            )
            guard reader.form >= .second else { return call }
            call.peerState = reader.peerState()
            call.questions = reader.list(atMost: entryLimit) { reader in
                Question(queue: reader.text(), key: reader.optional { $0.id() })
            }
            guard reader.form >= .third else { return call }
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
            case .stored: writer.add(0)
            case .lacking: writer.add(1)
            case .newer(let job):
                writer.add(2)
                writer.add(job)
            }
        }
        writer.add(isFull)
        writer.add(runs: primaries)
        guard form >= .second else { return writer.bytes }
        writer.add(peerState)
        writer.add(list: knowledge) { writer, known in
            writer.add(known.settings)
            writer.add(optional: known.jobsOfKey) { $0.add($1) }
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncReply? {
        JobReader.message(bytes) { reader in
            var reply = JobSyncReply(
                run: reader.number(),
                answers: reader.list(atMost: JobSyncCall.entryLimit) { reader in
                    switch reader.count(atMost: 2) {
                    case 0: .stored
                    case 1: .lacking
                    default: .newer(reader.job())
                    }
                },
                isFull: reader.flag(),
                primaries: reader.runs(),
                form: reader.form
            )
            guard reader.form >= .second else { return reply }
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
