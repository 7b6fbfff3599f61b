// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What one member stores of a job: the job, and who else has it.
package struct JobRecord: Equatable, Sendable {
    /// Another member that has the job, or must get it.
    package struct Copy: Equatable, Sendable {
        package enum State: Sendable {
            /// The member must get the payload.
            case lacking
            /// The member must get the job's present value.
            case behind
            case current
        }

        package let member: String
        package var state: State
        /// The run of this member in which it has last heard of the copy; `nil` before that.
        package var ownRun: UInt64?
        /// The other member's run at that time; in another run, its disk may be another.
        package var run: UInt64?

        package init(of member: String, _ state: State, ownRun: UInt64?, run: UInt64? = nil) {
            self.member = member
            self.state = state
            self.ownRun = ownRun
            self.run = run
        }
    }

    package var job: Job
    package var copies: [Copy] = []
    /// Set in a *tombstone*: the job is done, or this member keeps it no more.
    ///
    /// A tombstone has no payload, and keeps a late call from bringing the job back. So this is the
    /// time of the last call about it.
    package var endedAt: Instant?

    package init(_ job: Job) { self.job = job }

    /// How long a tombstone outlasts the calls that may still be on their way.
    private static let memory: Duration = .seconds(60)
    /// How long a tombstone waits for a member that is away.
    private static let absence: Duration = .seconds(168 * 3_600)

    /// When the record is deleted; `nil` unless it is a tombstone.
    package var removal: Instant? {
        endedAt.map {
            $0 + (copies.allSatisfy { $0.state == .current } ? Self.memory : Self.absence)
        }
    }

    subscript(member: String) -> Copy? {
        get { copies.first { $0.member == member } }
        set {
            copies.removeAll { $0.member == member }
            if let newValue { copies.append(newValue) }
        }
    }
}

/// The jobs on one member's disk.
///
/// Each call of `JobExchange` is one transaction. The exchange keeps no job in memory, and every
/// query has a limit or an answer for each member, so a backlog costs only disk.
package protocol JobTable {
    associatedtype Failure: Error

    func record(_ id: Job.ID) throws(Failure) -> JobRecord?
    func payload(_ id: Job.ID) throws(Failure) -> [UInt8]?
    /// The records above an id, in the order of their ids.
    func records(after id: Job.ID?, limit: Int) throws(Failure) -> [JobRecord]
    /// The waiting and leased jobs of a primary that are due, the earliest first; no tombstones.
    func due(in queue: String, of primary: String, by now: Instant, limit: Int) throws(Failure)
        -> [JobRecord]
    /// The records with a copy at this member that is not current, the earliest due first.
    func unsent(to member: String, limit: Int) throws(Failure) -> [JobRecord]
    /// The members for which `unsent` has a record.
    func membersWithUnsent() throws(Failure) -> Set<String>
    /// The primaries of the records that are not tombstones.
    func primaries() throws(Failure) -> Set<String>
    func nextRemoval() throws(Failure) -> Instant?

    /// Inserts or replaces a record; a tombstone loses its payload.
    mutating func save(_ record: JobRecord) throws(Failure)
    mutating func save(payload: [UInt8], of id: Job.ID) throws(Failure)
    /// Deletes tombstones whose `removal` has come.
    mutating func removeTombstones(by now: Instant, limit: Int) throws(Failure)
}
