// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Synchronization
import Wire

/// Checks batches, and hands each traffic thread the copies for its members.
final class BatchSender {
    /// The copies of a batch for one recipient.
    private struct Share: Sendable {
        let member: Membership.Member
        /// The indices of its messages.
        var messages: [Range<Int>] = []
    }

    private unowned let node: LaneLoop
    private var batches = Slots<OutgoingBatch>()

    init(_ node: LaneLoop) { self.node = node }

    /// Sends a batch, and calls `completion` once, on any traffic thread, perhaps at once.
    func send(
        _ outgoing: MessageBatch,
        _ completion: @escaping @Sendable (Result<BatchResult, BatchError>) -> Void
    ) {
        guard outgoing.claim?.take() ?? true else { return completion(.failure(.cancelled)) }
        let (shares, copies): ([Share], Int)
        do throws(BatchError) {
            (shares, copies) = try self.shares(of: outgoing.messages)
        } catch {
            return completion(.failure(error))
        }
        let bytes: Int = outgoing.messages.reduce(0) { $0 + $1.payload.count }
        let threads: TrafficThreads = node.threads
        guard threads.batchLoad.take(copies: copies, bytes: bytes) else {
            node.counters.drop("relay-overloaded")
            return completion(.failure(.overloaded))
        }
        let results: Gathering<BatchResult> = Gathering { parts in
            threads.batchLoad.release(copies: copies, bytes: bytes)
            completion(.success(BatchResult(joining: parts)))
        }
        let parts = Dictionary(grouping: shares) { threads.index(of: $0.member.name.text) }
        for (index, part) in parts {
            let answer = Promise<BatchResult?>(ifNodeEnds: nil) {
                results.add($0 ?? Self.stopped(part, of: outgoing))
            }
            guard index != node.index else {
                start(outgoing, part, answer)
                continue
            }
            threads.remotes[index].postToLanes { $0.sender.batches.start(outgoing, part, answer) }
        }
    }

    private func start(_ outgoing: MessageBatch, _ shares: [Share], _ answer: Promise<BatchResult?>)
    {
        let queues: [BatchQueue] = shares.map { share in
            let queue = BatchQueue(for: share.member, on: node)
            for range in share.messages { queue.append(range) }
            return queue
        }
        let batch = OutgoingBatch(outgoing, queues, on: node.loop)
        let slot: Int = batches.insert(batch)
        batch.start { [self] result in
            batches.remove(at: slot)
            answer.fulfil(result)
        }
    }

    /// The result of copies whose thread has ended before it came to them.
    private static func stopped(_ shares: [Share], of outgoing: MessageBatch) -> BatchResult {
        let copies: [BatchResult.Incomplete] = shares.flatMap { share in
            share.messages.joined().map { index in
                let bytes: Int = outgoing.messages[index].payload.count
                return .init(index: index, delivery: .stopped(to: share.member, bytes: bytes))
            }
        }
        return BatchResult(failed: copies.count, incomplete: copies)
    }

    /// Fails the copies that are not sent, because the node shuts down.
    func shutDown() { for batch in batches.all { batch.end(with: .stopped) } }

    /// Checks every message, and sorts the copies by recipient.
    private func shares(of messages: [BatchMessage]) throws(BatchError) -> ([Share], copies: Int) {
        var shares: [Share] = []
        var byName: [MemberName: Int] = [:]
        func share(of member: Membership.Member) -> Int {
            if let known = byName[member.name] { return known }
            byName[member.name] = shares.count
            shares.append(Share(member: member))
            return shares.count - 1
        }
        let sender = node.sender
        // Looked up once: it sorts the whole table.
        lazy var others = node.members.others.map(share)
        var index: Int = 0
        var copies: Int = 0
        // Consecutive messages for the same recipients share one lookup.
        while index < messages.count {
            let first: Int = index
            let recipients: Recipients = messages[index].recipients
            var targets: [Int] = []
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
                            case .named(let names): try sender.members(named: names, share)
                            }
                    }
                } catch {
                    throw .invalidMessage(index: index, error)
                }
                copies += targets.count
                guard copies <= MessageBatch.copyLimit else {
                    throw .tooManyCopies(limit: MessageBatch.copyLimit)
                }
                index += 1
            } while index < messages.count && recipients.isSpelled(like: messages[index].recipients)
            for target in targets { shares[target].messages.append(first..<index) }
        }
        return (shares, copies)
    }
}

/// Keeps the batches in progress within limits, on all traffic threads together.
final class BatchLoad: Sendable {
    /// Batches in progress; a further one is refused.
    private static let batchLimit: Int = 4_096
    /// Copies of all batches in progress; a batch beyond is refused.
    private static let copyLimit: Int = 4 * MessageBatch.copyLimit
    /// Bytes of their payloads; a batch beyond is refused, unless it is the only one.
    private static let byteLimit: Int = 64 << 20

    private let load = Mutex<(batches: Int, copies: Int, bytes: Int)>((0, 0, 0))

    func take(copies: Int, bytes: Int) -> Bool {
        load.withLock { load in
            guard load.batches < Self.batchLimit, load.copies + copies <= Self.copyLimit,
                load.batches == 0 || load.bytes + bytes <= Self.byteLimit
            else { return false }
            load = (load.batches + 1, load.copies + copies, load.bytes + bytes)
            return true
        }
    }

    func release(copies: Int, bytes: Int) {
        load.withLock { $0 = ($0.batches - 1, $0.copies - copies, $0.bytes - bytes) }
    }
}

extension BatchResult {
    fileprivate init(joining parts: [BatchResult]) {
        self.init()
        for part in parts {
            sent += part.sent
            delivered += part.delivered
            failed += part.failed
            pending += part.pending
            incomplete += part.incomplete
            detours.merge(part.detours) { $1 }
        }
        incomplete.sort { $0.index < $1.index }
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

/// A batch on one thread: its messages, a queue for each recipient, and one timer for all.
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

    init(_ outgoing: MessageBatch, _ queues: [BatchQueue], on loop: EventLoop) {
        messages = outgoing.messages
        confirm = outgoing.confirm
        startedAt = loop.now
        deadline = loop.now + outgoing.timeout
        self.queues = queues
        self.loop = loop
        openQueues = queues.count
    }

    var elapsed: Duration { loop.now - startedAt }

    func start(_ completion: @escaping (BatchResult) -> Void) {
        self.completion = completion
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
        completion(result)
    }
}
