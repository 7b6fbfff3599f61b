// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI
import JSONText

/// `pingctl events`: GET /events.
struct EventsCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "events",
        abstract: "Streams the cluster's events until you press Ctrl-C.",
        discussion: """
            On a terminal, the ten most recent events are shown first. The types are member-join, \
            member-update, member-suspect, member-alive, member-dead, member-leave, message, ping, \
            pong, service-update, and user-event, which pingctl event sends. With -o json or \
            ndjson, each event is one line, with its data as sent. If you follow several nodes, \
            each line shows its node.

            If the connection is lost, pingctl reconnects and resumes where it left off. Missed \
            events are reported on standard error, or in JSON as an event of type gap.

            If you give a command after --, pingctl runs it for each event, one at a time and in \
            order, with the event as JSON on standard input. Its environment contains \
            PINGCTL_EVENT_ID, PINGCTL_EVENT_TYPE, PINGCTL_EVENT_AT and PINGCTL_EVENT_ATTEMPT. \
            Events about a member add PINGCTL_EVENT_MEMBER, PINGCTL_EVENT_ADDRESS and \
            PINGCTL_EVENT_STATE. A user-event adds PINGCTL_EVENT_NAME. A service-update sets the \
            name, the member, and the instance's health as the state. If a member is suspect or \
            dead, PINGCTL_EVENT_SUMMARY explains why, and PINGCTL_EVENT_CAUSE has the code. For a \
            message or user-event, the member is the sender, if known; for a receipt, it is the \
            recipient.

            Durable messages wait in the inbox until a reader has fetched them. pingctl counts as \
            that reader, unless it only prints to a terminal.

            With a command, pingctl remembers the last event that it processed, and resumes after \
            it at the next start. If pingctl was killed while the command was running, the command \
            may receive that event again. A failed command is retried after 1s, 2s, 4s and 8s. \
            After that, pingctl skips the event and reports it on standard error.

            On Ctrl-C or SIGTERM, pingctl waits for the command to finish and exits. A second \
            signal stops it immediately. The exit code is 2 if some events were skipped, and 1 if \
            all were.

            EXAMPLES
              pingctl events
              pingctl events --types member-join,member-dead,member-leave
              pingctl events --types member-dead -- ./notify
              pingctl events --types member-dead -- logger -t pingd
              pingctl events --event deploy -- ./deploy
              pingctl events --after 0 -o ndjson | head -3
              pingctl events --after 1795384800000042
              pingctl events --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Option(
        help: ArgumentHelp(
            "Only events of these types; repeatable, or separated by commas.",
            valueName: "types"
        )
    )
    var types: [String] = []

    @Option(
        name: .customLong("event"),
        help: ArgumentHelp(
            "Only user events with this name or prefix, like 'cache.*', plus any types in --types; "
                + "repeatable.",
            valueName: "name"
        )
    )
    var names: [String] = []

    @Option(
        help: ArgumentHelp(
            "Start after the event with this number (ID); 0 shows all events that the node still "
                + "has. (default: new events)",
            valueName: "id"
        )
    )
    var after: UInt64?

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("A command and its arguments, after --.", valueName: "command")
    )
    var command: [String] = []

    @OptionGroup(title: "With a command")
    var handling: HandlerOptions

    @OptionGroup(title: "Following")
    var staying: FollowOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        try handling.validate(hasCommand: !command.isEmpty)
        guard command.isEmpty || connection.url.count < 2 else {
            throw ValidationError("a command gets the events of one node; give one --url")
        }
        guard after ?? 0 == 0 || connection.url.count < 2 else {
            throw ValidationError("--after is a number of one node; give one --url")
        }
    }

    /// Shows events until it throws.
    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard command.isEmpty else {
            let client = try connection.client(environment: session.environment)
            let source = try EventSource(self, client, session)
            return try Worker(source, running: source.command, session.console).run()
        }
        let clients = try connection.clients(environment: session.environment)
        let pool = clients[0].pool
        pool.output = session.console
        let hasSeveral = clients.count > 1
        var table = EventTable(session.console, namesNodes: hasSeveral)
        let places = try showNewest(clients, &table, session.console)
        var followers = zip(clients, places).map { client, place in
            let node = hasSeveral ? client.server : nil
            let reconnection = staying.reconnection(session.console, of: node)
            return EventFollower(
                client,
                types: types,
                names: names,
                after: place,
                isReader: !session.console.isTerminal,
                reconnection: reconnection
            )
        }
        while true {
            for follower in followers {
                do throws(PingctlError) {
                    for event in try follower.advance() {
                        show(event, of: hasSeveral ? follower.server : nil, &table, session.console)
                    }
                } catch {
                    // The others go on.
                    followers.removeAll { $0 === follower }
                    if followers.isEmpty { throw error }
                    session.console.complain(error.sentence(at: follower.server))
                }
            }
            try pool.turn(until: followers.map(\.nextDeadline).min())
        }
    }

    /// Shows the newest events to a person, and says that pingctl waits for more.
    ///
    /// - Returns: for each node the number after which to go on; `nil`: with its next event.
    private func showNewest(
        _ clients: [NodeClient],
        _ table: inout EventTable,
        _ console: Console
    ) throws(PingctlError) -> [UInt64?] {
        var places = clients.map { _ in after }
        guard after == nil, format == .table, console.isTerminal else { return places }
        var newest: [(node: NodeURL, event: StreamEvent)] = []
        for (index, client) in clients.enumerated() {
            do throws(PingctlError) {
                let reader = NewestEvents(client: client, types: types, names: names)
                let (events, place) = try reader.read()
                places[index] = place
                newest += events.map { (client.server, $0) }
            } catch {
                // Of several nodes, the others go on; the next connection tells why.
                if clients.count == 1 { throw error }
            }
        }
        newest.sort { EventTable.time(of: $0.event) < EventTable.time(of: $1.event) }
        for (node, event) in newest.suffix(NewestEvents.count) {
            show(event, of: clients.count > 1 ? node : nil, &table, console)
        }
        console.complain("waiting for new events; press Ctrl-C to stop")
        return places
    }

    /// `node` is the one that reports the event, where there are several.
    private func show(
        _ event: StreamEvent,
        of node: NodeURL?,
        _ table: inout EventTable,
        _ console: Console
    ) {
        if event.type == "gap" {
            console.complain((node.map { "\($0): " } ?? "") + Self.sentence(of: event))
        }
        switch format {
        case .table where event.type == "gap": break
        case .table: console.write(table.rendered(event, of: node, for: console))
        case .json, .ndjson: console.write(json: Self.line(event, of: node))
        }
    }

    static func sentence(of event: StreamEvent) -> String {
        if event.isOrderlyRestart { return "the node has restarted; its events continue" }
        let gap = try? JSONDecoder().decode(GapBody.self, from: Data(event.data))
        return gap?.sentence ?? "some events are lost"
    }

    /// Data with a line end in it still makes one line.
    static func line(_ event: StreamEvent, of node: NodeURL?) -> [UInt8] {
        let data = event.data.contains(0x0A) ? JSONElements.compact(event.data) : event.data
        var line: [UInt8] = []
        JSONLines.append(line: node.map { NodeLine.json($0, "event", data) } ?? data, to: &line)
        return line + [0x0A]
    }
}

/// Events as rows for people, one as soon as it comes.
struct EventTable {
    private var table: Table
    private var isEmpty = true

    private let namesNodes: Bool

    /// With `namesNodes` there is a first column for the node that reports them.
    init(_ console: Console, namesNodes: Bool = false) {
        self.namesNodes = namesNodes
        table = Table(
            header: (namesNodes ? ["NODE"] : []) + ["ID", "TIME", "EVENT", "MEMBER", "DETAIL"],
            for: console,
            dispensable: namesNodes ? [1] : [0],
            precious: namesNodes ? [2] : [1],
            tailColumns: namesNodes ? 20 : 24
        )
    }

    /// The first event comes with a header, with room for what is likely to follow.
    mutating func rendered(
        _ event: StreamEvent,
        of node: NodeURL? = nil,
        for console: Console
    ) -> String {
        table.terminalColumns = console.columns
        let row = (namesNodes ? [Table.Cell(node?.description ?? "")] : []) + Self.row(event)
        guard isEmpty else { return table.continued([row]) }
        isEmpty = false
        let widths = [0, "2026-11-22T22:00:01.250Z".count, "member-suspect".count, 8, 0]
        table.reserve((namesNodes ? [0] : []) + widths)
        return table.rendered([row])
    }

    static func time(of event: StreamEvent) -> String { parts(event).time }

    private static func row(_ event: StreamEvent) -> [Table.Cell] {
        let (time, member, detail) = parts(event)
        let type = Table.Cell(event.type, colour: colour(of: event.type))
        return ["\(event.id)", Table.Cell(time: time), type, "\(member)", "\(detail)"]
    }

    /// Data that cannot be read, or whose type is not known here, is shown as it came.
    private static func parts(
        _ event: StreamEvent
    ) -> (time: String, member: String, detail: String) {
        let data = Data(event.data)
        let decoder = JSONDecoder()
        switch event.type {
        case "message", "ping", "pong":
            guard let message = try? decoder.decode(MessageBody.self, from: data) else { break }
            let text = MessageTable.summary(of: message)
            let detail = "\(text) (\(message.via), \(message.bytes) bytes)"
            return (message.receivedAt, message.from ?? "", detail)
        case "receipt":
            guard let receipt = try? decoder.decode(ReceiptBody.self, from: data) else { break }
            let why = receipt.result.error.map { ": \($0)" } ?? ""
            let detail = "\(receipt.id) \(receipt.result.status) (\(receipt.result.route))\(why)"
            return (receipt.at, receipt.result.to, detail)
        case "service-update":
            guard let event = try? decoder.decode(ServiceEventBody.self, from: data) else { break }
            let why = event.instance.reason.map { ": \($0)" } ?? ""
            return (
                event.at, event.instance.member, "\(event.service) \(event.instance.health)\(why)"
            )
        case "user-event":
            guard let event = try? decoder.decode(UserEventBody.self, from: data) else { break }
            let text = event.text ?? event.base64.map { "base64 " + $0 } ?? ""
            let detail = event.name + (text.isEmpty ? "" : ": " + text)
            return (event.at, event.from ?? "", "\(detail) (\(event.bytes) bytes)")
        default:
            guard let news = try? decoder.decode(MemberEventBody.self, from: data) else { break }
            let tags = MemberColumns.summary(of: news.member)
            let detail = news.member.address + (tags.isEmpty ? "" : "  " + tags)
            return (news.at, news.member.name, detail)
        }
        return ("", "", String(decoding: event.data, as: UTF8.self))
    }

    static func colour(of type: String) -> Table.Colour? {
        switch type {
        case "member-join", "member-alive": .green
        case "member-suspect", "roll-back": .yellow
        case "member-dead", "reload-failed": .red
        case "member-leave", "ping", "pong": .dim
        default: nil
        }
    }
}
