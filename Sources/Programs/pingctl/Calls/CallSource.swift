// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText

/// The calls of `pingctl rpc serve` or the queries of `pingctl query serve`, and their replies.
final class CallSource: WorkSource {
    typealias Item = TakenCallBody

    /// What became of a call.
    private enum Result {
        case answered(bytes: Int)
        /// The command failed, and the caller has been given these words.
        case failed(String)
        /// The node did not take the reply.
        case refused(PingctlError)
    }

    private struct ReplyInFlight {
        let call: TakenCallBody
        let transfer: Transfer
        let result: Result
        let time: Duration
    }

    private let work: ServedWork
    /// The path and query at which the next call is taken.
    private let target: String
    private let client: NodeClient
    private let session: CommandContext
    private var polling: Polling
    private var replies: [ReplyInFlight] = []
    private(set) var isOver: Bool = false

    init(
        _ work: ServedWork,
        _ names: [String],
        _ options: ServeOptions,
        _ client: NodeClient,
        _ session: CommandContext
    ) {
        self.work = work
        self.client = client
        self.session = session
        target = options.leasing.target(
            work,
            names,
            waiting: Polling.usualWait,
            margin: CommandRun.margin
        )
        polling = Polling(client, options.staying.reconnection(session.console))
    }

    var pool: TransferPool { client.pool }
    var reporting: Int { replies.count }

    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        hasRoom ? polling.nextDeadline : nil
    }

    func take(room: Int) throws(PingctlError) -> [Work<Item>] {
        guard room > 0 else { return [] }
        let client = client
        let work = work
        let request: TransferRequest = client.request(target, waiting: Polling.usualWait)
        // The outer optional is `nil` before the answer, the inner one if it holds no call.
        let answer: TakenCallBody?? = try polling.advance(request) { reply throws(PingctlError) in
            try client.work(work, in: reply)
        }
        guard let answer, let call = answer else { return [] }
        var variables: [String: String] = session.environment
        variables[work.variables + "ID"] = call.id
        variables[work.variables + work.subject.uppercased()] = call.method
        variables[work.variables + "FROM"] = call.from
        variables[work.variables + "ATTEMPT"] = "\(call.attempt)"
        variables[work.variables + "DEADLINE"] = call.deadline
        let input: [UInt8] = try client.payload(inBase64: call.base64)
        return [Work(item: call, variables: variables, input: input)]
    }

    func end(_ call: Item, with outcome: CommandOutcome) throws(PingctlError) -> WorkResult {
        if let reason = outcome.failure {
            try reply(to: call, Array(reason.utf8), .failed(reason), after: outcome.time)
            return .failed
        }
        let bytes: [UInt8] = outcome.output
        try reply(to: call, bytes, .answered(bytes: bytes.count), after: outcome.time)
        return .finished
    }

    func stop() {
        isOver = true
        polling.cancel()
    }

    private func reply(
        to call: TakenCallBody,
        _ bytes: [UInt8],
        _ result: Result,
        after time: Duration
    ) throws(PingctlError) {
        let isFailure = if case .failed = result { true } else { false }
        let request = client.replying(to: call.id, work, with: bytes, isFailure: isFailure)
        let transfer = try client.pool.start(request)
        replies.append(ReplyInFlight(call: call, transfer: transfer, result: result, time: time))
    }

    func advanceReports() throws(PingctlError) {
        let finished = replies.filter { $0.transfer.outcome != nil }
        replies.removeAll { $0.transfer.outcome != nil }
        for reply in finished {
            do throws(PingctlError) {
                if let answer = try reply.transfer.outcome?.get(), answer.status != 204 {
                    throw client.refusal(answer)
                }
                show(reply.result, of: reply.call, after: reply.time)
            } catch {
                guard case .answered = reply.result, case .problem(let problem) = error,
                    problem.status == 413
                else {
                    show(.refused(error), of: reply.call, after: reply.time)
                    continue
                }
                // The caller is told at once that the reply is too large to be sent.
                let reason = error.sentence
                try self.reply(
                    to: reply.call,
                    Array(reason.utf8),
                    .failed(reason),
                    after: reply.time
                )
            }
        }
    }

    /// Shows one line for each call or query.
    private func show(_ result: Result, of call: TakenCallBody, after time: Duration) {
        let (status, words) =
            switch result {
            case .answered(let bytes): ("ok", "\(bytes) bytes in \(Milliseconds.text(time)) ms")
            case .failed(let reason): ("failed", reason)
            case .refused(let error): ("refused", error.sentence)
            }
        guard session.format != .table else {
            let line = "\(call.method) from \(call.from): \(status), \(words)"
            return session.console.write(PrintableText.escaping(line) + "\n")
        }
        let json = JSONWriter.object { json in
            json.member("id", call.id)
            json.key(work.subject)
            json.string(call.method)
            json.member("from", call.from)
            json.member("status", status)
            if case .answered(let bytes) = result {
                json.member("bytes", bytes)
            } else {
                json.member("error", words)
            }
            if status != "refused" { json.member("ms", time) }
        }
        session.write(json: json)
    }
}
