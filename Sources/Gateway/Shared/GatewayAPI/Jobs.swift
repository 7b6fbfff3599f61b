// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// The answer to `POST /queues/{name}/jobs`.
package struct AddedJobsBody: APIBody {
    package var queue: String
    /// One for each job, in their order.
    package var ids: [String]
    /// The disks on which every job is: 1 or 2.
    package var copies: Int

    package init(queue: String, ids: [String], copies: Int) {
        self.queue = queue
        self.ids = ids
        self.copies = copies
    }

    /// Written by hand for speed.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("queue", queue)
        json.member("ids", ids)
        json.member("copies", copies)
        json.closeObject()
    }
}

/// The answer to `POST /queues/{name}/lease`.
///
/// The API server writes it job by job: an array of bodies would hold every payload again.
package struct LeasedJobsBody: Decodable, Equatable, Sendable {
    package struct Job: Decodable, Equatable, Sendable {
        /// The same in every attempt.
        package var id: String
        /// Names this lease.
        package var token: String
        /// 1 for the first attempt.
        package var attempt: Int
        /// After this many attempts, the job becomes a dead letter.
        package var attempts: Int
        /// `nil` for a job that was stored in format 6.
        package var addedAt: String?
        /// Size of the payload.
        package var bytes: Int
        /// The payload, when it is UTF-8; the field `json` has it again, when it is JSON.
        package var text: String?
        package var base64: String
        package var attributes: [String: String]?
    }

    package var queue: String
    /// How long the leases last; `nil` without jobs.
    package var leaseSeconds: Double?
    package var jobs: [Job]
}

/// The answer to `POST /queues/{name}/ack`, `/extend` and `/release`.
package struct TokensResultBody: APIBody {
    /// The tokens whose job was finished, or whose lease was extended or ended.
    package var done: Int
    /// The tokens whose lease was over; an acknowledgement has finished their jobs all the same.
    package var expired: [String]

    package init(done: Int, expired: [String]) {
        self.done = done
        self.expired = expired
    }

    /// Written by hand for speed.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("done", done)
        json.member("expired", expired)
        json.closeObject()
    }
}

/// The answer to `GET /queues/{name}/dead`, in the order of the ids.
package struct DeadJobsBody: APIBody {
    package struct Job: APIBody {
        package var id: String
        /// `attempts` or `ttl`: what has run out.
        package var reason: String
        /// How often the job was leased.
        package var attempts: Int
        /// RFC 3339 with milliseconds, UTC.
        package var diedAt: String
        /// Size of the payload.
        package var bytes: Int
        /// The payload, when it is UTF-8.
        package var text: String?
        package var base64: String
        /// True if a worker has ended the attempts early.
        package var givenUp: Bool?
        /// True if the payload is left out, because it has failed its check.
        package var damaged: Bool?
        package var addedAt: String?
        package var attributes: [String: String]?
        package var failures: [JobFailureBody] = []

        package init(id: String, reason: String, attempts: Int, diedAt: String, payload: [UInt8]) {
            self.id = id
            self.reason = reason
            self.attempts = attempts
            self.diedAt = diedAt
            bytes = payload.count
            text = String(validating: payload, as: UTF8.self)
            base64 = Base64.encode(payload)
        }
    }

    package var queue: String
    package var jobs: [Job]
    /// All dead letters of the queue, as `GET /queues/{name}` counts them.
    package var dead: Int
    /// See `QueueBody.notKnown`.
    package var notKnown: [String]

    package init(queue: String, jobs: [Job], dead: Int, notKnown: [String]) {
        self.queue = queue
        self.jobs = jobs
        self.dead = dead
        self.notKnown = notKnown
    }
}

/// The answer to `POST /queues/{name}/retry` and `/discard`.
package struct DeadJobsResultBody: APIBody {
    package var queue: String
    /// The dead letters that were retried or discarded.
    package var done: Int
    /// The given ids that name no dead letter.
    package var unknown: [String]
    /// The dead letters that the queue still has.
    package var left: Int
    /// Set if the time was over before `all` were done: repeat the request with this `after`.
    package var after: String?
    /// See `QueueBody.notKnown`.
    package var notKnown: [String] = []

    package init(queue: String, done: Int, unknown: [String], left: Int, after: String?) {
        self.queue = queue
        self.done = done
        self.unknown = unknown
        self.left = left
        self.after = after
    }
}
