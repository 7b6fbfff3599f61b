// SPDX-License-Identifier: Apache-2.0

package import Determinism
import GatewayAPI

/// A job of a queue without its payload, as all members that keep it have it; or a `JobSeries`.
///
/// Only the job's *primary* changes it, and each change raises `version`. Any member may finish it.
/// docs/internals/job-queue.md has the rules.
package struct Job: Equatable, Sendable {
    /// `JobIDs` makes them, so that no restored disk uses one twice.
    package typealias ID = UInt128

    /// Its times are on the clock of the member that has this value; see `moved(from:to:)`.
    package enum State: Equatable, Sendable {
        /// Can go to `running`, `dead`, `done`. Before it is due, the API calls the job delayed.
        case waiting(due: Instant)
        /// A worker has it; can go to `waiting`, `dead`, `done`.
        ///
        /// If it is given back, it is due at `place` again. A record of format 7 lacks that.
        case running(until: Instant, place: Instant?)
        /// Is out of attempts or time; can go to `waiting`, `done`.
        case dead(since: Instant)
        /// Was acknowledged, cancelled or discarded.
        case done
    }

    /// A state without its times; the numbers are stored and sent.
    package enum Phase: Int, Sendable {
        case waiting, running, dead, done
    }

    /// That of the first job.
    package private(set) var id: ID
    /// The equal jobs that this value stands for.
    package var count: Int = 1
    package let queue: String
    package let options: JobOptions
    package var state: State
    /// From then on, the job becomes a dead letter instead of being leased.
    package var expiry: Instant
    /// The number of the latest lease since the job was added, or retried as a dead letter.
    package var attempt: Int = 0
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
        state = .waiting(due: now + options.delay)
        expiry = now + options.delay + options.ttl
        self.replicas = replicas
    }

    package var ids: JobSeries { JobSeries(id, count: count) }

    /// Keeps only the jobs at these offsets.
    package mutating func cut(to offsets: Range<Int>) {
        id = ids[offsets.lowerBound]
        count = offsets.count
    }

    func part(_ offsets: Range<Int>) -> Job {
        var part: Job = self
        part.cut(to: offsets)
        return part
    }

    package var phase: Phase {
        switch state {
        case .waiting: .waiting
        case .running: .running
        case .dead: .dead
        case .done: .done
        }
    }

    /// When a worker may get the job next: when it is due, or its lease runs out.
    package var turn: Instant? {
        switch state {
        case .waiting(let time), .running(let time, _): time
        case .dead, .done: nil
        }
    }

    /// When a lease runs out, or a waiting job becomes a dead letter.
    var deadline: Instant {
        switch state {
        case .waiting(let due): max(due, expiry)
        case .running(let end, _): end
        case .dead, .done: .distantFuture
        }
    }

    /// Whether it is a dead letter because no member has a good copy.
    package var isLost: Bool { phase == .dead && history.isLost }

    /// Whether three attempts have failed; at the default back-off, that takes 15 to 30 s.
    var isFailing: Bool { phase == .waiting && attempt >= 3 || phase == .running && attempt > 3 }

    private var revision: UInt64 { settings?.revision ?? 0 }

    /// Whether this value replaces `other`; all members rank two values alike.
    ///
    /// The primary ranks before the version. Otherwise two primaries of one term could take turns
    /// at dropping each other's replicas, until no copy is left.
    package func supersedes(_ other: Job) -> Bool {
        if revision != other.revision { return revision > other.revision }
        if phase == .done || other.phase == .done { return other.phase != .done }
        let own = (term, primary, version, phase.rawValue, leases)
        let theirs = (other.term, other.primary, other.version, other.phase.rawValue, other.leases)
        // A primary whose disk was set back gives one version to two values.
        return own == theirs ? other.replicas.lexicographicallyPrecedes(replicas) : own > theirs
    }

    /// The job with its times on another clock, so that only durations cross the wire.
    package func moved(from now: Instant, to other: Instant) -> Job {
        var job = self
        let shift: Duration = other - now
        job.state =
            switch state {
            case .waiting(let due): .waiting(due: due + shift)
            case .running(let end, let place):
                .running(until: end + shift, place: place.map { $0 + shift })
            case .dead(let time): .dead(since: time + shift)
            case .done: .done
            }
        job.expiry += shift
        job.history.move(by: shift)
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
        attempt += 1
        leases += 1
        change(to: .running(until: now + duration, place: turn))
    }

    mutating func extendLease(to end: Instant) {
        if case .running(_, let place) = state { change(to: .running(until: end, place: place)) }
    }

    /// Ends a lease that has failed at `time`; without a `delay`, the job pauses by its back-off.
    ///
    /// This must be a single job, since the pause depends on its id.
    mutating func fail(at time: Instant, delay: Duration? = nil, _ report: FailureReport) {
        history.noteFailure(report, of: attempt, at: time)
        guard attempt < options.attemptLimit, !report.isFinal else {
            return change(to: .dead(since: time))
        }
        change(to: .waiting(due: time + (delay ?? options.pause(after: attempt, of: id))))
    }

    /// Ends a lease that has run out as failed, and a job that has expired as a dead letter.
    mutating func passDeadline(at now: Instant) {
        if case .running(let end, _) = state { fail(at: end, .expiry) }
        if phase == .waiting, deadline <= now { change(to: .dead(since: now)) }
    }

    /// Whether the latest lease has run out, and nothing has happened to the job since.
    var hasLapsed: Bool {
        guard phase == .waiting || phase == .dead, let last = history.failures.last else {
            return false
        }
        return last.attempt == attempt && last.time > history.since ?? .distantFuture
            && last.error == FailureReport.expiry.error
    }

    /// Lets a lease that has lapsed go on, since its worker was only late.
    mutating func resumeLease() {
        guard hasLapsed, let lapse = history.failures.popLast() else { return }
        change(to: .running(until: lapse.time, place: nil))
    }

    mutating func lose(at now: Instant) {
        history.worker = nil
        history.noteFailure(.damage, of: attempt, at: now)
        change(to: .dead(since: now))
    }

    /// Ends a lease as if it had not been given.
    mutating func giveBack(at now: Instant) {
        guard case .running(_, let place) = state else { return }
        attempt = max(0, attempt - 1)
        change(to: .waiting(due: place ?? now))
    }

    /// Gives a dead letter all its attempts and its time again.
    mutating func revive(at now: Instant) {
        attempt = 0
        history.isGivenUp = false
        expiry = now + options.ttl
        change(to: .waiting(due: now))
    }

    mutating func change(to state: State) {
        self.state = state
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

    package var delay: Duration = QueueOption.delay.standard
    /// The time after the delay from which the job becomes a dead letter instead of being leased.
    package var ttl: Duration = QueueOption.ttl.standard
    package var attemptLimit: Int = QueueOption.attempts.standard
    /// The longest pause after the first attempt; it doubles with each further one.
    package var backoff: Duration = QueueOption.backoff.standard

    package init() {}

    /// Between half of the longest pause and all of it, so that jobs which have failed together do
    /// not return together.
    package func pause(after attempt: Int, of id: Job.ID) -> Duration {
        let doubled = Backoff(backoff, atMost: Self.longestPause).pause(after: attempt - 1)
        let half = max(backoff, doubled) / 2
        var jitter = SplitMix64(seed: UInt64(truncatingIfNeeded: id ^ id >> 64) &+ UInt64(attempt))
        return half + jitter.part(of: half)
    }
}
