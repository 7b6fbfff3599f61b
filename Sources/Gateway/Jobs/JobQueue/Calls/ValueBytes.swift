// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// The bytes of jobs and their parts (docs/internals/job-queue.md#bytes).
extension JobWriter {
    mutating func add(_ options: JobOptions) {
        add(options.delay)
        add(options.ttl)
        add(options.attemptLimit)
        add(options.backoff)
    }

    mutating func add(_ job: NewJob) {
        add(job.id)
        add(allOf: job.choices)
        add(optional: job.fallback) { $0.add(allOf: $1) }
        add(job.content)
    }

    private mutating func add(allOf choices: JobChoices) {
        add(optional: choices.delay) { $0.add($1) }
        add(optional: choices.ttl) { $0.add($1) }
        add(optional: choices.attemptLimit) { $0.add($1) }
        add(optional: choices.backoff) { $0.add($1) }
    }

    mutating func add(_ settings: QueueSettings) {
        add(allOf: settings.defaults)
        add(optional: settings.lease) { $0.add($1) }
        // The second and the third bit say which waits follow.
        add(
            (settings.isPaused ? 1 : 0) + (settings.sqsWait == nil ? 0 : 2)
                + (settings.maxWait == nil ? 0 : 4)
        )
        for case let wait? in [settings.sqsWait, settings.maxWait] { add(wait) }
        if form >= .fourth { add(optional: settings.deadLetterQueue) { $0.add($1) } }
    }

    mutating func add(_ settings: StoredSettings?) {
        add(optional: settings) { writer, settings in
            writer.add(settings.revision)
            writer.add(optional: settings.values) { $0.add($1) }
        }
    }

    mutating func add(_ content: JobContent) {
        add(payload: content.payload)
        add(payload: content.encodedAttributes)
        add(checksum: content.checksum)
    }

    mutating func add(_ history: JobHistory, place: Instant? = nil) {
        add(optional: history.added) { $0.add($1) }
        add(optional: history.since) { $0.add($1) }
        add(optional: history.worker) { $0.add($1) }
        add(list: history.failures) { writer, failure in
            writer.add(failure.attempt)
            writer.add(failure.time)
            writer.add(optional: failure.worker) { $0.add($1) }
            writer.add(failure.error)
        }
        // The third bit says that the place follows.
        add(
            (history.isGivenUp ? 1 : 0) + (history.isCancelled ? 2 : 0)
                + (place == nil ? 0 : 4)
        )
        if let place { add(place) }
    }

    mutating func add(_ job: Job) {
        add(firstPartOf: job)
        add(secondPartOf: job)
        add(job.count)
    }

    fileprivate mutating func add(firstPartOf job: Job) {
        add(job.id)
        add(job.queue)
        add(job.options)
        add(job.primary)
        add(job.phase.rawValue)
        switch job.state {
        case .waiting(let time), .running(let time, _), .dead(let time): add(time)
        case .done: add(Instant.origin)
        }
        add(job.expiry)
        add(job.attempt)
        add(job.leases)
        add(job.term)
        add(job.version)
        add(list: job.replicas) { $0.add($1) }
    }

    fileprivate mutating func add(secondPartOf job: Job) {
        let place: Instant? = if case .running(_, let place) = job.state { place } else { nil }
        var history: JobHistory = job.history
        // A record of settings has no worker. With the name in that place, 0.9.0 still reads the
        // journal, and hands the name on with the record.
        if form < .fourth, let target = job.settings?.values?.deadLetterQueue {
            history.worker = target
        }
        add(history, place: place)
        add(job.settings)
    }

    mutating func add(_ token: LeaseToken) {
        add(token.job)
        add(token.lease)
        add(token.member)
    }

    mutating func add(_ position: JobPosition) {
        add(position.turn)
        add(position.phase.rawValue)
        add(position.id)
    }
}

extension JobReader {
    mutating func options() -> JobOptions {
        var options = JobOptions()
        options.delay = duration()
        options.ttl = duration()
        options.attemptLimit = count()
        options.backoff = duration()
        return options
    }

    mutating func newJob() -> NewJob {
        let id: Job.ID = id()
        let choices: JobChoices = allChoices()
        let fallback: JobChoices? = optional { $0.allChoices() }
        var job = NewJob(id: id, choices, content())
        job.fallback = fallback
        return job
    }

    private mutating func allChoices() -> JobChoices {
        var choices = JobChoices()
        choices.delay = optional { $0.duration() }
        choices.ttl = optional { $0.duration() }
        choices.attemptLimit = optional { $0.count() }
        choices.backoff = optional { $0.duration() }
        return choices
    }

    mutating func settings() -> QueueSettings {
        var settings = QueueSettings()
        settings.defaults = allChoices()
        settings.lease = optional { $0.duration() }
        let bits: Int = count(atMost: 7)
        settings.isPaused = bits & 1 != 0
        settings.sqsWait = bits & 2 != 0 ? duration() : nil
        settings.maxWait = bits & 4 != 0 ? duration() : nil
        if form >= .fourth { settings.deadLetterQueue = optional { $0.text() } }
        return settings
    }

    mutating func storedSettings() -> StoredSettings? {
        optional { reader in
            let revision = UInt64(reader.count())
            return StoredSettings(reader.optional { $0.settings() }, revision: revision)
        }
    }

