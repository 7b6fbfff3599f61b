// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import GatewayCluster
import Journal
import Memberlist
import Reactor
import Synchronization

/// The calls of `pingd.deliver-next` that are in progress to one recipient, oldest first.
///
/// The recipient's task in `OutboxDelivery` owns the window, and must `close` it.
struct OutboxWindow {
    typealias Call = @Sendable (_ body: [UInt8]) async -> CallResult

    /// The most batches in a window.
    static let depthLimit: Int = 16
    /// A batch ends with the message whose payload reaches this size.
    ///
    /// A body of more than 320 KiB waits a round trip for credit.
    static let payloadBytes: Int = 256 << 10
    /// A window ends with the batch that reaches this size.
    private static let byteLimit: Int = 8 << 20
    /// A window has what the link carries in this time, so that a slow link causes no timeouts.
    private static let targetTime: Duration = .seconds(1)

    private struct Batch {
        let messages: [OutboxMessage]
        let bytes: Int
        /// The bytes of the window when the call began, with this batch.
        let load: Int
        /// What the batch has taken from the budget.
        let charge: Amount
        let begun: Instant
        let call: Task<(CallResult, Instant), Never>
    }

    private let budget: WindowBudget
    private let call: Call
    private var batches: Deque<Batch> = []
    /// The size in bytes from which the window takes no further batch.
    private var capacity: Int
    /// The end of the latest batch.
    private(set) var end: BatchEnd
    /// The highest number that the recipient may have stored, by the results so far.
    private(set) var tried: UInt64

    /// Begins after `messages`, which the recipient has confirmed within `time`.
    init(
        after messages: [OutboxMessage],
        confirmedIn time: Duration,
        _ budget: WindowBudget,
        call: @escaping Call
    ) {
        (self.budget, self.call) = (budget, call)
        tried = messages[messages.count - 1].number
        end = BatchEnd(identity: messages[0].identity, number: tried)
        capacity = Self.capacity(carrying: Self.size(of: messages).bytes, in: time)
    }

    /// When the oldest call began.
    var oldestBegun: Instant? { batches.first?.begun }

    private var bytes: Int { batches.reduce(0) { $0 + $1.bytes } }

    /// Whether a window of at most `depth` batches takes another; an empty one always does.
    func hasRoom(depth: Int) -> Bool {
        batches.isEmpty || (batches.count < depth && bytes < capacity && budget.hasRoom)
    }

    /// Begins a call; false if there are no messages of the window's identity, or no budget.
    mutating func send(_ messages: [OutboxMessage]) -> Bool {
        guard let last = messages.last, last.identity == end.identity else { return false }
        let size = Self.size(of: messages)
        // One batch needs no budget, so that recipients that hang cannot stop the others.
        let charge = batches.isEmpty ? .zero : size
        guard batches.isEmpty || budget.take(charge) else { return false }
        let header = NextBatchHeader(previous: end, token: UInt64.random(in: 1 ... .max))
        end = BatchEnd(identity: last.identity, number: last.number, token: header.token)
        let body = header.bytes + OutboxBatch(of: messages).bytes
        batches.append(
            Batch(
                messages: messages,
                bytes: size.bytes,
                load: bytes + size.bytes,
                charge: charge,
                begun: MonotonicClock.now,
                call: Task { [call] in (await call(body), MonotonicClock.now) }
            )
        )
        return true
    }

    /// Waits for the oldest call; `nil` if the window is empty.
    ///
    /// A failure closes the window.
    mutating func next() async -> (messages: [OutboxMessage], error: CallError?)? {
        guard let batch = batches.popFirst() else { return nil }
        let (result, ended) = await batch.call.value
        budget.release(batch.charge)
        let last = batch.messages[batch.messages.count - 1].number
        guard case .failure(let error) = result else {
            tried = last
            capacity = Self.capacity(carrying: batch.load, in: ended - batch.begun)
            return (batch.messages, nil)
        }
        // No batch is stored after a refused one. Counting those as tried would hide that a copy of
        // the journal has used their numbers.
        switch error {
        case .unknownMethod, .failed(NextBatchHeader.refusal): break
        case .failed(let text) where InboxFull(text) != nil: tried = last
        default: tried = end.number
        }
        cancelCalls()
        return (batch.messages, error)
    }

    /// Cancels the calls in progress, whose batches may be stored all the same.
    mutating func close() {
        if !batches.isEmpty { tried = end.number }
        cancelCalls()
    }

    private mutating func cancelCalls() {
        while let batch = batches.popLast() {
            batch.call.cancel()
            budget.release(batch.charge)
        }
    }

    /// The number of the messages, and their bytes in a batch.
    static func size(of messages: [OutboxMessage]) -> Amount {
        let bytes = messages.reduce(0) { $0 + 12 + ($1.topic?.utf8.count ?? 0) + $1.payload.count }
        return Amount(messages: messages.count, bytes: bytes)
    }

    private static func capacity(carrying bytes: Int, in time: Duration) -> Int {
        min(Int(Double(bytes) * (targetTime / max(time, .milliseconds(1)))), byteLimit)
    }
}

/// Bounds the messages in all windows of a node; the last batch that it grants may pass the limit.
final class WindowBudget: Sendable {
    private let limit: Amount
    private let used: Mutex<Amount> = Mutex(.zero)

    init(limit: Amount = Amount(messages: 131_072, bytes: 32 << 20)) { self.limit = limit }

    var hasRoom: Bool { used.withLock { !$0.exceeds(limit) } }

    /// Returns false, and takes nothing, if the budget is used up.
    func take(_ amount: Amount) -> Bool {
        used.withLock { used in
            guard !used.exceeds(limit) else { return false }
            used += amount
            return true
        }
    }

    func release(_ amount: Amount) { used.withLock { $0 -= amount } }
}
