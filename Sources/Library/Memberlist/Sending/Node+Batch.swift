// SPDX-License-Identifier: Apache-2.0

/// Sends many messages in one call; `MessageSender` carries them out.
extension Node {
    /// Sends messages in their order, many times faster than a call for each.
    ///
    /// All messages are checked before any is sent. Each recipient gets its reliable messages in
    /// the order of the batch. A recipient that is slow makes the call wait, and delays no other.
    ///
    /// Cancelling the task ends the wait. The messages may still arrive.
    ///
    /// - Parameters:
    ///   - batch: messages that make at most 100,000 copies, one for each of their recipients.
    ///   - confirm: how far each copy is followed before the call returns, as in
    ///     ``send(_:to:reliable:confirm:timeout:)``.
    ///   - timeout: the time for the whole call. Copies that are not written by then are not sent,
    ///     and fail as ``DeliveryFailure/timedOut``.
    /// - Returns: how many copies have come how far, and those that have not come far enough.
    /// - Throws: a ``BatchError`` if no message was sent.
    public func send(
        batch: [BatchMessage],
        confirm: Confirmation = .sent,
        timeout: Duration = .seconds(10)
    ) async throws(BatchError) -> BatchResult {
        let outgoing = MessageBatch(messages: batch, confirm: confirm, timeout: timeout)
        let result: Result<BatchResult, BatchError> = await Promise.wait(
            ifNodeEnds: .failure(.stopped),
            ifCancelled: .failure(.cancelled)
        ) { answer in threads.send(SendOrder(outgoing) { answer.fulfil($0) }) }
        return try result.get()
    }

    /// Sends a batch, and waits for its result also in a cancelled task.
    package func send(_ outgoing: MessageBatch) async -> Result<BatchResult, BatchError> {
        await withCheckedContinuation { continuation in
            threads.send(SendOrder(outgoing) { continuation.resume(returning: $0) })
        }
    }
}

/// One message of a batch, with its recipients.
public struct BatchMessage: Sendable, Equatable {
    /// The bytes to send, within the limits of ``Node/send(_:to:reliable:confirm:timeout:)``.
    public var payload: [UInt8]
    /// The members that get a copy.
    public var recipients: Recipients
    /// `true` sends over a lane or a stream, `false` in one packet, which may be lost or overtaken.
    public var reliable: Bool
    /// The topic, as in ``Node/send(_:to:topic:confirm:timeout:)``; it overrides ``reliable``.
    public var topic: MessageTopic?

    /// Whether the message goes over a lane or a stream; a packet cannot carry a topic.
    var isReliable: Bool { reliable || topic != nil }

    /// Creates a message for ``Node/send(batch:confirm:timeout:)``.
    public init(_ payload: [UInt8], to recipients: Recipients, reliable: Bool = true) {
        self.payload = payload
        self.recipients = recipients
        self.reliable = reliable
    }

    /// Creates a message with a topic for ``Node/send(batch:confirm:timeout:)``.
    public init(_ payload: [UInt8], to recipients: Recipients, topic: MessageTopic) {
        self.init(payload, to: recipients)
        self.topic = topic
    }
}

/// What has become of the copies of a batch; a message has one copy for each recipient.
public struct BatchResult: Sendable, Equatable {
    /// A copy that has failed, or has not come as far as the sender asked.
    public struct Incomplete: Sendable, Equatable {
        /// The index of its message in the batch.
        public let index: Int
        /// Its recipient, and how far it has come.
        public let delivery: Delivery
    }

    /// Copies with the status `sent` or `delivered`.
    public internal(set) var sent: Int = 0
    /// Copies that their recipient has confirmed.
    public internal(set) var delivered: Int = 0
    /// Copies that are not sent again.
    public internal(set) var failed: Int = 0
    /// Copies that had not come as far as asked when the time was over; they may still arrive.
    public internal(set) var pending: Int = 0
    /// The failed and the pending copies, in the order of their messages.
    public internal(set) var incomplete: [Incomplete] = []
    /// For each recipient that got copies through a third member, the name of that member.
    public internal(set) var detours: [String: String] = [:]
}

/// Why a batch has no result; nothing was sent, unless the task was cancelled.
public enum BatchError: Error, Sendable, Equatable {
    /// The message at this index cannot be sent.
    case invalidMessage(index: Int, SendError)
    /// The messages have more recipients together than the limit.
    case tooManyCopies(limit: Int)
    /// Too many batches wait already.
    case overloaded
    /// The task was cancelled. The messages may still arrive.
    case cancelled
    /// The node has shut down.
    case stopped
}

extension BatchError: RequestError {}

extension BatchError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .invalidMessage(let index, let error): "the message at index \(index): \(error)"
        case .tooManyCopies(let limit): "the batch makes more than \(limit) copies"
        case .overloaded: "too many batches already wait to be sent"
        case .cancelled: "the task that waited for the batch was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}