    /// A content that fails its check makes the bytes malformed.
    mutating func content() -> JobContent {
        let content = JobContent(payload(), encodedAttributes: payload(), checksum: checksum())
        return content.isIntact ? content : fail(with: content)
    }

    mutating func history() -> (history: JobHistory, place: Instant?) {
        var history = JobHistory(
            added: optional { $0.time() },
            since: optional { $0.time() },
            worker: optional { $0.text() },
            failures: list(atMost: JobHistory.failureLimit) { reader in
                JobHistory.Failure(
                    attempt: reader.count(),
                    time: reader.time(),
                    worker: reader.optional { $0.text() },
                    error: reader.text(atMost: FailureReport.errorLimit)
                )
            }
        )
        let bits: Int = count(atMost: 7)
        history.isGivenUp = bits & 1 != 0
        history.isCancelled = bits & 2 != 0
        return (history, bits & 4 != 0 ? time() : nil)
    }

    mutating func job() -> Job {
        var job = firstPartOfJob()
        readSecondPart(of: &job)
        readCount(of: &job)
        return job
    }

    fileprivate mutating func firstPartOfJob() -> Job {
        var job = Job(id(), in: text(), options(), by: text(), replicas: [], at: .origin)
        job.state =
            switch (phase(), time()) {
            case (.waiting, let time): .waiting(due: time)
            case (.running, let time): .running(until: time, place: nil)
            case (.dead, let time): .dead(since: time)
            case (.done, _): .done
            }
        job.expiry = time()
        job.attempt = count()
        job.leases = count()
        job.term = UInt64(count())
        job.version = UInt64(count())
        job.replicas = list(atMost: 1_024) { $0.text() }
        return job
    }

    /// A number above 0.
    mutating func amount(atMost limit: Int) -> Int {
        let count: Int = count(atMost: limit)
        return count > 0 ? count : fail(with: 1)
    }

    /// A series stays within its request, and settings form none.
    fileprivate mutating func readCount(of job: inout Job) {
        let room: Int = job.settings == nil ? min(JobSeries.limit, 1 << 16 - job.id.line) : 1
        job.count = amount(atMost: room)
    }

    fileprivate mutating func readSecondPart(of job: inout Job) {
        let (history, place) = history()
        job.history = history
        if case .running(let end, _) = job.state { job.state = .running(until: end, place: place) }
        job.settings = storedSettings()
        guard form < .fourth, let stored = job.settings, var values = stored.values else { return }
        values.deadLetterQueue = job.history.worker.take()
        job.settings = StoredSettings(values, revision: stored.revision)
    }

    private mutating func phase() -> Job.Phase { Job.Phase(rawValue: count()) ?? fail(with: .done) }

    mutating func token() -> LeaseToken { LeaseToken(job: id(), lease: count(), member: text()) }

    mutating func position() -> JobPosition { JobPosition(turn: time(), phase: phase(), id: id()) }
}

/// The column `record` of the journal's table `job`; format 6 ends after the copies.
extension JobRecord {
    package var bytes: [UInt8] {
        let job: Job = job
        var writer = JobWriter(capacity: 192)
        writer.add(firstPartOf: job)
        writer.add(optional: endedAt) { $0.add($1) }
        writer.add(list: copies) { writer, copy in
            writer.add(copy.member)
            writer.add(copy.state.rawValue)
            writer.add(optional: copy.ownRun) { $0.add($1) }
            writer.add(optional: copy.run) { $0.add($1) }
        }
        writer.add(secondPartOf: job)
        // A damaged job stands alone.
        writer.add((isDamaged ? 1 : 0) + (job.count > 1 ? 2 : 0))
        if job.count > 1 { writer.add(job.count) }
        writer.add(checksum: writer.checksum)
        return writer.bytes
    }

    /// `nil` also after a flipped bit, which could finish the job at every replica.
    package static func read(_ bytes: UnsafeRawBufferPointer) -> JobRecord? {
        JobReader.whole(bytes) { reader in
            var record = JobRecord(reader.firstPartOfJob())
            record.endedAt = reader.optional { $0.time() }
            record.copies = reader.list(atMost: .max) { reader in
                Copy(
                    of: reader.text(),
                    Copy.State(rawValue: reader.count()) ?? reader.fail(with: .lacking),
                    ownRun: reader.optional { $0.number() },
                    run: reader.optional { $0.number() }
                )
            }
            guard !reader.isAtEnd else { return record }
            reader.readSecondPart(of: &record.job)
            let bits: Int = reader.count(atMost: 2)
            record.isDamaged = bits == 1
            if bits == 2 { reader.readCount(of: &record.job) }
            let sum: UInt32 = Checksum.of(UnsafeRawBufferPointer(rebasing: bytes.dropLast(4)))
            return reader.checksum() == sum ? record : nil
        }
    }
}

/// Where a list of jobs goes on; clients get it as text.
package struct JobCursor: Equatable, Sendable {
    package let member: String
    /// `nil` for the member's first job.
    package let position: JobPosition?

    package init(member: String, position: JobPosition?) {
        self.member = member
        self.position = position
    }

    package init?(bytes: [UInt8]) {
        let cursor: JobCursor? = JobReader.whole(bytes) { reader in
            JobCursor(member: reader.text(), position: reader.optional { $0.position() })
        }
        guard let cursor else { return nil }
        self = cursor
    }

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 64)
        writer.add(member)
        writer.add(optional: position) { $0.add($1) }
        return writer.bytes
    }
}
