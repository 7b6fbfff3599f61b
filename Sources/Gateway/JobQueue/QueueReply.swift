// SPDX-License-Identifier: Apache-2.0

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
        package let attempts: Int
        /// Whether its time has run out, rather than its attempts.
        package let isExpired: Bool
        /// How long it has been dead.
        package let age: Duration
        package let payload: [UInt8]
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

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 256)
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
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> QueueReply? {
        JobReader.whole(bytes) { $0.reply() }
    }
}

extension JobWriter {
    fileprivate mutating func add(_ job: JobRequests.Leased) {
        add(job.token)
        add(job.attempt)
        add(job.attempts)
        add(payload: job.payload)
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
        add(letter.attempts)
        add(letter.isExpired)
        add(letter.age)
        add(payload: letter.payload)
    }

    fileprivate mutating func add(_ count: QueueCount) {
        add(count.queue)
        add(count.waiting)
        add(count.running)
        add(count.delayed)
        add(count.dead)
        add(count.failing)
        add(count.onOneDisk)
        add(count.bytes)
        add(count.workers)
        add(optional: count.oldest) { $0.add($1) }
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
        default: nil
        }
    }

    private mutating func leased() -> JobRequests.Leased {
        .init(token: token(), attempt: count(), attempts: count(), payload: payload())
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
        .init(id: id(), attempts: count(), isExpired: flag(), age: duration(), payload: payload())
    }

    private mutating func queueCount() -> QueueCount {
        QueueCount(
            queue: text(),
            waiting: count(),
            running: count(),
            delayed: count(),
            dead: count(),
            failing: count(),
            onOneDisk: count(),
            bytes: count(),
            workers: count(),
            oldest: optional { $0.duration() }
        )
    }
}
