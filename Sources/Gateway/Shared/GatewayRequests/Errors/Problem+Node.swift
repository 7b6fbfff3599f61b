// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import HTTP1
import HTTPServer
package import Journal
package import Memberlist
import Reactor
import TextForms

/// The node and the members it knows.
extension Problem {
    /// A packet or a stream has room for `limit` bytes.
    package static func payloadTooLarge(limit: Int) -> Problem {
        let detail = "The message is larger than \(limit) bytes, the limit for this way of sending."
        return Problem(.contentTooLarge, .payloadTooLarge, detail).with(\.limit, limit)
    }

    package static func unknownMembers(_ names: [String]) -> Problem {
        let detail = "No member is called \(list(names)); nothing was sent."
        return Problem(.notFound, .unknownMember, detail).with(\.members, names)
    }

    package static func membersNotAlive(_ names: [String]) -> Problem {
        let detail =
            "\(list(names)) \(names.count == 1 ? "is" : "are") dead or left; nothing was sent."
        return Problem(.conflict, .memberNotAlive, detail, retry: .possible)
            .with(\.members, names)
    }

    /// The first five names, and how many more there are.
    package static func list(_ names: [String]) -> String {
        let shown = names.prefix(5).map { "\"\($0)\"" }.joined(separator: ", ")
        return names.count > 5 ? "\(shown) and \(names.count - 5) more" : shown
    }

    package static let nodeStopped = Problem(
        .serviceUnavailable,
        .nodeStopped,
        "The node has stopped."
    )

    /// The node has stopped while the request was in progress.
    static let nodeStopping = Problem(
        .serviceUnavailable,
        .nodeStopped,
        "The node has stopped before it could respond; the request may have been carried out."
    )

    /// The node's thread did not answer in time, and may have begun.
    package static let nodeUnresponsive = Problem(
        .serviceUnavailable,
        .nodeUnresponsive,
        "The node did not respond in time; the request may have been carried out."
    )

    /// The node's thread did not come to the request in time, and will not carry it out.
    package static let nodeNotReached = Problem(
        .serviceUnavailable,
        .nodeUnresponsive,
        "The node did not respond in time; nothing was done.",
        retry: .afterOneSecond
    )

    /// The problem of a request that the node's thread did not answer in time.
    ///
    /// A request that the thread has not begun is given up.
    package static func late(_ claim: RequestClaim) -> Problem {
        claim.take() ? .nodeNotReached : .nodeUnresponsive
    }

    /// A node that leaves takes no further changes.
    package static let leaving = Problem(.conflict, .leaving, "The node is leaving the cluster.")

    /// `nearest` is the name that was probably meant; see `noSuchMember(_:in:)`.
    package static func noSuchMember(_ name: String, nearest: String? = nil) -> Problem {
        let hint = nearest.map { "; the nearest name is \"\($0)\"" } ?? ""
        return Problem(.notFound, .unknownMember, "No member is called \"\(name)\"\(hint).")
            .with(\.members, [name])
    }

    /// Only a member that died or left can be forgotten.
    package static func memberAlive(_ name: String) -> Problem {
        let detail = "\"\(name)\" is alive; only dead members and members that left can be removed."
        return Problem(.conflict, .memberAlive, detail).with(\.members, [name])
    }

    /// The node has not found its cluster, so an answer about all members would be a guess.
    package static let membersNotKnown = Problem(
        .serviceUnavailable,
        .membersNotKnown,
        "The node has not found the members of its cluster yet; nothing was done.",
        retry: .afterOneSecond
    )

    /// The same for a first node, which serves alone although the cluster may be at `addresses`.
    package static func membersNotKnown(at addresses: [String]) -> Problem {
        Problem(
            .serviceUnavailable,
            .membersNotKnown,
            "The node is alone, and no member has responded at "
                + "\(addresses.joined(separator: ", ")) "
                + "of its join list; nothing was done.",
            retry: .afterOneSecond
        )
    }

    /// The request needs a member of the cluster, and the API server's source is an observer.
    package static let onlyObserving = Problem(
        .conflict,
        .onlyObserving,
        "This node only observes its cluster (--observe); the request needs one that has joined."
    )

    /// No member is alive or suspect, not even this node.
    package static let noLiveMember = Problem(
        .serviceUnavailable,
        .noLiveMember,
        "No member is alive, so the key has no owner.",
        retry: .possible
    )

    package static let noOwnerWithTags = Problem(
        .serviceUnavailable,
        .noLiveMember,
        "No live member has these tags, so the key has no owner.",
        retry: .possible
    )

    package static func noInstanceWithTags(_ service: String) -> Problem {
        let detail = "No healthy instance of \"\(service)\" has these tags; nothing was done."
        return Problem(.serviceUnavailable, .noLiveMember, detail, retry: .possible)
    }

    /// No address of a join could be reached.
    package static func joinFailed(_ results: [JoinResultBody]) -> Problem {
        let detail =
            results.count == 1
            ? "\(results[0].address) could not be joined: \(results[0].error ?? "it failed")."
            : "None of the \(results.count) addresses could be joined."
        return Problem(.badGateway, .joinFailed, detail, retry: .possible)
            .with(\.addresses, results)
    }

}

