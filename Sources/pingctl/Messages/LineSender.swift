// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText

/// `pingctl send --lines`: sends each line of the input as a message, by POST /send/batch.
///
/// One batch is under way at a time. That keeps the order, and slows the input down to what the
/// recipients take.
struct LineSender {
    /// The output: the fields of a `BatchResultBody`, added up over all batches.
    private struct Total: APIBody {
        var messages: Int = 0
        var sent: Int = 0
        var delivered: Int = 0
        var failed: Int = 0
        var pending: Int = 0
        var results: [RecipientResultBody] = []
        /// Messages that an earlier run has sent under the same idempotency key.
        var replayed: Int?
        /// The newest durable batches.
        var batches: [Batch]?
    }

    private struct Batch: APIBody {
        var id: String
        var firstLine: Int
        var lastLine: Int
        var messages: Int
    }

    /// Bytes that an idempotency key leaves for the number of a line.
    static let keySuffixBytes: Int = 20
    /// A batch ends with the line that brings it to this size.
    private static let batchBytes: Int = 256 << 10
    /// Results, and batches, that the output lists; the counts include all.
    private static let resultLimit: Int = 1_000

    private let node: GatewayClient
    private let order: SendOrderText
    private let key: String?
    private let session: CommandContext
    /// The members of each line's object that say where and how it is sent.
    private let address: [UInt8]
    /// Lines of a batch; it is halved when the node finds a batch too large.
    private var batchLines: Int = 2_000
    private var progress: ProgressBar
    private var total: Total = Total()
    /// The last line of the batches that the node has answered.
    private var lastAnswered: Int?

    init(_ node: GatewayClient, _ order: SendOrderText, key: String?, _ session: CommandContext) {
        (self.node, self.order, self.key, self.session) = (node, order, key, session)
        let members = order.recipients + (order.isBestEffort ? ["\"reliable\":false"] : [])
        address = Array(members.map { $0 + "," }.joined().utf8)
        progress = ProgressBar("send", environment: session.environment)
    }

    mutating func send(_ input: InputLines) throws(PingctlError) -> ExitStatus {
        var lines: [InputLines.Line] = []
        do throws(PingctlError) {
            while try fill(&lines, from: input) {
                guard try send(lines.prefix(batchLines)) else { continue }
                lines.removeFirst(min(batchLines, lines.count))
                guard !input.isTerminal else { continue }
                progress.show(count: total.messages, "messages", stays: input.pauses)
            }
        } catch {
            progress.clear()
            if let lastAnswered {
                show()
                session.console.complain("stopped after line \(lastAnswered) of \(input.name)")
            }
            throw error
        }
        progress.clear()
        show()
        if total.messages > 0, total.sent + total.failed + total.pending == 0 {
            session.console.complain(SendCommand.isAlone)
        }
        if total.pending > 0, !order.isDurable || order.wait != nil { return .tryAgain }
        return total.failed > 0 ? .partly : .done
    }

    /// Reads lines until a batch is full or the input pauses; false at the end of the input.
    private func fill(
        _ lines: inout [InputLines.Line],
        from input: InputLines
    ) throws(PingctlError) -> Bool {
        var bytes = lines.reduce(0) { $0 + $1.bytes.count }
        while lines.count < batchLines, bytes < Self.batchBytes,
            let line = try input.next(waits: lines.isEmpty)
        {
            lines.append(line)
            bytes += line.bytes.count
        }
        return !lines.isEmpty
    }

    /// Sends one batch; false if it was too large, so that nothing was sent.
    private mutating func send(_ lines: ArraySlice<InputLines.Line>) throws(PingctlError) -> Bool {
        do throws(PingctlError) {
            let answer = try post(lines)
            if answer.isReplay { total.replayed = (total.replayed ?? 0) + lines.count }
            add(answer.body, of: lines)
            return true
        } catch {
            guard case .problem(var problem) = error else { throw error }
            if lines.count > 1, ["body-too-large", "batch-too-large"].contains(problem.code) {
                batchLines = lines.count / 2
                return false
            }
            // The node counts the lines of the batch, and the user those of the input.
            if let line = problem.line, problem.detail.hasPrefix("Line \(line): ") {
                let reason = problem.detail.dropFirst("Line \(line): ".count)
                problem.detail = "Line \(Self.number(of: line, in: lines)): \(reason)"
            }
            throw .problem(problem)
        }
    }

