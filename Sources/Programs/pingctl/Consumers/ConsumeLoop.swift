// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI

/// The work of `pingctl consume`: leases messages, hands them on, and acknowledges them.
struct ConsumeLoop {
    private typealias Page = GatewayClient.DecodedReply<LeaseBody>

    /// How long the node holds a request while no message or job comes.
    static let pollTimeout: Duration = .seconds(30)

    private let name: String
    private let options: ConsumeCommand
    private let client: GatewayClient
    private let session: CommandContext
    private var polling: Polling
    private var table: MessageTable
    private var printer: PagePrinter
    private var finished: Int = 0
    private var failed: Int = 0

    init(
        _ name: String,
        _ options: ConsumeCommand,
        _ client: GatewayClient,
        _ session: CommandContext
    ) {
        self.name = name
        self.options = options
        self.client = client
        self.session = session
        polling = Polling(client, options.staying.reconnection(session.console))
        table = MessageTable(session.console)
        printer = PagePrinter(session, lease: options.consumer.lease, isFinite: options.isFinite)
    }

    mutating func run() throws(PingctlError) -> ExitStatus {
        var left: Int = options.count ?? .max
        while left > 0 {
            // Messages that a slow reader has not got belong to a drain too.
            let isOwed: Bool = printer.returnTime.map { $0 > .now } ?? false
            guard let page = try lease(upTo: left) else { break }
            for sentence in page.body.missed { session.console.complain(sentence) }
            guard let first = page.body.messages.first else {
                if options.drain, page.body.missed.isEmpty, !isOwed { break }
                polling.slowDown()
                continue
            }
            if options.command.isEmpty {
                left -= min(left, try show(page))
                continue
            }
            left -= 1
            if try process(first.message, attempt: first.attempt) { try acknowledge([first]) }
        }
        return status
    }

    mutating func runDeadLetters() throws(PingctlError) -> ExitStatus {
        var last: UInt64 = 0
        while finished + failed < options.count ?? .max, !Signals.haveInterrupted {
            let query = QueryText([
                "consumer": name, "after": "\(last)", "limit": "1",
            ])
            let page = try client.ask("/messages/dead" + query.text, for: DeadLettersBody.self)
            guard let letter = page.body.letters.first else { break }
            last = letter.number
            let topics: [String] = options.consumer.topic
            guard topics.isEmpty || topics.contains(letter.message.topic ?? "") else { continue }
            guard try process(letter.message, attempt: letter.attempts + 1) else { continue }
            try client.delete("/messages/dead/\(last)")
        }
        if finished + failed == 0 {
            session.console.complain("no such dead letter of \(name)")
        }
        return status
    }

    private var status: ExitStatus { ExitStatus(finished: finished, failed: failed) }

    /// Returns `nil` after SIGINT or SIGTERM.
    private mutating func lease(upTo count: Int) throws(PingctlError) -> Page? {
        session.console.endIfUnread()
        let hasCommand: Bool = !options.command.isEmpty
        let target: String = options.consumer.target(
            of: name,
            limit: hasCommand ? 1 : min(count, printer.limit),
            wait: options.drain ? nil : Self.pollTimeout,
            margin: hasCommand ? CommandRun.margin : .zero
        )
        let request = client.request(target, waiting: options.drain ? .zero : Self.pollTimeout)
        return try polling.next(request, for: LeaseBody.self)
    }

    /// Shows and acknowledges messages; returns how many.
    private mutating func show(_ page: Page) throws(PingctlError) -> Int {
        let messages: [LeaseBody.Leased] = page.body.messages
        var printer: PagePrinter = printer
        defer { self.printer = printer }
        let rows: String =
            session.format == .table
            ? table.rendered(messages.map(\.message), for: session.console) : ""
        return try printer.show(page.bytes, listing: "messages", rows: rows, count: messages.count)
        {
            range throws(PingctlError) in
            try acknowledge(messages[range])
        }
    }

    private mutating func acknowledge(_ messages: ArraySlice<LeaseBody.Leased>) throws(PingctlError)
    {
        // Neither a signal nor the end of the reader stops this: the messages have been dealt with.
        client.pool.output = nil
        defer { client.pool.output = session.console }
        let result = try polling.next(
            client.acknowledging(messages.map(\.message.seq), by: name),
            for: AckResultBody.self,
            isStoppable: false
        )
        for sentence in result?.body.missed(by: name) ?? [] { session.console.complain(sentence) }
    }

    /// Returns whether the command has succeeded; otherwise says why not.
    private mutating func process(_ message: MessageBody, attempt: Int) throws(PingctlError) -> Bool
    {
        guard let reason = try runCommand(for: message, attempt: attempt) else {
            finished += 1
            return true
        }
        failed += 1
        let time: String = attempt == 1 ? "" : " (attempt \(attempt))"
        session.console.complain("message \(message.seq)\(time): \(reason)")
        return false
    }

    /// Runs the command for one message, and passes its output on.
    ///
    /// - Returns: why it has failed; `nil` if it has not.
    private func runCommand(for message: MessageBody, attempt: Int) throws(PingctlError) -> String?
    {
        guard let base64 = message.base64, let payload = Data(base64Encoded: base64) else {
            throw .foreignAnswer(status: 200, client.server)
        }
        var variables = session.environment
        variables["PINGCTL_CONSUMER"] = name
        variables["PINGCTL_MESSAGE_SEQ"] = "\(message.seq)"
        variables["PINGCTL_MESSAGE_FROM"] = message.from
        variables["PINGCTL_MESSAGE_TOPIC"] = message.topic
        variables["PINGCTL_MESSAGE_VIA"] = message.via
        variables["PINGCTL_MESSAGE_ATTEMPT"] = "\(attempt)"
        variables["PINGCTL_MESSAGE_RECEIVED_AT"] = message.receivedAt
        var run: CommandRun
        do {
            run = try CommandRun(
                options.command,
                variables: variables,
                input: Array(payload),
                outputLimitBytes: nil,
                timeLimit: options.consumer.lease
            )
        } catch {
            return CommandRun.sentence(of: error, options.command[0])
        }
        try run.finish(in: client.pool, session.console)
        return run.failure.map { run.isLate ? $0 + "; give it a longer --lease" : $0 }
    }
}

extension ExitStatus {
    /// The result of running a command for several messages or jobs.
    init(finished: Int, failed: Int) { self = failed == 0 ? .done : finished == 0 ? .no : .partly }
}