/// The keyring.
extension Problem {
    package static func unknownKey(_ id: String) -> Problem {
        Problem(.notFound, .unknownKey, "This node has no key with the id \(id).")
    }

    /// The primary key cannot be removed: the node encrypts with it.
    package static func primaryKey(_ id: String) -> Problem {
        let detail =
            "\(id) is the primary key, which encrypts; make another key the primary one "
            + "first, on all members."
        return Problem(.conflict, .primaryKey, detail)
    }

    package static func keyringFull(limit: Int) -> Problem {
        Problem(
            .conflict,
            .keyringFull,
            "This node already has \(limit) keys, which is the limit; remove one first."
        )
    }

    /// The keyring's file could not be written.
    package static func keyringNotSaved(_ reason: String) -> Problem {
        let detail = "Nothing was changed: \(reason)".asSentence
        return Problem(.internalServerError, .keyringNotSaved, detail, retry: .possible)
    }

    /// Another change reached the node's keyring at the same time.
    package static let keysChanged = Problem(
        .conflict,
        .keysChanged,
        "Another request changed the keys at the same time; list them, then try again.",
        retry: .possible
    )
}

/// The journal, and the consumers and the outbox in it.
extension Problem {
    package static func journal(_ error: JournalError) -> Problem {
        let detail = "Nothing was done: \(error)".asSentence
        switch error {
        case .tooLarge(_, let limit):
            return Problem(.contentTooLarge, .payloadTooLarge, detail).with(\.limit, limit)
        case .queueFull:
            return Problem(.tooManyRequests, .overloaded, detail, retry: .afterOneSecond)
        default:
            let retry: Retry = error.canGoOn ? .possible : .useless
            return Problem(.serviceUnavailable, .journalUnavailable, detail, retry: retry)
        }
    }

    /// The journal may or may not have carried out the operation.
    static let journalUnresponsive = Problem(
        .serviceUnavailable,
        .journalUnresponsive,
        "The disk did not respond in time; the request may have been carried out."
    )

    package static let noJournal = Problem(
        .conflict,
        .noJournal,
        "This request needs a data directory; start the node with --data-dir."
    )

    package static let backupUnderWay = Problem(
        .tooManyRequests,
        .overloaded,
        "Another backup is in progress; try again when it has finished.",
        retry: .afterOneSecond
    )

    package static func outboxFull(for member: String, holding held: Amount, _ reason: OutboxReason)
        -> Problem
    {
        let detail =
            "The outbox has no room for more messages to \"\(member)\": \(held.messages) "
            + "(\(held.bytes) bytes) wait, because \(reason.sentence). Nothing was stored."
        return Problem(.insufficientStorage, .outboxFull, detail, retry: .possible)
            .with(\.members, [member])
    }

    /// The empty list tells a client that no member's deliveries are worth waiting for.
    package static func outboxFull(file: String) -> Problem {
        let detail = "Nothing was stored: \(JournalError.diskFull(file: file))".asSentence
        return Problem(.insufficientStorage, .outboxFull, detail, retry: .possible)
            .with(\.members, [])
    }

    package static func otherTopics(_ topics: [String], of consumer: String) -> Problem {
        let own = topics.isEmpty ? "all messages" : "the topics \(list(topics))"
        let detail =
            "The consumer \"\(consumer)\" was created for \(own); use another name, or delete it."
        return Problem(.conflict, .consumerTopicsDiffer, detail).with(\.field, "topic")
    }

    package static func noSuchConsumer(_ name: String) -> Problem {
        Problem(.notFound, .unknownConsumer, "No consumer is called \"\(name)\".")
    }

    package static func noSuchDeadLetter(_ number: UInt64) -> Problem {
        let detail = "There is no dead letter with the number \(number)."
        return Problem(.notFound, .unknownMessage, detail)
    }

    package static func tooManyConsumers(_ limit: Int) -> Problem {
        let detail =
            "There are already \(limit) consumers, which is the limit; delete one that "
            + "you no longer use."
        return Problem(.conflict, .tooManyConsumers, detail).with(\.limit, limit)
    }

    /// The queue of consumers' requests is full.
    package static let tooManyWaiting = Problem(
        .tooManyRequests,
        .overloaded,
        "Too many requests of consumers already wait for messages.",
        retry: .afterOneSecond
    )
}

extension Problem {
    /// Runs work with the journal, and throws its failure as a problem.
    package static func fromJournal<Value>(
        _ work: () async throws(JournalError) -> Value
    ) async throws(Problem) -> Value {
        do { return try await work() } catch { throw .journal(error) }
    }
}

extension JournalStore {
    /// Returns `nil` if the operation fails or takes longer than `timeout`: the disk may hang.
    package func perform<Answer>(_ operation: JournalOperation<Answer>, within timeout: Duration)
        async -> Answer?
    {
        let result: Result<Answer, JournalError>? = await Waiter.value(within: timeout) {
            perform(operation, $0)
        }
        return try? result?.get()
    }

    /// Performs an operation for a route.
    package func answer<Answer>(to operation: JournalOperation<Answer>) async throws(Problem)
        -> Answer
    {
        do { return try await perform(operation) } catch { throw .journal(error) }
    }
}
