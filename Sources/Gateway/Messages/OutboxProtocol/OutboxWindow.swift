// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism

/// The calls of `pingd.deliver-next` that are in progress to one recipient, oldest first.
///
/// A `RecipientDelivery` owns the window, and must `close` it.
struct OutboxWindow: Sendable {
    /// The most batches in a window.
    static let depthLimit = 16
    /// A window ends with the batch that reaches this size.
    private static let byteLimit = 8 << 20
    /// A window has what the link carries in this time, so that a slow link causes no timeouts.
    private static let targetTime: Duration = .seconds(1)

    private struct Batch {
        let call: OutboxCall
        let bytes: Int
        /// The bytes of the window when the call began, with this batch.
        let load: Int
        /// Whether the batch counts against the budget.
        let isCharged: Bool
        let begun: Instant
        /// `nil` while the call is in progress.
        var outcome: (result: OutboxCallResult, at: Instant)?
    }

    private var batches: Deque<Batch> = []
    /// The size in bytes from which the window takes no further batch.
    private var capacity: Int
    private var hasFailed = false
    /// The end of the latest batch.
    private(set) var end: BatchEnd
    /// The highest number that the recipient may have stored, by the results so far.
    private(set) var tried: UInt64

    /// Begins after `messages`, which the recipient has confirmed within `time`.
    init(after messages: [OutboxMessage], confirmedIn time: Duration) {
        tried = messages[messages.count - 1].number
        end = BatchEnd(identity: messages[0].identity, number: tried)
        capacity = Self.capacity(carrying: messages.batchBytes, in: time)
    }

    /// When the oldest call began; `nil` if the window is empty.
    var oldestBegun: Instant? { batches.first?.begun }

    private var bytes: Int { batches.reduce(0) { $0 + $1.bytes } }

    /// Whether a window of at most `depth` batches takes another; an empty one always does.
    func hasRoom(depth: Int, _ budget: WindowBudget) -> Bool {
        batches.isEmpty || (batches.count < depth && bytes < capacity && budget.hasRoom)
    }

    /// Begins a call; false if there are no messages of the window's identity, or no budget.
    mutating func send(_ messages: [OutboxMessage], _ context: inout DeliveryContext) -> Bool {
        guard let last = messages.last, last.identity == end.identity else { return false }
        let size = messages.batchBytes
        // One batch needs no budget, so that recipients that hang cannot stop the others.
        let isCharged = !batches.isEmpty
        guard !isCharged || context.budget.take(messages: messages.count, bytes: size) else {
            return false
        }
        let token = max(1, context.chance.next())
        let call = OutboxCall(
            id: context.nextCall(),
            method: .deliverNext(previous: end, token: token),
            messages: messages
        )
        end = BatchEnd(identity: last.identity, number: last.number, token: token)
        batches.append(
            Batch(
                call: call,
                bytes: size,
                load: bytes + size,
                isCharged: isCharged,
                begun: context.now
            )
        )
        context.outputs.append(.call(call))
        return true
    }

    /// Keeps the result of a call until the calls before it have ended.
    mutating func note(_ result: OutboxCallResult, of call: UInt64, at now: Instant) {
        guard let index = batches.firstIndex(where: { $0.call.id == call }) else { return }
        batches[index].outcome = (result, now)
    }

    /// Removes the oldest call if it has ended; after a failure, only `close` is left to do.
    mutating func next(_ budget: inout WindowBudget)
        -> (messages: [OutboxMessage], result: OutboxCallResult)?
    {
        guard !hasFailed, let (result, ended) = batches.first?.outcome else { return nil }
        let batch = batches.removeFirst()
        Self.release(batch, to: &budget)
        let messages = batch.call.messages
        let last = messages[messages.count - 1].number
        if case .confirmed = result {
            tried = last
            capacity = Self.capacity(carrying: batch.load, in: ended - batch.begun)
            return (messages, result)
        }
        hasFailed = true
        // No batch is stored after a refused one. Counting those as tried would hide that a copy of
        // the journal has used their numbers.
        switch result {
        case .notServed, .outOfOrder: break
        case .partly: tried = last
        default: tried = end.number
        }
        return (messages, result)
    }

    /// Cancels the calls in progress, whose batches may be stored all the same.
    mutating func close(_ context: inout DeliveryContext) {
        if !batches.isEmpty, !hasFailed { tried = end.number }
        while let batch = batches.popLast() {
            if batch.outcome == nil { context.outputs.append(.cancel(call: batch.call.id)) }
            Self.release(batch, to: &context.budget)
        }
    }

    private static func release(_ batch: Batch, to budget: inout WindowBudget) {
        guard batch.isCharged else { return }
        budget.release(messages: batch.call.messages.count, bytes: batch.bytes)
    }

    private static func capacity(carrying bytes: Int, in time: Duration) -> Int {
        min(Int(Double(bytes) * (targetTime / max(time, .milliseconds(1)))), byteLimit)
    }
}

/// Bounds the messages in all windows of a node; the last batch that it grants may pass the limit.
struct WindowBudget: Sendable {
    private let limit: (messages: Int, bytes: Int)
    private var used = (messages: 0, bytes: 0)

    init(messages: Int, bytes: Int) { limit = (messages, bytes) }

    var hasRoom: Bool { used.messages <= limit.messages && used.bytes <= limit.bytes }
    var isUnused: Bool { used == (0, 0) }

    /// Returns false, and takes nothing, if the budget is used up.
    mutating func take(messages: Int, bytes: Int) -> Bool {
        guard hasRoom else { return false }
        used.messages += messages
        used.bytes += bytes
        return true
    }

    mutating func release(messages: Int, bytes: Int) {
        used.messages -= messages
        used.bytes -= bytes
    }
}
