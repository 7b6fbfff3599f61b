// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc

/// `pingctl send --lines`: sends each line of the input as a message, by POST /send/batch.
///
/// One batch is under way at a time. That keeps the order, and slows the input down to what the
/// recipients take.
struct LineSender {
    /// Lines of a batch.
    private static let lineLimit: Int = 2_000
    /// A batch ends with the line that brings it to this size.
    private static let batchBytes: Int = 256 << 10

    private let node: GatewayClient
    private let order: SendOrderText
    private let hasKey: Bool
    private let session: CommandContext
    private var poster: BatchPoster
    private var progress: ProgressBar
    private var totals: LineTotals = LineTotals()
    /// Lines that were read, and for which the node has not answered.
    private var lines: [InputLines.Line] = []
    /// Lines of the next batch: halved after one that was too large, doubled after any other.
    private var batchLines: Int = lineLimit
    /// The last line of the batches that the node has answered.
    private var lastAnswered: Int?
    /// The name of the batch that the node may have, although it has not said so.
    private var doubtful: String?

    init(_ node: GatewayClient, _ order: SendOrderText, key: String?, _ session: CommandContext) {
        (self.node, self.order, self.hasKey, self.session) = (node, order, key != nil, session)
        poster = BatchPoster(node, order, key: key)
        progress = ProgressBar("send", environment: session.environment)
    }

    /// Ends the process by SIGINT or SIGTERM if one comes, after it has said how far it came.
    mutating func send(_ input: InputLines) throws(PingctlError) -> ExitStatus {
        node.pool.signals = Signals.watch([SIGINT, SIGTERM])
        input.signals = node.pool.signals
        do throws(PingctlError) {
            while try fill(from: input) {
                try sendBatch(from: input)
                guard !input.isTerminal else { continue }
                progress.show(count: totals.messages, "messages", stays: input.pauses)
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
        totals.show(in: session)
        return totals.exitStatus(waits: !order.isDurable || order.wait != nil)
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
        var batch: LineBatch = LineBatch(lines: lines.prefix(batchLines))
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
        try add(result(in: answer, of: batch), isReplay: answer.isReplay, of: batch)
        lines.removeFirst(batch.count)
        batchLines = min(2 * batchLines, Self.lineLimit)
    }

    private mutating func post(_ batch: LineBatch) -> BatchPoster.Answer? {
        var progress: ProgressBar = progress
        let answer: BatchPoster.Answer? = poster.post(batch) { [session] sentence in
            progress.clear()
            session.console.complain(sentence)
        }
        (self.progress, doubtful) = (progress, poster.isInDoubt ? batch.name : nil)
        return answer
    }

    /// Returns what has become of a batch; throws if the run cannot go on.
    private mutating func result(
        in answer: BatchPoster.Answer,
        of batch: LineBatch
    ) throws(PingctlError) -> BatchResultBody {
        do throws(PingctlError) {
            return try answer.result.get()
        } catch {
            guard case .problem(let problem) = error else { throw error }
            if problem.code == "idempotency-key-reused" { throw .otherLines(from: batch.first) }
            guard answer.isReplay else { throw .problem(batch.renumbered(problem)) }
            // Nothing can change this result, so it must not keep the later lines back.
            guard let results = problem.results, !results.isEmpty else {
                complain(SendCommand.isReplay)
                throw .problem(batch.renumbered(problem))
            }
            var body: BatchResultBody = BatchResultBody(id: problem.id, messages: batch.count)
            (body.failed, body.results) = (results.count, results)
            return body
        }
    }

    private mutating func add(
        _ stored: BatchResultBody,
        isReplay: Bool,
        of batch: LineBatch
    ) throws(PingctlError) {
        var body: BatchResultBody = stored
        (lastAnswered, doubtful) = (batch.last, nil)
        if isReplay { totals.replayed = (totals.replayed ?? 0) + batch.count }
        if isReplay, order.wait != nil {
            let receipts: BatchReceipts = try BatchReceipts(
                of: stored,
                lines: batch.count,
                at: node,
                within: order.timeout
            )
            body = receipts.body
            if receipts.forgotten > 0 {
                totals.forgotten = (totals.forgotten ?? 0) + receipts.forgotten
            }
        }
        if let sentence = totals.add(body, of: batch) { complain(sentence) }
        guard stored.copies == 0 else { return }
        totals.unaddressed = (totals.unaddressed ?? 0) + batch.count
        complain("\(batch.name): \(SendCommand.isAlone)")
    }

    /// Says how far the run has come, and how to go on.
    private mutating func reportStop(in input: InputLines, canGoOn: Bool) {
        progress.clear()
        if lastAnswered != nil { totals.show(in: session) }
        let place: String = lastAnswered.map { "after line \($0)" } ?? "at the beginning"
        let doubt: String = doubtful.map { "; \($0) may have been sent" } ?? ""
        let step: String =
            canGoOn && hasKey && order.isDurable ? "; another run sends only the rest" : ""
        complain("stopped \(place) of \(input.name)\(doubt)\(step)")
    }

    private mutating func complain(_ sentence: String) {
        progress.clear()
        session.console.complain(sentence)
    }
}
