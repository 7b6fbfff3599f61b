// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl messages`: GET /messages, once or for every message that comes.
struct MessagesCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "messages",
        abstract: "Shows the messages that the node received.",
        discussion: """
            The inbox keeps the newest messages. If older ones were dropped, a note on standard \
            error lists them. FROM is a dash if the protocol does not identify the sender, which \
            is the case for all messages that arrived by stream.

            --follow shows the messages in the inbox, and then each new one until you press \
            Ctrl-C. If the connection is lost, it resumes where it left off. If you query several \
            nodes, each line shows its node, and without --follow the messages are sorted by time.

            --limit N shows the newest N messages. With --after or --follow, pingctl exits after N \
            messages.

            Durable messages wait in the inbox until a reader has fetched them. pingctl counts as \
            that reader only with --after, or when --follow writes to a pipe or a file.

            EXAMPLES
              pingctl messages
              pingctl messages --limit 10
              pingctl messages --follow --after 1795384800000000
              pingctl messages --follow --limit 1 -o ndjson
              pingctl messages --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Option(
        help: ArgumentHelp(
            "Only messages with a higher number (SEQ). (default: all in the inbox)",
            valueName: "seq"
        )
    )
    var after: UInt64?

    @Option(help: ArgumentHelp("Show at most this many messages.", valueName: "number"))
    var limit: Int?

    @Option(
        help: ArgumentHelp("Only ping/pong messages with this key.", valueName: "key")
    )
    var key: String?

    @Option(help: ArgumentHelp("Only messages with this topic; repeatable.", valueName: "name"))
    var topic: [String] = []

    @Flag(help: "Keep running, and show new messages as they arrive.")
    var follow = false

    @OptionGroup(title: "With --follow")
    var staying: FollowOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// How many of the newest messages are wanted; `nil`: all, or those from a given place on.
    var newest: Int? { follow || after != nil ? nil : limit }

    func validate() throws {
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1") }
        guard after ?? 0 == 0 || connection.url.count < 2 else {
            throw ValidationError("--after is a number of one node; give one --url")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(environment: session.environment)
        let pool = clients[0].pool
        if follow { pool.output = session.console }
        let inboxes = clients.map { client in
            InboxReader(self, client, of: clients.count > 1 ? client.server : nil, session.console)
        }
        guard clients.count == 1 else { return try merge(inboxes, pool, session) }
        var left = limit ?? .max
        var isFirst = true
        var table = MessageTable(session.console)
        while left > 0, !inboxes[0].isFinished {
            guard let page = try inboxes[0].nextPage(limit: left) else {
                try pool.turn(until: inboxes[0].nextDeadline)
                continue
            }
            let messages = page.body.messages
            if !messages.isEmpty || (isFirst && !follow) {
                session.show(page.bytes, listing: "messages") {
                    table.rendered(messages, for: session.console)
                }
            }
            left = left - messages.count
            isFirst = false
        }
        return .done
    }

    /// A message and the node whose inbox holds it; `json` is as the node sent it.
    private typealias Entry = (node: NodeURL, message: MessageBody, json: [UInt8])

    /// Shows the messages of several nodes: without `--follow` in the order of their time, else as
    /// they come.
    private func merge(
        _ inboxes: [InboxReader],
        _ pool: TransferPool,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        var reading = inboxes
        var held = [] as [Entry]
        var left = limit ?? .max
        var table = MessageTable(session.console, namesNodes: true)
        while left > 0 {
            for inbox in reading {
                do throws(PingctlError) {
                    guard let page = try inbox.nextPage(limit: limit ?? .max) else { continue }
                    let elements = JSONElements.elements(of: "messages", in: page.bytes) ?? []
                    held += zip(page.body.messages, elements).map {
                        (node: inbox.server, message: $0, json: $1)
                    }
                } catch {
                    // The others go on.
                    reading.removeAll { $0 === inbox }
                    if reading.isEmpty { throw error }
                    session.console.complain(error.sentence(at: inbox.server))
                }
            }
            let isLast = !follow && reading.allSatisfy(\.isFinished)
            if isLast { held.sort { $0.message.receivedAt < $1.message.receivedAt } }
            if follow || isLast {
                show(newest == nil ? held.prefix(left) : held.suffix(left), &table, session)
                left -= min(left, held.count)
                held = []
            }
            if isLast { break }
            if left > 0 { try pool.turn(until: reading.compactMap(\.nextDeadline).min()) }
        }
        return reading.count == inboxes.count ? .done : .partly
    }

    private func show(
        _ entries: ArraySlice<Entry>,
        _ table: inout MessageTable,
        _ session: CommandContext
    ) {
        guard format == .table else {
            for entry in entries {
                session.write(json: NodeLine.json(entry.node, "message", entry.json))
            }
            return
        }
        if entries.isEmpty && follow { return }
        let rows = entries.map { (node: $0.node, message: $0.message) }
        session.console.write(table.rendered(rows, for: session.console))
    }
}

/// Reads the inbox of one node page by page, over breaks of the connection.
final class InboxReader {
    /// How long the node holds a request while no message comes.
    private static let pollTimeout = Duration.seconds(30)
    /// The most that a node gives at once.
    static let pageLimit = 1_000

    private let command: MessagesCommand
    private let client: NodeClient
    /// Named in complaints, where there are several.
    private let node: NodeURL?
    private let console: Console
    private var polling: Polling
    private let filter: MessageFilter
    /// The number of the last message that was read.
    private var place: UInt64?
    /// How many of the newest messages are read, before `place` is known.
    private var newest: Int?
    /// No more messages are held, and none are waited for.
    private(set) var isFinished = false

    init(
        _ command: MessagesCommand,
        _ client: NodeClient,
        of node: NodeURL?,
        _ console: Console
    ) {
        self.command = command
        self.client = client
        self.node = node
        self.console = console
        place = command.after
        newest = command.newest
        let isPeeking = command.after == nil && (!command.follow || console.isTerminal)
        filter = MessageFilter(key: command.key, topics: command.topic, isPeeking: isPeeking)
        let following = command.staying.reconnection(console, of: node)
        let once = Reconnection(limit: .zero, complain: console.complain)
        polling = Polling(client, command.follow ? following : once)
    }

    var server: NodeURL { client.server }
    var nextDeadline: ContinuousClock.Instant? { isFinished ? nil : polling.nextDeadline }

    /// Returns the next page if it has come; complains of messages that are missing before it.
    func nextPage(limit: Int) throws(PingctlError) -> NodeClient.DecodedReply<MessagesBody>? {
        guard !isFinished else { return nil }
        if let count = newest {
            place = try NewestMessages(client: client, filter: filter).start(count: count)
            newest = nil
        }
        let wait = command.follow ? Self.pollTimeout : nil
        let target = filter.target(after: place, limit: min(limit, Self.pageLimit), wait: wait)
        let request = client.request(target, waiting: wait ?? .zero)
        let client = client
        let page = try polling.advance(request) { reply throws(PingctlError) in
            try client.answer(to: reply, for: MessagesBody.self)
        }
        guard let page else { return nil }
        // Nothing before the newest messages was asked for, so none of it is missing.
        if command.newest == nil, let sentence = Self.gap(page.body, after: place) {
            console.complain((node.map { "\($0): " } ?? "") + sentence)
        }
        place = page.body.next == 0 ? 0 : page.body.next - 1
        if page.body.messages.isEmpty {
            if command.follow { polling.slowDown() } else { isFinished = true }
        }
        return page
    }

    /// Which of the messages after `place` the node does not hold; `nil`: it holds all.
    private static func gap(_ page: MessagesBody, after place: UInt64?) -> String? {
        guard page.gap, let place else { return nil }
        if place >= page.next {
            return "there is no message \(place) yet; the next one is \(page.next)"
        }
        if place &+ 1 < page.oldest {
            return "messages \(place + 1) to \(page.oldest - 1) are no longer in the inbox"
        }
        return "some messages after \(place) are no longer in the inbox, or are damaged"
    }
}

/// Messages as rows for people.
struct MessageTable {
    private var table: Table
    private var isEmpty = true

    /// With `namesNodes` there is a first column for the node whose inbox it is.
    init(_ console: Console, namesNodes: Bool = false) {
        let header = ["SEQ", "RECEIVED", "FROM", "VIA", "BYTES", "MESSAGE"]
        table = Table(
            header: (namesNodes ? ["NODE"] : []) + header,
            for: console,
            dispensable: [3, 4, 0].map { namesNodes ? $0 + 1 : $0 },
            precious: [namesNodes ? 2 : 1],
            tailColumns: 24
        )
    }

    /// Messages of several nodes: the first rows under a header, later ones under them.
    mutating func rendered(
        _ messages: [(node: NodeURL, message: MessageBody)],
        for console: Console
    ) -> String {
        var time: Table.Cell = .blank
        return rendered(
            rows: messages.map { ["\($0.node)"] + Self.row($0.message, &time) },
            for: console
        )
    }

    /// The first rows under a header, later ones under them.
    mutating func rendered(_ messages: [MessageBody], for console: Console) -> String {
        var time: Table.Cell = .blank
        return rendered(rows: messages.map { Self.row($0, &time) }, for: console)
    }

    private mutating func rendered(rows: [[Table.Cell]], for console: Console) -> String {
        table.terminalColumns = console.columns
        guard isEmpty else { return table.continued(rows) }
        isEmpty = false
        return table.rendered(rows)
    }

    /// - `time`: the cell of the row before; messages that came together have the same.
    private static func row(_ message: MessageBody, _ time: inout Table.Cell) -> [Table.Cell] {
        if time.text != message.receivedAt { time = Table.Cell(time: message.receivedAt) }
        return [
            Table.Cell(String(message.seq)), time, Table.Cell(message.from ?? ""),
            Table.Cell(message.via), Table.Cell(String(message.bytes)),
            Table.Cell((message.topic.map { "[\($0)] " } ?? "") + summary(of: message)),
        ]
    }

    /// What a message holds: `key=ping value=0`, its text, or its bytes in base64.
    static func summary(of message: MessageBody) -> String {
        if let key = message.key, let value = message.value { return "key=\(key) value=\(value)" }
        if let text = message.text { return text }
        if let base64 = message.base64 { return "base64 " + base64 }
        return "too large for an event, see pingctl messages --after \(message.seq &- 1) --limit 1"
    }
}
