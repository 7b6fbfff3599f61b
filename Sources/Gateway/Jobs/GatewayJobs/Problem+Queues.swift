// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JobQueue

/// Job queues.
extension Problem {
    init(_ failure: QueueFailure, in queue: String) {
        self =
            switch failure {
            case .membersNotKnown: .membersNotKnown
            case .noHolder: .noHolder
            case .refused(let refusal, let limit, let member):
                .refusal(refusal, limit: limit, of: queue, at: member)
            case .unavailable(let members, let isSafe): .holderUnavailable(members, isSafe: isSafe)
            case .stopping(let isSafe): .stopping(isSafe: isSafe)
            case .copyMissing(let member, let hasKey): .copyMissing(at: member, hasKey: hasKey)
            }
    }

    static let noHolder = Problem(
        .serviceUnavailable,
        .noHolder,
        "No live member holds queues, so nothing was done; start a node with "
            + "--data-dir, or resume a drained one.",
        retry: .afterOneSecond
    )

    /// - `isSafe`: whether a repetition cannot add jobs twice.
    static func holderUnavailable(_ members: [String], isSafe: Bool = true) -> Problem {
        let subject = members.isEmpty ? "No holder" : "No holder of the queue (\(list(members)))"
        let detail =
            "\(subject) has responded; the request may have been carried out. pingctl doctor "
            + "looks for the cause."
        let retry: Retry = isSafe ? .afterOneSecond : .useless
        return Problem(.serviceUnavailable, .holderUnavailable, detail, retry: retry)
            .with(\.members, members.isEmpty ? nil : members)
    }

    /// `holderUnavailable`, if the cause is known: the member lacks even its disk's reserve.
    static func holderOutOfRoom(_ member: String, isSafe: Bool = true) -> Problem {
        let detail: String =
            "The disk of \"\(member)\" is so full that it cannot change or delete jobs; free 4 MiB "
            + "there. The request may have been carried out in part."
        let retry: Retry = isSafe ? .afterOneSecond : .useless
        return Problem(.serviceUnavailable, .holderUnavailable, detail, retry: retry)
            .with(\.members, [member])
    }

    static func stopping(isSafe: Bool = true) -> Problem {
        let detail =
            isSafe
            ? "The node is stopping; ask again later, or ask another node."
            : "The node is stopping; the request may have been carried out."
        let retry: Retry = isSafe ? .afterOneSecond : .useless
        return Problem(.serviceUnavailable, .nodeStopped, detail, retry: retry)
    }

    static let noDiskForJobs = Problem(
        .conflict,
        .noJournal,
        "This node stores no jobs; for that, start it with --data-dir and without --no-lanes."
    )

    static func holderOutdated(_ members: [String]) -> Problem {
        let detail: String =
            "Nothing was done, because the earlier pingd at \(list(members)) cannot do this; "
            + "upgrade every node with --data-dir, or forget those that are gone."
        return Problem(.conflict, .holderOutdated, detail).with(\.members, members)
    }

    /// - `notKnown`: the members that could not be asked.
    static func noJob(in queue: String, notKnown: [String]) -> Problem {
        guard notKnown.isEmpty else {
            let detail: String =
                "The job is not known: it may be at \(list(notKnown)), which could not be asked."
            return Problem(.serviceUnavailable, .jobNotKnown, detail, retry: .possible)
                .with(\.members, notKnown)
        }
        let detail: String =
            "The queue \(queue) has no such job; a finished one is forgotten after a minute."
        return Problem(.notFound, .jobNotFound, detail)
    }

    static let leaseExpired = Problem(
        .conflict,
        .leaseExpired,
        "The lease is over, so nothing was changed. The job is finished, is a dead letter, or runs "
            + "again; ask for a longer lease, or extend it sooner."
    )

    /// The jobs are stored, but not as often as their sender has demanded.
    static func copyMissing(at member: String, hasKey: Bool) -> Problem {
        let detail =
            "The jobs are only on the disk of \"\(member)\", and will run, because the second "
            + "holder has not confirmed them. Repeat the request only with an Idempotency-Key."
        return Problem(
            .serviceUnavailable,
            .copyMissing,
            detail,
            retry: hasKey ? .possible : .useless
        )
        .with(\.members, [member])
    }

