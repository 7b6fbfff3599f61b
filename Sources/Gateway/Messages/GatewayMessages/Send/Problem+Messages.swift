// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import MessageBuffers

/// Messages and broadcasts that could not be sent.
extension Problem {
    static func send(_ error: SendError) -> Problem {
        switch error {
        case .unknownMembers(let names): .unknownMembers(names)
        case .membersNotAlive(let names): .membersNotAlive(names)
        case .payloadTooLarge(let limit): .payloadTooLarge(limit: limit)
        case .overloaded: .overloaded
        // The API server does not wait in a task that could be cancelled.
        case .stopped, .cancelled: .nodeStopped
        }
    }

    static func broadcast(_ error: BroadcastError) -> Problem {
        switch error {
        case .payloadTooLarge(let limit): .payloadTooLarge(limit: limit)
        case .queueFull: .overloaded
        // The API server does not wait until the broadcast has been gossiped.
        case .timedOut, .stopped, .cancelled: .nodeStopped
        }
    }

    static func tooLargeToConfirm(limit: Int) -> Problem {
        let detail: String =
            "The message is larger than \(limit) bytes, the most that a member can confirm; split "
            + "it, or use wait: sent."
        return Problem(.contentTooLarge, .payloadTooLarge, detail).with(\.limit, limit)
    }

    /// The queue of messages is full.
    static let overloaded = Problem(
        .tooManyRequests,
        .overloaded,
        "Too many messages already wait to be sent.",
        retry: .afterOneSecond
    )

    /// No copy of the message could be sent.
    static func deliveryFailed(id: String, copies: [SentCopy]) -> Problem {
        let results = copies.map(\.body)
        let hasArrivedNowhere = copies.allSatisfy(\.hasNotArrived)
        let outcome: String =
            hasArrivedNowhere ? "could not be sent to" : "is not known to have reached"
        let detail =
            results.count == 1
            ? "The message \(outcome) \(results[0].to): \(results[0].error ?? "it failed")."
            : "The message \(outcome) any of \(results.count) members."
        return Problem(
            .badGateway,
            .deliveryFailed,
            detail,
            retry: hasArrivedNowhere ? .possible : .useless
        ).with(\.id, id).with(\.results, results)
    }

    /// No copy of a batch could be sent.
    static func batchFailed(_ body: BatchResultBody, hasArrivedNowhere: Bool) -> Problem {
        let results = body.results
        let first = results.first.map { "; to \($0.to): \($0.error ?? "it failed")" } ?? ""
        let outcome: String = hasArrivedNowhere ? "could be sent" : "is known to have arrived"
        return Problem(
            .badGateway,
            .deliveryFailed,
            "No message of the batch \(outcome)\(first).",
            retry: hasArrivedNowhere ? .possible : .useless
        ).with(\.id, body.id).with(\.results, results).with(\.messages, body.messages)
    }

    static let tooManyCopies: Problem = batchTooLarge(
        "makes more than \(MessageBatch.copyLimit) copies, one for each recipient of each line"
    )

    static let tooManyLookups: Problem = batchTooLarge(
        "has too many lines with owner, near or meta for a cluster of this size"
    )

    static func tooLargeForJournal(limit: Int) -> Problem {
        batchTooLarge("has copies of more than \(limit) bytes together").with(\.limit, limit)
    }

    private static func batchTooLarge(_ reason: String) -> Problem {
        Problem(.contentTooLarge, .batchTooLarge, "The batch \(reason); send smaller batches.")
    }

    /// This node sent no message with that id, or has forgotten it.
    static func noSuchMessage(_ id: String) -> Problem {
        let detail =
            "No message with the id \"\(id)\" is known. The node remembers the durable messages "
            + "that wait, and the newest 10,000 results."
        return Problem(.notFound, .unknownMessage, detail)
    }

    /// A batch has no report, because the node may have forgotten some of its messages.
    static func isBatch(_ id: String, withMessage example: String) -> Problem {
        let detail =
            "\(id) is the id of a batch; ask for one of its messages, with a dot and the number of "
            + "its line, such as \(example)."
        return Problem(.notFound, .unknownMessage, detail)
    }
}

extension Roster {
    /// Why the node has sent nothing; the roster also knows members that its table lacks.
    func problem(of error: SendError) -> Problem {
        guard case .unknownMembers(let names) = error else { return .send(error) }
        return problem(withMissing: names)
    }

    /// Why nothing was stored for these names, which the journal does not know either.
    func problem(withUnknown names: [String]) -> Problem {
        soFar.doubt ?? .unknownMembers(names)
    }
}

/// Requests with an `Idempotency-Key`.
extension Problem {
    static let keyInFlight = Problem(
        .conflict,
        .idempotencyKeyInFlight,
        "The first request with this Idempotency-Key is still in progress; try again.",
        retry: .afterOneSecond
    )

    static let keyInterrupted = Problem(
        .conflict,
        .idempotencyKeyInterrupted,
        "The node stopped during the first request with this Idempotency-Key, or has lost its "
            + "response. Check whether it was carried out, then use a new key."
    )

    static let keyReused = Problem(
        .unprocessableContent,
        .idempotencyKeyReused,
        "This Idempotency-Key belongs to a request with another method, path, parameter, type or "
            + "body; use a new key."
    )
}
