// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// A job of a queue without its payload, as all members that keep it have it.
///
/// Only the job's *primary* changes it, and each change raises `version`. Any member may finish it.
/// docs/internals/job-queue.md has the rules.
package struct Job: Equatable, Sendable {
    /// `JobIDs` makes them, so that no restored disk uses one twice.
    package typealias ID = UInt128

    package enum State: Int, Sendable {
        /// May be leased from `due` on; can go to `leased`, `dead`, `done`.
        case waiting
        /// A worker has it until `due`; can go to `waiting`, `dead`, `done`.
        case leased
        /// Has been out of attempts or time since `due`; can go to `waiting`, `done`.
        case dead
        /// Was acknowledged, cancelled or discarded.
        case done
    }

    package let id: ID
    package let queue: String
    package let options: JobOptions
    package var state: State = .waiting
    /// In the time of the member that has this value; see `moved(from:to:)`.
    package var due: Instant
    package var expiry: Instant
    /// The leases since the job was added, or retried as a dead letter.
    package var attempts: Int = 0
    /// All its leases; a `LeaseToken` names one of them.
    package var leases: Int = 0
    package var primary: String
    /// Grows with each new primary.
    package var term: UInt64 = 1
    package var version: UInt64 = 1
    /// The members that must keep the payload, sorted; the primary is one of them.
    package var replicas: [String]
    package var history = JobHistory()
    /// Set if this is no job, but the record of its queue's settings, which is kept like one.
    package var settings: StoredSettings?

    package init(
        _ id: ID,
        in queue: String,
        _ options: JobOptions,
        by primary: String,
        replicas: [String],
        at now: Instant
    ) {
        self.id = id
        self.queue = queue
        self.options = options
        self.primary = primary
        due = now + options.delay
        expiry = due + options.ttl
        self.replicas = replicas
    }

    /// Whether three attempts have failed; at the default back-off, that takes 15 to 30 s.
    var isFailing: Bool { state == .waiting && attempts >= 3 || state == .leased && attempts > 3 }

    private var revision: UInt64 { settings?.revision ?? 0 }

    /// Whether this value replaces `other`; all members rank two values alike.
    ///
    /// The primary ranks before the version. Otherwise two primaries of one term could take turns
    /// at dropping each other's replicas, until no copy is left.
    package func supersedes(_ other: Job) -> Bool {
        if revision != other.revision { return revision > other.revision }
        if state == .done || other.state == .done { return other.state != .done }
        let own = (term, primary, version, state.rawValue, leases)
        let theirs = (other.term, other.primary, other.version, other.state.rawValue, other.leases)
        // A primary whose disk was set back gives one version to two values.
        return own == theirs ? other.replicas.lexicographicallyPrecedes(replicas) : own > theirs
    }

    /// The job with its times on another clock, so that only durations cross the wire.
    package func moved(from now: Instant, to other: Instant) -> Job {
        var job = self
        job.due = other + (due - now)
        job.expiry = other + (expiry - now)
        job.history.move(by: other - now)
        return job
    }

    mutating func finish(at now: Instant, isCancelled: Bool = false) {
        state = .done
        history = JobHistory(added: history.added, since: now, isCancelled: isCancelled)
    }

    // MARK: Changes by the primary

    mutating func lease(for duration: Duration, to worker: String, at now: Instant) {
        history.since = now
        history.worker = worker
        history.place = due
        attempts += 1
        leases += 1
        change(to: .leased, due: now + duration)
    }

    /// Ends a lease that has failed at `time`; without a `delay`, the job pauses by its back-off.
    mutating func fail(at time: Instant, delay: Duration? = nil, _ report: FailureReport) {
        history.noteFailure(report, of: attempts, at: time)
        guard attempts < options.attempts, !report.isFinal else {
            return change(to: .dead, due: time)
        }
        change(to: .waiting, due: time + (delay ?? options.pause(after: attempts, of: id)))
    }

    /// Ends a lease as if it had not been given.
    mutating func giveBack(at now: Instant) {
        attempts = max(0, attempts - 1)
        change(to: .waiting, due: history.place.take() ?? now)
    }

    /// Gives a dead letter all its attempts and its time again.
    mutating func revive(at now: Instant) {
        attempts = 0
        history.isGivenUp = false
        expiry = now + options.ttl
        change(to: .waiting, due: now)
    }

    mutating func change(to state: State, due: Instant) {
        self.state = state
        self.due = due
        version += 1
    }

    mutating func keep(at members: Set<String>) {
        replicas = members.sorted()
        version += 1
    }

    mutating func pass(to member: String) {
        if !replicas.contains(member) { replicas = (replicas + [member]).sorted() }
        primary = member
        term += 1
    }
}

/// How a job is scheduled; `JobChoices` has what its sender and its queue have chosen.
package struct JobOptions: Equatable, Sendable {
    private static let longestPause: Duration = .seconds(3_600)

    package var delay: Duration = .zero
    /// The time after the delay from which the job becomes a dead letter instead of being leased.
    package var ttl: Duration = .seconds(168 * 3_600)
    /// With the default back-off, these attempts take more than a day.
    package var attempts: Int = 60
    /// The longest pause after the first attempt; it doubles with each further one.
    package var backoff: Duration = .seconds(10)

    package init() {}

    /// Between half of the longest pause and all of it, so that jobs which have failed together do
    /// not return together.
    package func pause(after attempts: Int, of id: Job.ID) -> Duration {
        let doubled = min(backoff, Self.longestPause) * (1 << min(max(0, attempts - 1), 22))
        let half = max(backoff, min(doubled, Self.longestPause)) / 2
        var jitter = SplitMix64(seed: UInt64(truncatingIfNeeded: id ^ id >> 64) &+ UInt64(attempts))
        return half + jitter.part(of: half)
    }
}
