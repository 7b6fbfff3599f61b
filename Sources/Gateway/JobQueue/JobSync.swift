// SPDX-License-Identifier: Apache-2.0

/// A call that carries changed jobs to a member; without any, it asks whether the member is there.
///
/// The times of all jobs in a call and its reply count from `Instant.origin`.
package struct JobSyncCall: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let job: Job
        /// Only for a member that is known to lack it.
        package var payload: [UInt8]?
    }

    /// The caller's run.
    package let run: UInt64
    /// The callee's run, as the caller's gossip has it.
    package let calleeRun: UInt64?
    package var entries: [Entry] = []
    /// The newest runs that the caller knows of the jobs' primaries.
    ///
    /// Gossip may still tell the callee that such a primary is away, though it has returned.
    package var primaries: [String: UInt64] = [:]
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

    /// The callee's run.
    package let run: UInt64
    /// One for each entry.
    package var answers: [Answer] = []
    /// Whether the callee has no room, and so has taken no payload.
    package var isFull: Bool = false
    /// See `JobSyncCall.primaries`.
    package var primaries: [String: UInt64] = [:]
}

// MARK: Bytes

extension JobSyncCall {
    /// The most jobs of one call.
    package static let entryLimit: Int = 1_000

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: entries.reduce(64) { $0 + 96 + ($1.payload?.count ?? 0) })
        writer.add(run)
        writer.add(optional: calleeRun) { $0.add($1) }
        writer.add(list: entries) { writer, entry in
            writer.add(entry.job)
            writer.add(optional: entry.payload) { $0.add(payload: $1) }
        }
        writer.add(runs: primaries)
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncCall? {
        JobReader.whole(bytes) { reader in
            JobSyncCall(
                run: reader.number(),
                calleeRun: reader.optional { $0.number() },
                entries: reader.list(atMost: entryLimit) { reader in
                    Entry(job: reader.job(), payload: reader.optional { $0.payload() })
                },
                primaries: reader.runs()
            )
        }
    }
}

extension JobSyncReply {
    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 64 + answers.count)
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
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> JobSyncReply? {
        JobReader.whole(bytes) { reader in
            JobSyncReply(
                run: reader.number(),
                answers: reader.list(atMost: JobSyncCall.entryLimit) { reader in
                    switch reader.count(atMost: 2) {
                    case 0: .stored
                    case 1: .lacking
                    default: .newer(reader.job())
                    }
                },
                isFull: reader.flag(),
                primaries: reader.runs()
            )
        }
    }
}

extension JobWriter {
    fileprivate mutating func add(runs: [String: UInt64]) {
        add(list: runs.sorted { $0.key < $1.key }) { writer, entry in
            writer.add(entry.key)
            writer.add(entry.value)
        }
    }
}

extension JobReader {
    fileprivate mutating func runs() -> [String: UInt64] {
        let pairs = list(atMost: JobSyncCall.entryLimit) { ($0.text(), $0.number()) }
        return Dictionary(pairs, uniquingKeysWith: max)
    }
}