    /// Asks again while the node is overloaded, until the timeout.
    private func post(_ lines: ArraySlice<InputLines.Line>) throws(PingctlError)
        -> GatewayClient.DecodedReply<BatchResultBody>
    {
        let query = QueryText([
            "timeout": order.timeout.text, "wait": order.wait,
            "durable": order.isDurable ? "true" : nil, "ttl": order.ttl?.text,
            "follow": order.follows ? "true" : nil,
        ])
        let upload = Upload(contentType: "application/x-ndjson", bytes: body(of: lines))
        // A second run that cuts its input elsewhere is refused at the first batch that differs.
        let field = key.map { "Idempotency-Key: \($0).\(Self.number(of: 1, in: lines))" }
        let end = ContinuousClock.now + order.timeout
        while true {
            do throws(PingctlError) {
                return try node.ask(
                    "/send/batch" + query.text,
                    uploading: upload,
                    fields: field.map { [$0] } ?? [],
                    for: BatchResultBody.self,
                    waiting: GatewayClient.grace
                )
            } catch {
                guard case .problem(let problem) = error else { throw error }
                // An older node takes the path for that of a receipt.
                if error.isUnknownPath || problem.status == 405 { throw .outdated(node.server) }
                guard problem.code == "overloaded", ContinuousClock.now < end else { throw error }
                try node.pool.pause(until: .now + .seconds(1))
            }
        }
    }

    private func body(of lines: ArraySlice<InputLines.Line>) -> [UInt8] {
        var body: [UInt8] = []
        for line in lines {
            body.append(UInt8(ascii: "{"))
            body += address
            let text = String(validating: line.bytes, as: UTF8.self)
            body.append(contentsOf: (text == nil ? "\"base64\":" : "\"text\":").utf8)
            JSONEscaping.required.append(text ?? Base64.encode(line.bytes), to: &body)
            body.append(contentsOf: "}\n".utf8)
        }
        return body
    }

    /// The number in the input of a line of a batch.
    private static func number(of line: Int, in lines: ArraySlice<InputLines.Line>) -> Int {
        lines.dropFirst(max(1, line) - 1).first?.number ?? 0
    }

    private mutating func add(_ batch: BatchResultBody, of lines: ArraySlice<InputLines.Line>) {
        // The counts are another program's, and must not trap.
        total.messages += lines.count
        total.sent &+= batch.sent
        total.delivered &+= batch.delivered
        total.failed &+= batch.failed
        total.pending &+= batch.pending
        lastAnswered = lines.last?.number
        if let id = batch.id, let first = lines.first?.number, let last = lastAnswered {
            var batches: [Batch] = total.batches.take() ?? []
            if batches.count == Self.resultLimit { batches.removeFirst() }
            batches.append(Batch(id: id, firstLine: first, lastLine: last, messages: lines.count))
            total.batches = batches
        }
        var results = batch.results
        for index in results.indices {
            results[index].line = Self.number(of: results[index].line ?? 1, in: lines)
        }
        total.results += results.prefix(Self.resultLimit - total.results.count)
        guard let first = results.first else { return }
        let more = results.count > 1 ? " (and \(results.count - 1) more in its batch)" : ""
        let reason = first.error ?? "only \(first.status) when the timeout ended"
        progress.clear()
        session.console.complain("line \(first.line ?? 0) to \(first.to): \(reason)\(more)")
    }

    private func show() {
        var json = JSONWriter()
        total.write(to: &json)
        let counts = [total.messages, total.sent, total.delivered, total.failed, total.pending]
        session.show(json.bytes) {
            session.console.table(
                ["MESSAGES", "SENT", "DELIVERED", "FAILED", "PENDING"],
                [counts.map { "\($0)" }]
            ) + batchTable
        }
        guard let replayed = total.replayed else { return }
        session.console.complain(
            "not sent again: \(replayed) of \(total.messages) messages have the result of the "
                + "first request with this --idempotency-key"
        )
    }

    /// The ids of the messages in durable batches; empty if the columns were chosen.
    private var batchTable: String {
        let layout: TableLayout = session.console.layout
        guard let batches = total.batches, layout.columns.isEmpty, !layout.showsNames else {
            return ""
        }
        let rows: [[Table.Cell]] = batches.map {
            ["\($0.firstLine)-\($0.lastLine)", "\($0.id).1", "\($0.id).\($0.messages)"]
        }
        return "\n" + session.console.table(["LINES", "FIRST-ID", "LAST-ID"], rows)
    }
}