    static func refusal(
        _ refusal: QueueReply.Refusal,
        limit: Int,
        of queue: String,
        at member: String
    ) -> Problem {
        func full(_ subject: String, _ step: String) -> Problem {
            let detail = "\(subject), so nothing was stored; \(step)."
            return Problem(.insufficientStorage, .queueFull, detail, retry: .possible)
                .with(\.members, [member])
        }
        let step = "run workers, discard dead letters, or raise --queue-bytes of \"\(member)\""
        return switch refusal {
        case .keyReused:
            Problem(
                .unprocessableContent,
                .idempotencyKeyReused,
                "This Idempotency-Key belongs to jobs with other payloads; use a new key."
            ).with(\.messages, limit)
        case .tooFewHolders:
            Problem(
                .serviceUnavailable,
                .tooFewHolders,
                "Only \"\(member)\" can store jobs now, so nothing was stored; start another "
                    + "node with --data-dir, or leave out minCopies.",
                retry: .afterOneSecond
            ).with(\.members, [member])
        case .queueFull:
            full("The queue \(queue) would exceed \(limit) bytes", step).with(\.limit, limit)
        case .holderFull:
            full("The holder's queues would exceed \(limit) bytes together", step)
                .with(\.limit, limit)
        case .tooManyQueues:
            full("\"\(member)\" holds \(limit) queues with jobs", "use fewer names, or add holders")
        case .diskFull:
            full("The disk of \"\(member)\" is full", "free some space, or drain its queues")
        }
    }
}

extension Request {
    /// The queue that the path names.
    func queueName() throws(Problem) -> String {
        guard let name = parameters["name"], QueueName.isValid(name) else {
            throw .invalidRequest(
                field: "name",
                reason: "The name of a queue must be \(QueueName.rule), and begin with a letter "
                    + "or a digit."
            )
        }
        return name
    }
}

extension QueueOption<Duration> {
    func read(_ text: String) throws(Problem) -> Duration {
        try .read(text, field: name, in: range, example: example)
    }
}

extension QueueOption<Int> {
    func read(_ text: String) throws(Problem) -> Int {
        guard let number = Int(digits: text), range.contains(number) else {
            let rule: String = "a whole number from \(range.lowerBound) to \(range.upperBound)"
            throw .invalidRequest(field: name, reason: "\(name) must be \(rule).")
        }
        return number
    }
}

extension Query {
    /// The parameter `limit`, a number of jobs.
    func jobLimit(standard: Int) throws(Problem) -> Int {
        guard let text = try single("limit") else { return standard }
        guard let limit = Int(digits: text), (1...QueueRequest.jobLimit).contains(limit) else {
            let reason = "limit must be a number from 1 to \(QueueRequest.jobLimit)."
            throw .invalidRequest(field: "limit", reason: reason)
        }
        return limit
    }
}

extension JSONBodyReader {
    mutating func ids(_ field: String, of queue: String) throws(Problem) -> [Job.ID] {
        try items(field, of: queue) { text in
            Job.ID(jobText: text.utf8).flatMap { $0.isOf(queue: queue) ? $0 : nil }
        }
    }

    /// Reads tokens or ids of one queue; `read` returns `nil` for any other text.
    mutating func items<Item>(_ field: String, of queue: String, _ read: (String) -> Item?)
        throws(Problem) -> [Item]
    {
        let texts = try strings(field, of: "a string or an array of strings", ifEmpty: nil)
        guard texts.count <= QueueRequest.jobLimit else {
            let reason = "\(field) has more than \(QueueRequest.jobLimit); send several requests."
            throw .invalidRequest(field: field, reason: reason)
        }
        return try texts.map { text throws(Problem) in
            if let item = read(text) { return item }
            throw .invalidRequest(
                field: field,
                reason: "\"\(text.prefix(80))\" is not one of the \(field) of the queue \(queue), "
                    + "so nothing was done; send it as the node has given it."
            )
        }
    }
}
