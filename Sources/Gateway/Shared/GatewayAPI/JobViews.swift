// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// An attempt that has failed.
package struct JobFailureBody: APIBody {
    package var attempt: Int
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    package var worker: String?
    /// What the worker has said, or that its lease ran out.
    package var error: String?

    package init(attempt: Int, at: String, worker: String?, error: String?) {
        self.attempt = attempt
        self.at = at
        self.worker = worker
        self.error = error
    }
}

/// The answer to `GET /queues/{name}/jobs/{id}`, and a job in a list.
package struct JobBody: APIBody {
    package var id: String
    /// `waiting`, `running`, `delayed`, `dead`, `damaged` or `done`.
    package var state: String
    /// True if a job is `done` because an operator has cancelled, purged or discarded it.
    package var cancelled: Bool?
    /// The attempts that have begun, and those that the job may have.
    package var attempt: Int
    package var attempts: Int
    /// `nil` for a job that was stored in format 6, like `ageSeconds`.
    package var addedAt: String?
    package var ageSeconds: Int?
    /// From when a waiting or delayed job may run.
    package var dueAt: String?
    /// Who has had the latest lease.
    package var worker: String?
    package var runningSeconds: Int?
    package var leaseEndsAt: String?
    /// The last three, the oldest first.
    package var failures: [JobFailureBody] = []
    /// Size of the payload; `nil` if the job is done or damaged.
    package var bytes: Int?
    /// The payload and attributes are there only for a client that may lease the job.
    package var text: String?
    package var base64: String?
    package var attributes: [String: String]?
    /// Members that may have a later state of the job; `nil` within a list.
    package var notKnown: [String]?

    package init(id: String, state: String, attempt: Int, attempts: Int) {
        self.id = id
        self.state = state
        self.attempt = attempt
        self.attempts = attempts
    }

    package mutating func show(payload: [UInt8], attributes: [String: String]?) {
        text = String(validating: payload, as: UTF8.self)
        base64 = Base64.encode(payload)
        self.attributes = attributes
    }
}

/// The answer to `GET /queues/{name}/jobs`.
package struct JobPageBody: APIBody {
    package var queue: String
    package var jobs: [JobBody] = []
    /// Set if there may be more: repeat the request with this `after`.
    package var after: String?
    /// See `QueueBody.notKnown`.
    package var notKnown: [String]

    package init(queue: String, notKnown: [String]) {
        self.queue = queue
        self.notKnown = notKnown
    }
}

/// The answer to `POST /queues/{name}/cancel`, `/run` and `/free`.
package struct SteeredJobsBody: APIBody {
    package var queue: String
    package var done: Int
    /// The ids of no job; for `/run`, of no delayed job; for `/free`, of no running one.
    package var unknown: [String]
    /// Members that could not be asked, and may have these jobs.
    package var notKnown: [String]

    package init(queue: String, done: Int, unknown: [String], notKnown: [String]) {
        self.queue = queue
        self.done = done
        self.unknown = unknown
        self.notKnown = notKnown
    }
}

/// The answer to `POST /queues/{name}/purge`.
package struct PurgedJobsBody: APIBody {
    package var queue: String
    package var deleted: Int = 0
    /// Whether the time was over first: repeat the request with this `cutoff`.
    package var more: Bool = false
    /// Jobs that were added after this time stay.
    package var cutoff: String
    /// Members that could not be asked; a job that only they have stays.
    package var notKnown: [String] = []

    package init(queue: String, cutoff: String) {
        self.queue = queue
        self.cutoff = cutoff
    }
}

/// The answer to `/queues/{name}/settings`; a setting that is not made is `nil`.
package struct QueueSettingsBody: APIBody {
    package var lease: String?
    package var delay: String?
    package var ttl: String?
    package var attempts: Int?
    package var backoff: String?
    package var sqsWait: String?
    package var maxWait: String?
    package var deadLetterQueue: String?
    package var paused: Bool
    /// After a change, the disks that have it: 1 or 2.
    package var copies: Int?
    /// Members that may have other settings; `nil` within a `QueueBody`.
    package var notKnown: [String]?
    /// `nil` within a `QueueBody`.
    package var defaults: QueueDefaultsBody?

    package init(paused: Bool) { self.paused = paused }
}

/// What the node uses for the settings that a queue does not have.
package struct QueueDefaultsBody: APIBody {
    package var lease: String
    package var delay: String
    package var ttl: String
    package var attempts: Int
    package var backoff: String

    package init(lease: String, delay: String, ttl: String, attempts: Int, backoff: String) {
        self.lease = lease
        self.delay = delay
        self.ttl = ttl
        self.attempts = attempts
        self.backoff = backoff
    }
}

/// The parts of a leased job.
extension JSONWriter {
    /// The nesting up to which a payload counts as JSON.
    private static let payloadDepth: Int = 24

    /// Writes `bytes`, `text`, `json` and `base64`, as far as the payload has these forms.
    package mutating func members(ofPayload payload: [UInt8]) {
        member("bytes", payload.count)
        member("text", ifUTF8: payload[...])
        var reader = JSONReader(payload, maximumDepth: Self.payloadDepth)
        if let value = try? reader.compactValue(), (try? reader.finish()) != nil {
            key("json")
            raw(value[...])
        }
        member("base64", inBase64: payload[...])
    }

    package mutating func member(attributes: [String: String]) {
        key("attributes")
        openObject()
        for (name, value) in attributes.sorted(by: <) {
            key(name)
            string(value)
        }
        closeObject()
    }
}
