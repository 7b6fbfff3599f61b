// SPDX-License-Identifier: Apache-2.0

/// A call that carries changed jobs to a member; without any, it asks whether the member is there.
///
/// The times of all jobs in a call and its reply count from `Instant.origin`.
package struct JobSyncCall: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let job: Job
        /// Only for a member that is known to lack it.
        package let payload: [UInt8]?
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
    /// See `JobSyncCall.primaries`.
    package var primaries: [String: UInt64] = [:]
}
