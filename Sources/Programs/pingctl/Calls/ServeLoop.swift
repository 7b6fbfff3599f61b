// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import JSONText

/// Takes calls or queries from a node and has a command answer each, several at once.
///
/// Call `advance`, and wait in the pool at most until `nextDeadline`.
///
/// `pingctl rpc serve` and `pingctl query serve` run it.
final class ServeLoop {
    /// What became of a call.
    enum Result {
        case answered(bytes: Int)
        /// The command failed, and the caller has been given these words.
        case failed(String)
        /// The node did not take the reply.
        case refused(PingctlError)
    }

    private struct Job {
        let call: TakenCallBody
        var run: CommandRun
    }

    private struct ReplyInFlight {
        let call: TakenCallBody
        let transfer: Transfer
        let result: Result
        let time: Duration
    }

    /// How long the node holds a request while no call comes.
    private static let pollTimeout = Duration.seconds(30)
    /// Largest reply that is offered to the node, which has a limit of its own.
    private static let replyLimitBytes = MessageOptions.fileLimitBytes

    private let work: ServedWork
    private let names: [String]
    private let options: ServeOptions
    private let client: GatewayClient
    private let session: CommandContext
    private var polling: Polling
    private var jobs: [Job] = []
    private var replies: [ReplyInFlight] = []
    private var taken = 0
    private var isStopping = false

    init(
        _ work: ServedWork,
        _ names: [String],
        _ options: ServeOptions,
        _ client: GatewayClient,
        _ session: CommandContext
    ) {
        self.work = work
        self.names = names
        self.options = options
        self.client = client
        self.session = session
        polling = Polling(client, options.staying.reconnection(session.console))
    }

    /// Takes calls until there have been enough, or until SIGINT or SIGTERM comes; those that have
    /// been taken are answered.
    func run() throws(PingctlError) {
        CommandRun.prepare(client.pool, session.console)
        while true {
            try advance()
            if hasTakenAll, jobs.isEmpty, replies.isEmpty { return }
            let children = jobs.map(\.run.child)
            client.pool.pipes = (children.flatMap(\.readable), children.flatMap(\.writable))
            var deadlines = jobs.compactMap(\.run.nextDeadline)
            if mayAsk, let deadline = polling.nextDeadline { deadlines.append(deadline) }
            try client.pool.turn(until: deadlines.min())
            if Signals.haveInterrupted, !isStopping {
                isStopping = true
                polling.cancel()
            }
        }
    }

    private var hasTakenAll: Bool { isStopping || taken == options.count }
    private var mayAsk: Bool { !hasTakenAll && jobs.count + replies.count < options.parallel }

    private func advance() throws(PingctlError) {
        try advanceJobs()
        try finishReplies()
        guard mayAsk else { return }
        let target = options.leasing.target(
            work,
            names,
            waiting: Self.pollTimeout,
            margin: CommandRun.margin
        )
        let client = client
        let work = work
        let call = try polling.advance(client.request(target, waiting: Self.pollTimeout)) {
            reply throws(PingctlError) in
            // The outer optional is `nil` before the answer, the inner one if it holds no call.
            try client.work(work, in: reply)
        }
        if let call, let call {
            taken += 1
            try begin(call)
        }
    }

    private func begin(_ call: TakenCallBody) throws(PingctlError) {
        guard let body = Data(base64Encoded: call.base64) else {
            throw .foreignAnswer(status: 200, client.server)
        }
        var variables = session.environment
        variables[work.variables + "ID"] = call.id
        variables[work.variables + work.subject.uppercased()] = call.method
        variables[work.variables + "FROM"] = call.from
        variables[work.variables + "ATTEMPT"] = "\(call.attempt)"
        variables[work.variables + "DEADLINE"] = call.deadline
        do {
            let run = try CommandRun(
                options.command,
                variables: variables,
                input: Array(body),
                outputLimitBytes: Self.replyLimitBytes,
                timeLimit: options.leasing.lease
            )
            jobs.append(Job(call: call, run: run))
        } catch {
            let reason = CommandRun.sentence(of: error, options.command[0])
            try reply(to: call, Array(reason.utf8), .failed(reason), after: .zero)
        }
    }

    private func advanceJobs() throws(PingctlError) {
        for index in jobs.indices { Console.writeError(jobs[index].run.advance()) }
        for job in jobs where job.run.child.ending != nil {
            if let reason = job.run.failure {
                try reply(to: job.call, Array(reason.utf8), .failed(reason), after: job.run.time)
            } else {
                let bytes = job.run.child.outputBytes
                try reply(to: job.call, bytes, .answered(bytes: bytes.count), after: job.run.time)
            }
        }
        jobs.removeAll { $0.run.child.ending != nil }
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

    private func finishReplies() throws(PingctlError) {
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
