// SPDX-License-Identifier: Apache-2.0

/// The names of job queues, which need no escaping in a path, a label or a shell.
package enum QueueName {
    package static let rule: String = "1 to 64 letters, digits, dots, hyphens or underscores"

    /// A name begins with a letter or a digit, so that it is neither `..` nor an option.
    package static func isValid(_ name: String) -> Bool {
        (1...64).contains(name.utf8.count) && name.utf8.first.map(isLetterOrDigit) == true
            && name.utf8.allSatisfy { isLetterOrDigit($0) || "._-".utf8.contains($0) }
    }

    /// Whether a job's attribute may have this name.
    package static func isValidAttribute(_ name: String) -> Bool {
        (1...256).contains(name.utf8.count)
            && name.utf8.allSatisfy { isLetterOrDigit($0) || "._-".utf8.contains($0) }
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
            || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
    }
}

/// The answer to `GET /queues/{name}`.
package struct QueueBody: APIBody {
    package var name: String
    /// Jobs that a worker could have now.
    package var waiting: Int = 0
    /// Jobs that a worker has.
    package var running: Int = 0
    /// Jobs whose delay, or whose pause after a failure, is not over.
    package var delayed: Int = 0
    package var dead: Int = 0
    /// Jobs of the first three states that have failed three times or more.
    package var failing: Int = 0
    /// How long the first of the waiting jobs has waited; `nil` if none waits.
    package var oldestSeconds: Int?
    package var workers: Int = 0
    /// The members that hold the queue now; the first one serves it.
    package var holders: [String] = []
    /// Jobs and dead letters that only one reachable member has.
    package var onOneDisk: Int = 0
    /// What counts towards `limitBytes`.
    package var bytes: Int = 0
    /// The limit of the first holder; `nil` if that member has not told it.
    package var limitBytes: Int?
    /// Copies of jobs that have failed their check and are not repaired yet; `nil` without any.
    package var damaged: Int?
    /// The latest error of a job that is failing or dead.
    package var lastError: String?
    package var settings: QueueSettingsBody?
    /// Members that may have more jobs and could not be asked; `nil` within a `QueuesBody`.
    package var notKnown: [String]?

    package init(name: String) { self.name = name }

    package var exists: Bool { bytes > 0 || workers > 0 || settings != nil }
    package var isPaused: Bool { settings?.paused == true }
    /// How long the operator lets a due job wait, in seconds.
    package var maxWaitSeconds: Int? {
        settings?.maxWait.flatMap { Duration(unlimited: $0) }.map { Int($0.components.seconds) }
    }
}

/// The answer to `GET /queues`: the queues that have jobs, workers or settings, sorted by name.
package struct QueuesBody: APIBody {
    package var queues: [QueueBody]
    /// Members that may have more jobs and could not be asked.
    package var notKnown: [String]

    package init(queues: [QueueBody], notKnown: [String]) {
        self.queues = queues
        self.notKnown = notKnown
    }
}

/// The answer to `POST /jobs/drain` and `POST /jobs/resume`.
package struct HoldingBody: APIBody {
    /// Whether the node holds queues.
    package var holding: Bool
    /// The jobs and dead letters on this node's disk.
    package var jobs: Int
    /// Those of them that no other reachable member has.
    package var onlyHere: Int
    /// After a resume: whether the node held queues before.
    package var wasHolding: Bool?

    package init(holding: Bool, jobs: Int, onlyHere: Int) {
        self.holding = holding
        self.jobs = jobs
        self.onlyHere = onlyHere
    }
}
