// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc

/// Posts the batches of a `LineSender` as messages or as jobs, and adds up their results.
protocol LineDestination {
    associatedtype Body: Decodable & Equatable & Sendable

    /// What the lines become, in the plural.
    var unit: String { get }
    /// Whether the node may have the last batch, although it has not said so.
    var isInDoubt: Bool { get }
    /// The lines that the node has taken.
    var count: Int { get }
    var exitStatus: ExitStatus { get }
    /// How to send only the rest of the input; `nil` if another run would send all again.
    var resumption: String? { get }

    /// Returns `nil` after SIGINT or SIGTERM.
    mutating func post(_ batch: LineBatch, complain: (String) -> Void) -> PostAnswer<Body>?
    /// Counts the result of a batch; throws if the run cannot go on.
    mutating func add(
        _ answer: PostAnswer<Body>,
        of batch: LineBatch,
        complain: (String) -> Void
    ) throws(PingctlError)
    func showTotals(in session: CommandContext)
    /// Says what has become of the lines up to `last`, and of the batch named `unansweredBatch`.
    func outcome(through last: Int?, unansweredBatch: String?) -> String?
}

/// `pingctl send --lines`: sends each line of the input as a message or a job.
///
/// One batch is under way at a time. That keeps the order, and slows the input down to what the
/// recipients take.
///
/// A batch is sent when it is full or the input pauses. It waits while a live recipient's share of
/// the outbox is full, but a full disk stops the command immediately.
struct LineSender<Destination: LineDestination> {
    /// Lines of a batch.
    private static var lineLimit: Int { 2_000 }
    /// A batch ends with the line that brings it to this size.
    private static var batchBytes: Int { 256 << 10 }

    private let pool: TransferPool
    private let session: CommandContext
    private var destination: Destination
    private var progress: ProgressBar
    /// Lines that were read, and for which the node has not answered.
    private var lines: [InputLines.Line] = []
    /// Lines of the next batch: halved after one that was too large, doubled after any other.
    private var batchLines: Int = lineLimit
    /// The last line of the batches that the node has answered.
    private var lastAnswered: Int?
    /// The name of the batch that the node may have, although it has not said so.
    private var unansweredBatch: String?

    init(to destination: Destination, _ pool: TransferPool, _ session: CommandContext) {
        self.destination = destination
        self.pool = pool
        self.session = session
        progress = ProgressBar("send", environment: session.environment)
    }

    /// Ends the process by SIGINT or SIGTERM if one comes, after it has said how far it came.
    mutating func send(_ input: InputLines) throws(PingctlError) -> ExitStatus {
        pool.signals = Signals.watch([SIGINT, SIGTERM])
        input.signals = pool.signals
        do throws(PingctlError) {
            while try fill(from: input) {
                try sendBatch(from: input)
                guard !input.isTerminal else { continue }
                progress.show(count: destination.count, destination.unit, stays: input.pauses)
            }
        } catch {
            let canGoOn: Bool = if case .otherLines = error { false } else { true }
            reportStop(in: input, canGoOn: canGoOn)
            throw error
        }
        if Signals.haveInterrupted {
            reportStop(in: input, canGoOn: true)
            Signals.endAsInterrupted()
        }
        progress.clear()
        destination.showTotals(in: session)
        return destination.exitStatus
    }

    /// Reads lines until a batch is full or the input pauses; false at the end of the run.
    private mutating func fill(from input: InputLines) throws(PingctlError) -> Bool {
        var bytes: Int = lines.reduce(0) { $0 + $1.bytes.count }
        while lines.count < batchLines, bytes < Self.batchBytes,
            let line = try input.next(waits: lines.isEmpty)
        {
            lines.append(line)
            bytes += line.bytes.count
        }
        return !lines.isEmpty && !Signals.haveInterrupted
    }

    /// Sends the first lines as a batch, or makes the next attempt smaller.
    private mutating func sendBatch(from input: InputLines) throws(PingctlError) {
        var batch = LineBatch(lines: lines.prefix(batchLines))
        guard var answer = post(batch) else { return }
        if case .failure(.problem(let problem)) = answer.result {
            if batch.count > 1, ["body-too-large", "batch-too-large"].contains(problem.code) {
                batchLines = batch.count / 2
                return
            }
            // An earlier run has cut its input elsewhere; the node compares the content.
            if problem.code == "idempotency-key-reused", let count = problem.messages, count > 0,
                count != batch.count
            {
                while lines.count < count, let line = try input.next(waits: true) {
                    lines.append(line)
                }
                batch = LineBatch(lines: lines.prefix(count))
                guard let second = post(batch) else { return }
                answer = second
            }
        }
        if case .failure(.problem(let problem)) = answer.result,
            problem.code == "idempotency-key-reused"
        {
            throw .otherLines(from: batch.first)
        }
        try destination.add(answer, of: batch) { [session] in Self.complain($0, session, &progress)
        }
        lastAnswered = batch.last
        unansweredBatch = nil
        lines.removeFirst(batch.count)
        batchLines = min(2 * batchLines, Self.lineLimit)
    }

    private mutating func post(_ batch: LineBatch) -> PostAnswer<Destination.Body>? {
        let answer = destination.post(batch) { [session] in Self.complain($0, session, &progress) }
        unansweredBatch = destination.isInDoubt ? batch.name : nil
        return answer
    }

    /// Says how far the run has come, and how to go on.
    private mutating func reportStop(in input: InputLines, canGoOn: Bool) {
        progress.clear()
        if lastAnswered != nil { destination.showTotals(in: session) }
        let place: String = lastAnswered.map { "after line \($0)" } ?? "at the beginning"
        let parts: [String?] = [
            "stopped \(place) of \(input.name)",
            destination.outcome(through: lastAnswered, unansweredBatch: unansweredBatch),
            canGoOn ? destination.resumption : nil,
        ]
        session.console.complain(parts.compactMap { $0 }.joined(separator: "; "))
    }

    private static func complain(
        _ sentence: String,
        _ session: CommandContext,
        _ progress: inout ProgressBar
    ) {
        progress.clear()
        session.console.complain(sentence)
    }
}
