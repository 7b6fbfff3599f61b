// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// Checks batches, and keeps those in progress within limits.
final class BatchSender {
    /// Batches in progress; a further one is refused.
    private static let batchLimit: Int = 4_096
    /// Copies of all batches in progress; a batch beyond is refused.
    private static let copyLimit: Int = 4 * BatchOrder.copyLimit
    /// Bytes of their payloads; a batch beyond is refused, unless it is the only one.
    private static let byteLimit: Int = 64 << 20

    private unowned let node: NodeLoop
    private var batches: [UInt64: OutgoingBatch] = [:]
    private var lastNumber: UInt64 = 0
    private var copies: Int = 0
    private var bytes: Int = 0

    init(_ node: NodeLoop) { self.node = node }

    /// Sends a batch, and calls `completion` once, perhaps before this returns.
    func send(
        _ order: BatchOrder,
        _ completion: @escaping (Result<BatchResult, BatchError>) -> Void
    ) {
        guard order.claim?.take() ?? true else { return completion(.failure(.cancelled)) }
        let queues: [BatchQueue]
        do throws(BatchError) {
            queues = try self.queues(for: order.messages)
        } catch {
            return completion(.failure(error))
        }
        let count = queues.reduce(0) { $0 + $1.count }
        let size = order.messages.reduce(0) { $0 + $1.payload.count }
        guard batches.count < Self.batchLimit, copies + count <= Self.copyLimit,
            batches.isEmpty || bytes + size <= Self.byteLimit
        else {
            node.counters.drop("relay-overloaded")
            return completion(.failure(.overloaded))
        }
        lastNumber += 1
        let batch = OutgoingBatch(order, queues, on: node.loop) { [self, lastNumber] result in
            batches[lastNumber] = nil
            copies -= count
            bytes -= size
            completion(.success(result))
        }
        batches[lastNumber] = batch
        copies += count
        bytes += size
        batch.start()
    }

    /// Fails the copies that are not sent, because the node shuts down.
    func shutDown() {
        for batch in Array(batches.values) { batch.end(with: .stopped) }
    }

    /// Checks every message, and sorts the copies by recipient.
    private func queues(for messages: [BatchMessage]) throws(BatchError) -> [BatchQueue] {
        var queues: [BatchQueue] = []
        var byName: [MemberName: BatchQueue] = [:]
        func queue(for member: Membership.Member) -> BatchQueue {
            if let queue = byName[member.name] { return queue }
            let queue = BatchQueue(for: member, on: node)
            byName[member.name] = queue
            queues.append(queue)
            return queue
        }
        let sender = node.sender
        // Looked up once: it sorts the whole table.
        lazy var others = node.otherMembers().map(queue)
        var (index, copies): (Int, Int) = (0, 0)
        // Consecutive messages for the same recipients share one lookup.
        while index < messages.count {
            let (first, recipients): (Int, Recipients) = (index, messages[index].recipients)
            var targets: [BatchQueue] = []
            repeat {
                do throws(SendError) {
                    try sender.checkSize(
                        of: messages[index].payload,
                        reliable: messages[index].isReliable,
                        hasTopic: messages[index].topic != nil
                    )
                    if index == first {
                        targets =
                            switch recipients {
                            case .everyoneElse: others
                            case .named(let names): try sender.members(named: names, queue)
                            }
                    }
                } catch {
                    throw .invalidMessage(index: index, error)
                }
                copies += targets.count
                guard copies <= BatchOrder.copyLimit else {
                    throw .tooManyCopies(limit: BatchOrder.copyLimit)
                }
                index += 1
            } while index < messages.count && recipients.isSpelled(like: messages[index].recipients)
            for target in targets { target.append(first..<index) }
        }
        return queues
    }
}

extension Recipients {
    /// Compares names by their bytes; `==` takes members whose names look alike for one.
    fileprivate func isSpelled(like other: Recipients) -> Bool {
        switch (self, other) {
        case (.everyoneElse, .everyoneElse): true
        case (.named(let ours), .named(let theirs)):
            ours.sharesStorage(with: theirs)
                || ours.elementsEqual(theirs) { MemberName($0) == MemberName($1) }
        default: false
        }
    }
}

extension [String] {
    fileprivate func sharesStorage(with other: [String]) -> Bool {
        withUnsafeBufferPointer { ours in
            other.withUnsafeBufferPointer {
                ours.baseAddress == $0.baseAddress && ours.count == $0.count
            }
        }
    }
}

/// A batch on its way: its messages, a queue for each recipient, and one timer for all.
final class OutgoingBatch: DeadlineHandler {
    let messages: [BatchMessage]
    let confirm: Confirmation
    let deadline: Instant
    /// Whether the time is over or the node shuts down, so that no further copy is begun.
    private(set) var isEnding: Bool = false
    /// See `BatchResult.detours`.
    var detours: [String: String] = [:]
    private let queues: [BatchQueue]
    private let loop: EventLoop
    private let startedAt: Instant
    /// Queues whose copies the sender still waits for.
    private var openQueues: Int
    private var completion: ((BatchResult) -> Void)?
    private var timer: TimerID?

    init(
        _ order: BatchOrder,
        _ queues: [BatchQueue],
        on loop: EventLoop,
        _ completion: @escaping (BatchResult) -> Void
    ) {
        (messages, confirm) = (order.messages, order.confirm)
        (startedAt, deadline) = (loop.now, loop.now + order.timeout)
        self.queues = queues
        self.loop = loop
        self.completion = completion
        openQueues = queues.count
    }

    var elapsed: Duration { loop.now - startedAt }

    func start() {
        guard openQueues > 0 else { return complete() }
        timer = loop.schedule(at: deadline, for: self)
        for queue in queues { queue.start(in: self) }
    }

    /// Notes that the sender waits for no further copy of one queue.
    func queueIsDone() {
        openQueues -= 1
        if openQueues == 0 { complete() }
    }

    func deadlineHasCome() {
        timer = nil
        end(with: .timedOut)
    }

    /// Fails the copies that are not written; the sender gets its answer when no stream is open.
    func end(with failure: DeliveryFailure) {
        isEnding = true
        for queue in queues { queue.end(with: failure) }
    }

    private func complete() {
        guard let completion = completion.take() else { return }
        if let timer { loop.cancel(timer) }
        var result = BatchResult(detours: detours)
        for queue in queues { queue.leaveBatch(addingTo: &result) }
        result.incomplete.sort { $0.index < $1.index }
        completion(result)
    }
}
