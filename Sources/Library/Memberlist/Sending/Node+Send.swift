// SPDX-License-Identifier: Apache-2.0

import JSONText
import Reactor
import Synchronization

/// Sends the program's messages; each is a batch of one for `MessageSender`.
extension Node {
    /// Sends one message to one, several, or all other members.
    ///
    /// Cancelling the task ends the wait. Copies that are under way then may still arrive.
    ///
    /// - Parameters:
    ///   - payload: at most 20 MiB if `reliable`, otherwise at most what one packet holds: 1,394
    ///     bytes less the label and the encryption.
    ///   - recipients: the members that get a copy.
    ///   - reliable: `true` sends over a lane or a stream (memberlist's SendReliable), `false` in
    ///     one packet, which may be lost (SendBestEffort).
    ///   - confirm: how far each copy is followed before the call returns. A copy that its
    ///     recipient cannot confirm is followed until it is sent, and its
    ///     ``Delivery/isConfirmable`` is false: so are copies to stock peers, and packets.
    ///   - timeout: the time for the whole call. Copies that are not written by then are not sent.
    ///     A copy that was written to a lane and is not confirmed yet is returned as it is, neither
    ///     delivered nor failed; it may still arrive.
    /// - Returns: the result for each recipient, in the order of the names given, or sorted by name
    ///   for all others. A copy that fails does not affect the others.
    /// - Throws: a ``SendError`` if the message was not sent at all.
    public func send(
        _ payload: [UInt8],
        to recipients: Recipients,
        reliable: Bool = true,
        confirm: Confirmation = .sent,
        timeout: Duration = .seconds(10)
    ) async throws(SendError) -> [Delivery] {
        var outgoing = MessageRequest(
            to: recipients,
            payload: payload,
            reliable: reliable,
            timeout: timeout
        )
        outgoing.confirm = confirm
        return try await deliveries(of: outgoing)
    }

    /// Sends one message with a topic, like ``send(_:to:reliable:confirm:timeout:)``.
    ///
    /// The payload may have 1 MiB. A recipient finds the topic in ``ReceivedMessage/topic``. A
    /// member without lanes, or with a version that knows no topics, gets only the payload.
    ///
    /// Only a lane carries a topic. If a member has lanes and this node has no lane to it, as
    /// without ``NodeSettings/lanes``, its copy fails as ``DeliveryFailure/noLane``.
    public func send(
        _ payload: [UInt8],
        to recipients: Recipients,
        topic: MessageTopic,
        confirm: Confirmation = .sent,
        timeout: Duration = .seconds(10)
    ) async throws(SendError) -> [Delivery] {
        var outgoing = MessageRequest(to: recipients, payload: payload, timeout: timeout)
        outgoing.topic = topic.name
        outgoing.confirm = confirm
        return try await deliveries(of: outgoing)
    }

    private func deliveries(of outgoing: MessageRequest) async throws(SendError) -> [Delivery] {
        let result: Result<[Delivery], SendError> = await Promise.wait(
            ifNodeEnds: .failure(.stopped),
            ifCancelled: .failure(.cancelled)
        ) { answer in threads.send(outgoing) { answer.fulfil($0) } }
        return try result.get()
    }

    /// Sends one message.
    ///
    /// Calls `completion` once, on a traffic thread; it must not block.
    package func send(
        _ outgoing: MessageRequest,
        completion: @escaping @Sendable (Result<[Delivery], SendError>) -> Void
    ) {
        threads.send(outgoing, completion: completion)
    }
}

/// A message to send, with its recipients and options.
package struct MessageRequest: Sendable {
    package var recipients: Recipients
    package var payload: [UInt8]
    /// A name that keeps the rule of `TopicName`; only with `reliable`.
    package var topic: String?
    /// Whether to send over a lane or a stream, or in one packet.
    package var reliable: Bool
    /// The time for the whole order.
    package var timeout: Duration
    /// How far each copy is followed before the order completes.
    package var confirm = Confirmation.sent
    /// Whether a stream waits until the peer has read it, so that the next cannot overtake it.
    package var isOrdered: Bool = false
    /// Keeps the node from sending a message whose client has already got a timeout.
    package var claim: RequestClaim?
    /// Receives each change of a copy's status after the order has completed, with the copy's index
    /// in the deliveries.
    ///
    /// Runs on a traffic thread, and must not block.
    package var progress: (@Sendable (_ index: Int, Delivery) -> Void)?

    package init(
        to recipients: Recipients,
        payload: [UInt8],
        reliable: Bool = true,
        timeout: Duration = .seconds(10)
    ) {
        self.recipients = recipients
        self.payload = payload
        self.reliable = reliable
        self.timeout = timeout
    }
}

