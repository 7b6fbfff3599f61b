// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import Reactor
import Wire

/// A batch on one thread: its payloads, a queue for each recipient, and one timer for all.
final class OutgoingBatch: DeadlineHandler {
    let payloads: Payloads
    let confirm: Confirmation
    let deadline: Instant
    /// See `MessageBatch`.
    let isSingle: Bool
    let isOrdered: Bool
    /// Whether the time is over or the node shuts down, so that no further copy is begun.
    private(set) var isEnding: Bool = false
    /// See `BatchResult.detours`.
    var detours: [String: String] = [:]
    private let queues: [BatchQueue]
    private let loop: EventLoop
    private let listener: (any BatchListener)?
    /// `nil` once the listener has its answer.
    private var place: (sender: MessageSender, slot: Int)?
    /// Queues whose copies the listener still waits for.
    private var openQueues: Int
    private var timer: TimerID?
    private var framed: (message: Int, request: [UInt8])?

    init(
        _ batch: MessageBatch,
        _ queues: [BatchQueue],
        on loop: EventLoop,
        for listener: (any BatchListener)?
    ) {
        payloads = batch.payloads
        (confirm, isSingle, isOrdered) = (batch.confirm, batch.isSingle, batch.isOrdered)
        deadline = loop.now + batch.timeout
        self.queues = queues
        self.loop = loop
        self.listener = listener
        openQueues = queues.count
    }

    func start(at slot: Int, of sender: MessageSender) {
        place = (sender, slot)
        guard openQueues > 0 else { return complete() }
        timer = loop.schedule(at: deadline, for: self)
        let now: Instant = MonotonicClock.now
        for queue in queues { queue.start(in: self, at: now) }
    }

    /// The bytes of a stream that carries a message; its next recipient gets the same.
    func streamRequest(of message: Int, by encoder: StreamEncoder) -> [UInt8] {
        if let framed, framed.message == message { return framed.request }
        let request: [UInt8] = encoder.message(payloads[message])
        framed = (message, request)
        return request
    }

    /// Notes that the listener waits for no further copy of one queue.
    func queueIsDone() {
        openQueues -= 1
        if openQueues == 0 { complete() }
    }

    func deadlineHasCome() {
        timer = nil
        end(with: .timedOut)
    }

    /// Fails the copies that are not written, and answers.
    func end(with failure: DeliveryFailure) {
        isEnding = true
        for queue in queues { queue.end(with: failure) }
    }

    private func complete() {
        guard let (sender, slot) = place.take() else { return }
        if let timer { loop.cancel(timer) }
        var result = BatchResult(detours: detours)
        var deliveries: [Delivery] = []
        for (place, queue) in queues.enumerated() {
            guard isSingle else {
                queue.leaveBatch(addingTo: &result)
                continue
            }
            deliveries.append(queue.leaveBatch(reportingTo: listener, at: place))
        }
        listener?.end(with: result, deliveries)
        sender.forget(batchAt: slot)
    }
}
