// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Wire

/// A message on its way to its recipients, and how far each recipient's copy has come.
///
/// Only this type knows the state of a copy. Lanes and streams hold a `MessageCopy`, which refers
/// to it, and report progress with `MessageCopy.update(_:_:)`.
///
/// `MessageSender.send(_:_:)` makes one for each order.
final class OutgoingMessage: DeadlineHandler {
    /// A recipient, and the state of its copy.
    struct Recipient {
        let name: MemberName
        let endpoint: Endpoint
        /// Whether the recipient understands checksums on packets (protocol §5.3).
        let takesChecksum: Bool
        /// Whether the recipient is this node, and reports when it has stored the message.
        let confirmsLocally: Bool
        fileprivate(set) var path: MessagePath
        fileprivate(set) var status = DeliveryStatus.queued
        fileprivate(set) var failure: DeliveryFailure?
        /// Time from the order to the last change of `status`.
        fileprivate(set) var elapsed = Duration.zero
        /// See `Delivery.lacksLane`.
        fileprivate(set) var lacksLane: Bool = false
        /// See `Delivery.detour`.
        fileprivate(set) var detour: String?

        var isConfirmable: Bool { path == .lane || confirmsLocally }

        /// The same recipient of a copy that no lane carries.
        var byStream: Recipient {
            var recipient: Recipient = self
            recipient.path = .stream
            return recipient
        }
    }

    let payload: [UInt8]
    let topic: String?
    let deadline: Instant
    /// See `MessageRequest.isOrdered`.
    let isOrdered: Bool
    fileprivate(set) var recipients: [Recipient]
    /// How many copies must still progress before the sender gets its answer.
    private var incomplete: Int
    private let confirm: Confirmation
    private let progress: (@Sendable (Int, Delivery) -> Void)?
    private let startedAt = MonotonicClock.now
    private var completion: (([Delivery]) -> Void)?
    private var streamRequest: [UInt8]?
    private var timer: TimerID?
    private unowned let node: LaneLoop

    init(
        _ outgoing: MessageRequest,
        to recipients: [Recipient],
        on node: LaneLoop,
        _ completion: @escaping ([Delivery]) -> Void
    ) {
        self.recipients = recipients
        payload = outgoing.payload
        topic = outgoing.topic
        deadline = node.loop.now + outgoing.timeout
        isOrdered = outgoing.isOrdered
        confirm = outgoing.confirm
        progress = outgoing.progress
        incomplete = recipients.count
        self.completion = completion
        self.node = node
    }

    /// The bytes of a stream that carries the message: framed once, and equal for all recipients.
    func streamRequest(by encoder: StreamEncoder) -> [UInt8] {
        if let streamRequest { return streamRequest }
        let request = encoder.message(payload)
        streamRequest = request
        return request
    }

    // MARK: The state of a copy

    /// Notes how far a copy has come, counts it, and informs the sender.
    ///
    /// A status never goes back: an update that brings no progress is ignored.
    fileprivate func update(_ index: Int, _ status: DeliveryStatus, _ failure: DeliveryFailure?) {
        let former = recipients[index]
        guard status.isLater(than: former.status) else { return }
        recipients[index].status = status
        recipients[index].failure = failure
        recipients[index].elapsed = MonotonicClock.now - startedAt
        let delivery = delivery(index)
        node.sender.count(delivery, after: former.status)
        guard completion != nil else {
            progress?(index, delivery)
            return
        }
        guard !isComplete(former), isComplete(recipients[index]) else { return }
        incomplete -= 1
        if incomplete == 0 { complete() }
    }

    /// Whether the copy has come as far as the sender wants to wait for.
    private func isComplete(_ recipient: Recipient) -> Bool {
        recipient.status.satisfies(confirm, isConfirmable: recipient.isConfirmable)
    }

    private func delivery(_ index: Int) -> Delivery {
        let recipient = recipients[index]
        return Delivery(
            recipient: recipient.name.text,
            path: recipient.path,
            bytes: payload.count,
            elapsed: recipient.status == .queued
                ? MonotonicClock.now - startedAt : recipient.elapsed,
            status: recipient.status,
            isConfirmable: recipient.isConfirmable,
            failure: recipient.failure,
            detour: recipient.detour,
            lacksLane: recipient.lacksLane
        )
    }

    // MARK: The answer

    /// Makes sure that the sender gets its answer by `deadline`.
    ///
    /// Call this once every copy has been handed to a lane, a stream or a packet.
    func startTimer() {
        if incomplete == 0 { return complete() }
        timer = node.loop.schedule(at: deadline, for: self)
    }

    func deadlineHasCome() {
        timer = nil
        node.sender.expire(self)
    }

    /// Gives the sender its answer, unless it has one.
    func complete() {
        guard let completion else { return }
        self.completion = nil
        if let timer { node.loop.cancel(timer) }
        timer = nil
        completion(recipients.indices.map { delivery($0) })
    }

    /// Fails the copies that are not sent yet, because the node shuts down.
    func abandon() {
        for index in recipients.indices where recipients[index].status == .queued {
            update(index, .failed, .stopped)
        }
        complete()
    }
}

/// Refers to one recipient's copy of a message.
struct MessageCopy {
    let message: OutgoingMessage
    let index: Int

    var recipient: OutgoingMessage.Recipient { message.recipients[index] }

    /// Notes how far the copy has come, unless it has come as far already.
    func update(_ status: DeliveryStatus, _ failure: DeliveryFailure? = nil) {
        message.update(index, status, failure)
    }

    /// Notes that the recipient has confirmed the copy on a lane.
    func confirm(detour: String?) {
        message.recipients[index].detour = detour
        update(.delivered)
    }

    /// Notes that the copy goes over a stream, even if a lane was to carry it.
    func useStream() { message.recipients[index].path = .stream }

    /// Fails the copy because no lane carries its topic.
    func failWithoutLane() {
        guard recipient.status == .queued else { return }
        message.recipients[index].lacksLane = true
        update(.failed, .unusableAddress)
    }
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
