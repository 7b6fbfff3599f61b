// SPDX-License-Identifier: Apache-2.0

/// A job as its sender gives it.
package struct NewJob: Equatable, Sendable {
    /// Bytes of the largest payload.
    package static let payloadLimit: Int = 1 << 20

    package var id: Job.ID
    package let options: JobOptions
    package let payload: [UInt8]

    package init(id: Job.ID, options: JobOptions, payload: [UInt8]) {
        self.id = id
        self.options = options
        self.payload = payload
    }
}

/// What a node asks of a holder for a client: the body of a call of `pingd.queue`.
package struct QueueRequest: Equatable, Sendable {
    /// The most jobs that one request adds.
    package static let addLimit: Int = 10_000
    /// The most bytes of their payloads.
    package static let addBytes: Int = 4 << 20
    /// The most jobs of any other request, and of its reply.
    package static let jobLimit: Int = 1_000

    package enum Action: Equatable, Sendable {
        case add([NewJob], minCopies: Int)
        case lease(limit: Int, duration: Duration, wait: Duration, worker: String)
        case acknowledge([LeaseToken])
        case extend([LeaseToken], by: Duration, worker: String)
        case release([LeaseToken], delay: Duration?)
        /// Ends leases whose work has not begun.
        case giveBack([LeaseToken])
        case listDead(after: Job.ID?, limit: Int, hasPayloads: Bool)
        case endDead([Job.ID], isDiscarded: Bool)
        /// Counts the queue; all queues if its name is empty.
        case count
    }

    package let queue: String
    package let action: Action

    package init(_ action: Action, in queue: String) {
        self.queue = queue
        self.action = action
    }

    /// How long a holder may wait with its reply, for jobs or for their second copy.
    package var wait: Duration {
        switch action {
        case .add: Holder.copyLimit
        case .lease(_, _, let wait, _): wait
        default: .zero
        }
    }

    /// About the bytes that the request holds, or makes the disk write.
    package var size: Int {
        switch action {
        case .add(let jobs, _): jobs.reduce(0) { $0 + $1.payload.count + JobTally.bytesOfJob }
        case .acknowledge(let tokens), .extend(let tokens, _, _), .release(let tokens, _),
            .giveBack(let tokens):
            tokens.count * JobTally.bytesOfJob
        case .endDead(let ids, _): ids.count * JobTally.bytesOfJob
        case .lease, .listDead, .count: JobTally.bytesOfJob
        }
    }

    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: size)
        writer.add(queue)
        switch action {
        case .add(let jobs, let minCopies):
            writer.add(0)
            writer.add(list: jobs) { writer, job in
                writer.add(job.id)
                writer.add(job.options)
                writer.add(payload: job.payload)
            }
            writer.add(minCopies)
        case .lease(let limit, let duration, let wait, let worker):
            writer.add(1)
            writer.add(limit)
            writer.add(duration)
            writer.add(wait)
            writer.add(worker)
        case .acknowledge(let tokens):
            writer.add(2)
            writer.add(list: tokens) { $0.add($1) }
        case .extend(let tokens, let duration, let worker):
            writer.add(3)
            writer.add(list: tokens) { $0.add($1) }
            writer.add(duration)
            writer.add(worker)
        case .release(let tokens, let delay):
            writer.add(4)
            writer.add(list: tokens) { $0.add($1) }
            writer.add(optional: delay) { $0.add($1) }
        case .listDead(let after, let limit, let hasPayloads):
            writer.add(5)
            writer.add(optional: after) { $0.add($1) }
            writer.add(limit)
            writer.add(hasPayloads)
        case .endDead(let ids, let isDiscarded):
            writer.add(6)
            writer.add(list: ids) { $0.add($1) }
            writer.add(isDiscarded)
        case .count: writer.add(7)
        case .giveBack(let tokens):
            writer.add(8)
            writer.add(list: tokens) { $0.add($1) }
        }
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> QueueRequest? {
        JobReader.whole(bytes) { reader in
            let queue = reader.text()
            return reader.action().map { QueueRequest($0, in: queue) }
        }
    }
}

extension JobReader {
    fileprivate mutating func action() -> QueueRequest.Action? {
        let limit = QueueRequest.jobLimit
        return switch count() {
        case 0:
            .add(
                list(atMost: QueueRequest.addLimit) {
                    NewJob(id: $0.id(), options: $0.options(), payload: $0.payload())
                },
                minCopies: count(atMost: 2)
            )
        case 1:
            .lease(
                limit: count(atMost: limit),
                duration: duration(),
                wait: duration(),
                worker: text()
            )
        case 2: .acknowledge(list(atMost: limit) { $0.token() })
        case 3: .extend(list(atMost: limit) { $0.token() }, by: duration(), worker: text())
        case 4: .release(list(atMost: limit) { $0.token() }, delay: optional { $0.duration() })
        case 5:
            .listDead(after: optional { $0.id() }, limit: count(atMost: limit), hasPayloads: flag())
        case 6: .endDead(list(atMost: limit) { $0.id() }, isDiscarded: flag())
        case 7: .count
        case 8: .giveBack(list(atMost: limit) { $0.token() })
        default: nil
        }
    }
}
