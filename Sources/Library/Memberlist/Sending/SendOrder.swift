// SPDX-License-Identifier: Apache-2.0

import Membership
import Messaging
import Synchronization
import Wire

/// Hears what has become of the copies of a batch on one traffic thread.
protocol BatchListener: AnyObject, Sendable {
    /// `deliveries` has a result for each recipient of a single message, and is otherwise empty.
    func end(with result: BatchResult, _ deliveries: [Delivery])
    /// The copy of a single message at this place of `deliveries` has come further since.
    func note(_ delivery: Delivery, at place: Int)
}

/// A batch on its way to a traffic thread; its sender gets one answer, also if the node ends first.
final class SendOrder: BatchListener {
    enum Answer: Sendable {
        case counts(@Sendable (Result<BatchResult, BatchError>) -> Void)
        /// For a single message.
        case deliveries(@Sendable (Result<[Delivery], SendError>) -> Void)
    }

    let batch: MessageBatch
    private let answer: Answer
    private let progress: (@Sendable (Int, Delivery) -> Void)?
    private let isAnswered = Atomic(false)

    init(
        _ batch: MessageBatch,
        _ completion: @escaping @Sendable (Result<BatchResult, BatchError>) -> Void
    ) {
        (self.batch, answer, progress) = (batch, .counts(completion), nil)
    }

    init(
        _ message: MessageRequest,
        _ completion: @escaping @Sendable (Result<[Delivery], SendError>) -> Void
    ) {
        batch = MessageBatch(message)
        answer = .deliveries(completion)
        progress = message.progress
    }

    deinit { refuse(.stopped) }

    /// Says that nothing was sent.
    func refuse(_ error: BatchError) {
        guard !isAnswered.exchange(true, ordering: .relaxed) else { return }
        switch (answer, error) {
        case (.counts(let completion), _): completion(.failure(error))
        case (.deliveries(let completion), .invalidMessage(_, let own)): completion(.failure(own))
        case (.deliveries(let completion), .cancelled): completion(.failure(.cancelled))
        case (.deliveries(let completion), .stopped): completion(.failure(.stopped))
        case (.deliveries(let completion), .overloaded),
            (.deliveries(let completion), .tooManyCopies):
            completion(.failure(.overloaded))
        }
    }

    func end(with result: BatchResult, _ deliveries: [Delivery]) {
        guard !isAnswered.exchange(true, ordering: .relaxed) else { return }
        switch answer {
        case .counts(let completion): completion(.success(result))
        case .deliveries(let completion): completion(.success(deliveries))
        }
    }

    func note(_ delivery: Delivery, at place: Int) { progress?(place, delivery) }
}

/// Hands each traffic thread the shares of its members, and joins their results.
final class SplitOrder: Sendable {
    private struct State {
        var result = BatchResult()
        var deliveries: [Delivery]
        /// Threads that have not answered.
        var open: Int
    }

    /// The shares of one thread; if that has ended before it comes to them, their copies fail.
    private final class Part: BatchListener {
        let shares: [Share]
        private let whole: SplitOrder
        private let places: [Int]
        private let hasEnded = Atomic(false)

        init(_ places: [Int], of all: [Share], in whole: SplitOrder) {
            (shares, self.places, self.whole) = (places.map { all[$0] }, places, whole)
        }

        deinit {
            guard !hasEnded.load(ordering: .relaxed) else { return }
            let payloads: Payloads = whole.order.batch.payloads
            let copies: [BatchResult.Incomplete] = shares.flatMap { share in
                share.messages.map { index in
                    let bytes: Int = payloads.range(at: index).count
                    return .init(index: index, delivery: .stopped(to: share.member, bytes: bytes))
                }
            }
            whole.add(BatchResult(failed: copies.count, incomplete: copies), [], at: [])
        }

        func end(with result: BatchResult, _ deliveries: [Delivery]) {
            hasEnded.store(true, ordering: .relaxed)
            whole.add(result, deliveries, at: places)
        }

        func note(_ delivery: Delivery, at place: Int) { whole.note(delivery, at: places[place]) }
    }

    private let order: SendOrder
    private let state: Mutex<State>
    private let release: @Sendable () -> Void

    private init(_ order: SendOrder, _ state: State, _ release: @escaping @Sendable () -> Void) {
        (self.order, self.release) = (order, release)
        self.state = Mutex(state)
    }

    /// - `release`: runs before the sender gets its answer.
    static func send(
        _ order: SendOrder,
        as shares: [Share],
        from node: LaneLoop,
        release: @escaping @Sendable () -> Void
    ) {
        let batch: MessageBatch = order.batch
        let parts = Dictionary(grouping: shares.indices) {
            node.threads.index(of: shares[$0].member.name.text)
        }
        let stopped: [Delivery] =
            batch.isSingle
            ? shares.map { .stopped(to: $0.member, bytes: batch.payloads.bytes.count) } : []
        // This function counts as a thread, so that a batch without a recipient ends too.
        let whole = SplitOrder(order, State(deliveries: stopped, open: parts.count + 1), release)
        for (thread, places) in parts {
            let part = Part(places, of: shares, in: whole)
            guard thread != node.index else {
                node.sender.start(batch, part.shares, for: part)
                continue
            }
            node.threads.remotes[thread].postToLanes {
                $0.sender.start(batch, part.shares, for: part)
            }
        }
        whole.add(BatchResult(), [], at: [])
    }

    // The sender is told under the lock, so that no progress overtakes the result.

    private func add(_ part: BatchResult, _ deliveries: [Delivery], at places: [Int]) {
        state.withLock { state in
            state.result.add(part)
            for (place, delivery) in zip(places, deliveries) { state.deliveries[place] = delivery }
            state.open -= 1
            guard state.open == 0 else { return }
            release()
            state.result.incomplete.sort { $0.index < $1.index }
            order.end(with: state.result, state.deliveries)
        }
    }

    private func note(_ delivery: Delivery, at place: Int) {
        state.withLock { state in
            guard state.open > 0 else { return order.note(delivery, at: place) }
            state.deliveries[place] = delivery
        }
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
    fileprivate mutating func add(_ part: BatchResult) {
        sent += part.sent
        delivered += part.delivered
        failed += part.failed
        pending += part.pending
        incomplete += part.incomplete
        detours.merge(part.detours) { $1 }
    }
}

extension Delivery {
    /// The copy for a member whose thread has ended before it came to the message.
    fileprivate static func stopped(to member: Membership.Member, bytes: Int) -> Delivery {
        let hasLanes: Bool = LanePool.announcesLanes(member)
        return Delivery(
            recipient: member.name.text,
            path: hasLanes ? .lane : .stream,
            bytes: bytes,
            elapsed: .zero,
            status: .failed,
            isConfirmable: hasLanes,
            failure: .stopped
        )
    }
}
