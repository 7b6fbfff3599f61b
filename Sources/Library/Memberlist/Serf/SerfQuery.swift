// SPDX-License-Identifier: Apache-2.0

import Reactor
import Serf
import Wire

/// A user event of a Serf cluster.
public struct SerfEvent: Sendable, Equatable {
    /// The name of the event.
    public let name: String
    /// The bytes that the sender sent; Serf does not tell who that was.
    public let payload: [UInt8]
    /// The Lamport time: an event that its sender made after it saw another has a higher one.
    public let time: UInt64

    init(_ event: UserEvent) {
        name = event.name.text
        payload = event.payload
        time = event.time
    }
}

/// A query that a member of a Serf cluster has asked this node.
public struct SerfQuery: Sendable {
    /// The longest time for which a query runs.
    package static let longestTimeout = Duration.seconds(3_600)

    /// The name of the query.
    public let name: String
    /// The bytes that the asking member sent.
    public let payload: [UInt8]
    /// The name that the asking member gives itself.
    public let sender: String
    /// How long the asking member waits for answers.
    public let timeout: Duration
    private let key: QueryKey
    private let node: LoopRemote

    init(_ query: GossipQuery, at node: LoopRemote) {
        name = query.name.text
        payload = query.payload
        sender = query.askerName.text
        timeout = min(.nanoseconds(max(0, query.timeout)), Self.longestTimeout)
        key = query.key
        self.node = node
    }

    /// Answers the query, once, in one packet that may be lost.
    ///
    /// The answer may have 1,024 bytes, together with this node's name and the encoding.
    public func respond(_ payload: [UInt8]) async throws(SerfError) {
        let result: Result<Void, SerfError> = await Promise.wait(
            ifNodeEnds: .failure(.stopped),
            ifCancelled: .failure(.cancelled)
        ) { answer in
            node.postToNode { node in
                let result = node.serf.perform { serf, now throws(SerfRefusal) in
                    ((), try serf.answer(key, payload, at: now))
                }
                answer.fulfil(result?.mapError(SerfError.init) ?? .failure(.stopped))
            }
        }
        try result.get()
    }
}

/// The result of a query.
public struct SerfAnswers: Sendable, Equatable {
    /// The answers, by the names of their members.
    public let answers: [String: [UInt8]]
    /// The members that were asked, and whose answer has not come in time.
    public let silent: [String]
}

/// Why a user event, a query or an answer was not sent.
public enum SerfError: Error, Sendable, Equatable {
    /// The node was started without ``NodeSettings/speaksSerf``.
    case notAMember
    /// The encoded message is larger than Serf allows.
    case tooLarge(bytes: Int, limit: Int)
    /// Names of queries that begin with `_serf_` are Serf's own.
    case reservedName
    /// Too many events wait for gossip, or too many queries are under way. Try again later.
    case busy
    /// The query was answered already, or its time is over.
    case queryEnded
    /// The task was cancelled. What it had sent by then may still arrive.
    case cancelled
    /// The node has shut down.
    case stopped

    init(_ refusal: SerfRefusal) {
        self =
            switch refusal {
            case .tooLong(let bytes, let limit): .tooLarge(bytes: bytes, limit: limit)
            case .tooManyQueries, .gossipBusy: .busy
            case .notWaiting: .queryEnded
            }
    }
}

extension SerfError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .notAMember: "the node does not speak Serf; set speaksSerf"
        case .tooLarge(let bytes, let limit):
            "the encoded message has \(bytes) bytes; the limit is \(limit)"
        case .reservedName: "names that begin with _serf_ are reserved; choose another one"
        case .busy: "too many events or queries are in progress; nothing was sent"
        case .queryEnded: "the query was answered already, or its time is over"
        case .cancelled: "the task that waited for the answers was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}