/// A flag that decides between starting a request and timing it out: only the first taker wins.
///
/// A client that has taken it knows that nothing was done, however late the node comes to the
/// request.
package final class RequestClaim: Sendable {
    private let isTaken = Atomic(false)

    package init() {}

    /// Returns `true` to the first caller only.
    package func take() -> Bool { !isTaken.exchange(true, ordering: .relaxed) }
}

/// The members that a message is for.
public enum Recipients: Sendable, Equatable {
    /// Every other member that is alive or suspect.
    case everyoneElse
    /// The members with these names, in this order. A name that is given twice gets one copy.
    case named([String])
}

/// How far a message is followed before a send returns.
public enum Confirmation: String, Sendable {
    /// Until the peer's system has received every byte. A stock peer confirms no more than that.
    case sent
    /// Until the member has confirmed that it holds the message.
    ///
    /// Only members with lanes do so (``NodeSettings/lanes``); a copy to any other member is
    /// followed until it is sent. A pingd then has the message in its inbox, and on disk if it
    /// keeps a journal. A program with this library has it in ``Node/messages``, for the
    /// subscriptions that existed by then. Whether the program has read it remains unknown.
    case delivered
}

/// Why a message was not sent at all.
public enum SendError: Error, Sendable, Equatable {
    /// No member has these names.
    case unknownMembers([String])
    /// These members are dead or have left.
    case membersNotAlive([String])
    /// The payload is larger than one packet, or one stream, can carry.
    case payloadTooLarge(limit: Int)
    /// Too many messages wait already.
    case overloaded
    /// The task was cancelled. Copies that were under way may still arrive.
    case cancelled
    /// The node has shut down.
    case stopped
}

extension SendError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unknownMembers(let names): "no member has the name \(Self.list(names))"
        case .membersNotAlive(let names): "dead or left: \(Self.list(names))"
        case .payloadTooLarge(let limit): "the message is larger than \(limit) bytes"
        case .overloaded: "too many messages already wait to be sent"
        case .cancelled: "the task that waited for the message was cancelled"
        case .stopped: "the node has stopped"
        }
    }

    private static func list(_ names: [String]) -> String {
        PrintableText.escaping(names.joined(separator: ", "))
    }
}

/// The result of sending a message to one recipient.
public struct Delivery: Sendable, Equatable {
    /// The member's name.
    public let recipient: String
    /// How the copy travelled, or would have travelled.
    public let path: MessagePath
    /// The size of the payload.
    public let bytes: Int
    /// The time from the call to this result.
    public let elapsed: Duration
    /// How far the copy has come.
    ///
    /// `sent` means that the peer's system has received every byte; for a packet, that this system
    /// has taken it. `delivered` means that the member has confirmed that it holds the message.
    public let status: DeliveryStatus
    /// Whether the recipient confirms messages, as members with lanes do.
    ///
    /// Otherwise `sent` is the last status.
    public let isConfirmable: Bool
    /// The reason, if the copy failed; otherwise `nil`.
    public internal(set) var failure: DeliveryFailure?
    /// The third member through which the copy was delivered (``NodeSettings/detours``).
    public internal(set) var detour: String?
}

extension Delivery: CustomStringConvertible {
    /// One line.
    ///
    /// Control characters in the member's name are escaped.
    public var description: String {
        let name = PrintableText.escaping(recipient)
        guard let failure else {
            let route: String = detour.map { " through \(PrintableText.escaping($0))" } ?? ""
            return "\(status) to \(name) by \(path)\(route), \(bytes) bytes in \(elapsed)"
        }
        let outcome: String = hasNotArrived ? "not sent to" : "not known to have reached"
        return "\(outcome) \(name) by \(path): \(failure)"
    }

