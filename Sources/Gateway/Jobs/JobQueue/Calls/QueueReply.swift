// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A holder's reply to a `QueueRequest`, once its changes are on the holder's disk.
package enum QueueReply: Equatable, Sendable {
    /// Why no job was added.
    package enum Refusal: Int, Sendable {
        case tooFewHolders
        case keyReused
        case queueFull
        /// All queues of the holder together have reached their limit.
        case holderFull
        case tooManyQueues
        case diskFull
    }

    package struct DeadLetter: Equatable, Sendable {
        package let id: Job.ID
        /// The number of its last attempt.
        package let attempt: Int
        /// Whether its time has run out, rather than its attempts.
        package let isExpired: Bool
        /// How long it has been dead.
        package let age: Duration
        /// `nil` if it is damaged.
        package let content: JobContent?
        /// Its times count from `Instant.origin` as now.
        package var history = JobHistory()
        /// The member that decides about the letter.
        var primary: String?

        /// What the letter adds to a reply.
        var size: Int { (content?.size ?? 0) + history.errorBytes }
    }

    /// The member is starting or stopping, and has done nothing.
    case later
    /// The member's disk has failed; jobs may have been added before.
    case failed
    case added(copies: Int, isRepeated: Bool)
    /// `limit` is the one that was reached, in bytes or queues; for a reused key, its former jobs.
    case refused(Refusal, limit: Int)
    case leased([JobRequests.Leased])
    /// One for each token or id.
    case outcomes([JobRequests.Outcome])
    case dead([DeadLetter])
    case counts([QueueCount], limitBytes: Int)
    /// `next` is where the member's list goes on, if it may have more.
    case jobs([JobView], next: JobPosition?)
    /// `ids` are the jobs that were counted; only the fourth form has them.
    case purged(Int, ids: [JobSeries] = [], next: JobPosition?)
    /// `copies` counts the disks that have a change, and is 0 without one.
    case settings(QueueSettings?, copies: Int)
    case cutoff(JobPurge.Cutoff)
    /// The settings were not changed, because they have this revision already.
    case superseded(by: UInt64)
    /// Nothing was added, since one of several idempotency keys may be known; ask for each alone.
    case separate

    /// About the bytes of a reply that may be long.
    package var size: Int {
        let each: Int = JobTally.bytesOfJob
        return switch self {
        case .leased(let jobs): jobs.reduce(0) { $0 + each + $1.content.size }
        case .dead(let letters): letters.reduce(0) { $0 + each + $1.size }
        case .jobs(let views, _): views.reduce(0) { $0 + each + ($1.content?.size ?? 0) }
        case .counts(let counts, _): each * counts.count
        default: each
        }
    }

    package func bytes(in form: JobForm) -> [UInt8] {
        var writer = JobWriter(capacity: size, form: form)
        switch self {
        case .later: writer.add(0)
        case .failed: writer.add(1)
        case .added(let copies, let isRepeated):
            writer.add(2)
            writer.add(copies)
            writer.add(isRepeated)
        case .refused(let refusal, let limit):
            writer.add(3)
            writer.add(refusal.rawValue)
            writer.add(limit)
        case .leased(let jobs):
            writer.add(4)
            writer.add(list: jobs) { $0.add($1) }
        case .outcomes(let outcomes):
            writer.add(5)
            writer.add(list: outcomes) { $0.add($1) }
        case .dead(let letters):
            writer.add(6)
            writer.add(list: letters) { $0.add($1) }
        case .counts(let counts, let limitBytes):
            writer.add(7)
            writer.add(list: counts) { $0.add($1) }
            writer.add(limitBytes)
        case .jobs(let jobs, let next):
            writer.add(8)
            writer.add(list: jobs) { $0.add($1) }
            writer.add(optional: next) { $0.add($1) }
        case .purged(let count, let ids, let next):
            writer.add(9)
            writer.add(count)
            if form >= .fourth { writer.add(list: ids) { $0.add($1) } }
            writer.add(optional: next) { $0.add($1) }
        case .settings(let settings, let copies):
            writer.add(10)
            writer.add(optional: settings) { $0.add($1) }
            writer.add(copies)
        case .cutoff(let cutoff):
            writer.add(11)
            writer.add(cutoff)
        case .superseded(let revision):
            writer.add(12)
            writer.add(revision)
        case .separate: writer.add(13)
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> QueueReply? {
        JobReader.message(bytes) { $0.reply() }
    }
}

extension JobWriter {
    fileprivate mutating func add(_ job: JobRequests.Leased) {
        add(job.token)
        add(job.attempt)
        add(job.attemptLimit)
        add(job.content)
        add(optional: job.age) { $0.add($1) }
        add(optional: job.duration) { $0.add($1) }
        add(job.demand)
    }

    fileprivate mutating func add(_ ids: JobSeries) {
        add(ids.start)
        add(ids.count)
    }

    fileprivate mutating func add(_ view: JobView) {
        add(view.job)
        add(view.state)
        add(optional: view.content) { $0.add($1) }
    }

    fileprivate mutating func add(_ outcome: JobRequests.Outcome) {
        switch outcome {
        case .changed: add(0)
        case .outdated: add(1)
        case .later: add(2)
        case .ask(let member):
            add(3)
            add(member)
        }
    }

    fileprivate mutating func add(_ letter: QueueReply.DeadLetter) {
        add(letter.id)
        add(letter.attempt)
        add(letter.isExpired)
        add(letter.age)
        add(optional: letter.content) { $0.add($1) }
        add(letter.history)
        add(optional: letter.primary) { $0.add($1) }
    }

    fileprivate mutating func add(_ count: QueueCount) {
        add(count.queue)
        add(jobsIn: count)
        add(count.workers)
        add(optional: count.oldest) { $0.add($1) }
        add(count.damaged)
        add(optional: count.error) { $0.add($1) }
        add(count.settings)
        // A part without jobs names an overruled member.
        var marks = count.overruled.sorted().map { (key: $0, value: QueueCount(queue: "")) }
        // The latest move is a part that has bytes, and no member's name.
        if let move = count.move {
            let part =
                QueueCount(queue: "", waiting: move.milliseconds, running: move.members, bytes: 1)
            marks.append((key: "", value: part))
        }
        add(list: count.standIns.sorted { $0.key < $1.key } + marks) { writer, part in
            writer.add(part.key)
            writer.add(jobsIn: part.value)
        }
    }

    private mutating func add(jobsIn count: QueueCount) {
        add(count.waiting)
        add(count.running)
        add(count.delayed)
        add(count.dead)
        add(count.failing)
        add(count.onOneDisk)
        add(count.bytes)
    }
}

extension JobReader {
    fileprivate mutating func reply() -> QueueReply? {
        let limit = QueueRequest.jobLimit
        return switch count() {
        case 0: .later
        case 1: .failed
        case 2: .added(copies: count(atMost: 2), isRepeated: flag())
        case 3: .refused(.init(rawValue: count()) ?? fail(with: .queueFull), limit: count())
        case 4: .leased(list(atMost: limit) { $0.leased() })
        case 5: .outcomes(list(atMost: limit) { $0.outcome() })
        case 6: .dead(list(atMost: limit) { $0.deadLetter() })
        case 7: .counts(list(atMost: 100_000) { $0.queueCount() }, limitBytes: count())
        case 8: .jobs(list(atMost: limit) { $0.view() }, next: optional { $0.position() })
        case 9: .purged(count(), ids: purgedIDs(), next: optional { $0.position() })
        case 10: .settings(optional { $0.settings() }, copies: count(atMost: 2))
        case 11: .cutoff(cutoff())
        case 12: .superseded(by: UInt64(count()))
        case 13: .separate
        default: nil
        }
    }

    private mutating func leased() -> JobRequests.Leased {
        .init(
            token: token(),
            attempt: count(),
            attemptLimit: count(),
            content: content(),
            age: optional { $0.duration() },
            duration: optional { $0.duration() },
            demand: count(atMost: JobDemand.limit)
        )
    }

    private mutating func purgedIDs() -> [JobSeries] {
        guard form >= .fourth else { return [] }
        return list(atMost: QueueRequest.jobLimit) { reader in
            let start: Job.ID = reader.id()
            let room: Int = min(JobSeries.limit, 1 << 16 - start.line)
            return JobSeries(start, count: reader.amount(atMost: room))
        }
    }

    private mutating func view() -> JobView {
        JobView(job: job(), state: viewState(), content: optional { $0.content() })
    }

    private mutating func outcome() -> JobRequests.Outcome {
        switch count(atMost: 3) {
        case 0: .changed
        case 1: .outdated
        case 2: .later
        default: .ask(text())
        }
    }

    private mutating func deadLetter() -> QueueReply.DeadLetter {
        .init(
            id: id(),
            attempt: count(),
            isExpired: flag(),
            age: duration(),
            content: optional { $0.content() },
            history: history().history,
            primary: optional { $0.text() }
        )
    }

    private mutating func queueCount() -> QueueCount {
        var counted: QueueCount = jobs(of: text())
        counted.workers = count()
        counted.oldest = optional { $0.duration() }
        counted.damaged = count()
        counted.error = optional { $0.text(atMost: FailureReport.errorLimit) }
        counted.settings = storedSettings()
        let parts: [(String, QueueCount)] = list(atMost: 1_024) { ($0.text(), $0.jobs(of: "")) }
        counted.standIns = Dictionary(parts.filter { $1.bytes > 0 }) { first, _ in first }
        counted.move = counted.standIns.removeValue(forKey: "")
            .map { JobMoves.Report(milliseconds: $0.waiting, members: $0.running) }
        counted.overruled = Set(parts.filter { $1.bytes == 0 }.map(\.0))
        return counted
    }

    private mutating func jobs(of queue: String) -> QueueCount {
        QueueCount(
            queue: queue,
            waiting: count(),
            running: count(),
            delayed: count(),
            dead: count(),
            failing: count(),
            onOneDisk: count(),
            bytes: count()
        )
    }
}