    /// Whether the copy has failed and cannot have arrived, so that sending it again is safe.
    package var hasNotArrived: Bool {
        switch failure {
        case .connectionRefused, .unreachable, .unusableAddress, .noLane, .overloaded: true
        // A lane takes back what it has not written. Of a stream, everything may have arrived.
        case .timedOut: path == .lane
        case .connectionLost, .unconfirmed, .stopped, nil: false
        }
    }
}

/// How far one recipient's copy of a message has come.
///
/// A copy never goes back to an earlier status.
public enum DeliveryStatus: String, Sendable {
    /// The copy waits, or the peer's system has not received all of it.
    case queued
    /// The peer's system has received every byte.
    case sent
    /// The member has confirmed that it holds the message (``Confirmation/delivered``).
    case delivered
    /// The copy is not sent again. ``Delivery/failure`` says whether it may have arrived.
    case failed
}

/// The rules for the status of a copy, which pingd's `DeliveryTracker` follows too.
extension DeliveryStatus {
    /// Whether a copy can go from `former` to this status; `delivered` and `failed` are final.
    package func isLater(than former: DeliveryStatus) -> Bool {
        switch former {
        case .queued: self != .queued
        case .sent: self == .delivered || self == .failed
        case .delivered, .failed: false
        }
    }

    /// Whether a sender that waits for `confirmation` stops waiting at this status.
    package func satisfies(_ confirmation: Confirmation, isConfirmable: Bool) -> Bool {
        switch self {
        case .queued: false
        case .sent: confirmation == .sent || !isConfirmable
        case .delivered, .failed: true
        }
    }
}

/// Why a copy of a message failed.
public enum DeliveryFailure: Error, Sendable, Equatable {
    /// The time was over before the peer's system had received everything.
    case timedOut
    /// No program listens at the member's address.
    case connectionRefused
    /// The system could not connect, for this reason.
    case unreachable(errno: Int32)
    /// The connection broke, and some of the message may have arrived. `errno` is 0 if the system
    /// gave no reason.
    case connectionLost(errno: Int32)
    /// The member has no address or no port.
    case unusableAddress
    /// The message has a topic, and this node has no lane to the member.
    case noLane
    /// Too many messages for the member wait already.
    case overloaded
    /// The lane ended before the member had confirmed the message, which may have arrived.
    case unconfirmed
    /// The node is shutting down.
    case stopped
}

extension DeliveryFailure {
    /// A stable name in kebab-case, for programs.
    package var code: String {
        switch self {
        case .timedOut: "timed-out"
        case .connectionRefused: "connection-refused"
        case .unreachable: "unreachable"
        case .connectionLost: "connection-lost"
        case .unusableAddress: "unusable-address"
        case .noLane: "no-lane"
        case .overloaded: "overloaded"
        case .unconfirmed: "unconfirmed"
        case .stopped: "node-stopped"
        }
    }

    static let codes = [
        Self.timedOut, .connectionRefused, .unreachable(errno: 0), .connectionLost(errno: 0),
        .unusableAddress, .noLane, .overloaded, .unconfirmed, .stopped,
    ].map(\.code)
}

extension DeliveryFailure: CustomStringConvertible {
    public var description: String {
        switch self {
        case .timedOut: "it took too long"
        case .connectionRefused: "connection refused"
        case .unreachable(let number): "cannot connect: \(Errno(code: number))"
        case .connectionLost(0): "the connection broke"
        case .connectionLost(let number): "the connection broke: \(Errno(code: number))"
        case .unusableAddress: "its address cannot be used"
        case .noLane: "its topic needs a lane"
        case .overloaded: "too many messages already wait for it"
        case .unconfirmed: "the connection ended before it was confirmed"
        case .stopped: "the node is shutting down"
        }
    }
}

/// How a message travels.
public enum MessagePath: String, Sendable {
    /// Over a connection of its own (memberlist's SendReliable).
    case stream
    /// Over the lasting connection between two nodes that confirm messages to each other
    /// (docs/internals/lane-protocol.md).
    case lane
    /// In one packet, which may be lost (memberlist's SendBestEffort).
    case packet
    /// Within the node: it sent the message to itself.
    case local
}
