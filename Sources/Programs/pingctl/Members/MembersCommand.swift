// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Findings
import FoundationEssentials
import GatewayAPI
import JSONText
import MemberTraits

/// `pingctl members`: GET /members, once or for every change.
struct MembersCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "members",
        abstract: "Shows the members of the cluster, as the node sees them.",
        discussion: """
            Dead members are listed for 72h, and members that left for 24h (pingd --keep-dead, \
            --keep-left). If you give names, those members are shown in detail, with their latest \
            changes and the causes. The exit code is 2 if the node has not found its cluster yet.

            --watch shows every change until you press Ctrl-C. On a terminal, it redraws the list. \
            Otherwise it prints a line for each member that changed, or the whole list with -o json.

            -o hosts and -o template=TEXT generate configuration for other programs, with one line \
            for each alive or suspect member. -o template=@FILE reads the template from a file. A \
            template can use {{name}}, {{ip}}, {{host}} (the IP address, in brackets if IPv6), \
            {{port}}, {{address}}, {{state}}, {{http}} and {{meta.TAG}}. With --service, it can \
            also use {{service}} (host:port), {{instance}} (the id) and {{weight}} for each \
            healthy instance. Lines without placeholders are written once. A member is skipped if \
            it does not have the tag, if its service is reachable only locally, or if a value \
            could change the meaning of a line: only letters, digits and -._~:/@+,=[] are allowed. \
            For -o hosts, the name must also be a valid hostname, and not a reserved one such as \
            localhost.

            --file writes the lines to a file, and --watch rewrites it after each change. In a \
            hosts file, only the lines between pingctl's two markers are replaced. If you give a \
            command after --, it runs after each change, with the lines on standard input. A \
            failed command is retried after 1s, 2s, 4s and so on, and at the next start with the \
            same --file. Nothing is written until the node has found its cluster: --watch waits \
            for that, and otherwise the exit code is 75.

            EXAMPLES
              pingctl members
              pingctl members web3
              pingctl members --state dead
              pingctl members --state alive,suspect --name 'web*'
              pingctl members --meta zone=1a
              pingctl members --watch
              pingctl members -o ndjson | head -1
              pingctl members -o hosts --watch --file /etc/hosts
              pingctl members -o template='server {{host}}:8080;' --file web.conf
              pingctl members --service api -o template='server {{service}};'
              pingctl members -o template='{{name}} {{ip}}' --watch -- ./reload
              pingctl members --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Argument(
        help: ArgumentHelp("Names of members to show in detail.", valueName: "member"),
        completion: MemberNames.completion
    )
    var names: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only members in these states: alive, suspect, dead or left; repeatable, or separated "
                + "by commas.",
            valueName: "state"
        )
    )
    var state: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only members with this name; * and ? are wildcards. If none matches, the exit "
                + "code is 1.",
            valueName: "glob"
        )
    )
    var name: String?

    @Option(
        help: ArgumentHelp(
            "Only members with this tag. Repeat it to require several tags.",
            valueName: "key=value"
        )
    )
    var meta: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only members with a healthy instance of this service.",
            valueName: "name"
        )
    )
    var service: String?

    @Flag(help: "Keep running, and show what changes.")
    var watch = false

    @OptionGroup(title: "With --watch")
    var staying: FollowOptions

    /// The words of the command behind `--`, which `markingCommand(in:)` turns into this option.
    @Option(name: .customLong("command-word"), help: ArgumentHelp(visibility: .private))
    var command: [String] = []

    @OptionGroup(title: "Output")
    var output: MemberOutput

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var format: OutputFormat { output.style.format }
    var layout: TableLayout { TableLayout(output.style, columns: output.columns) }

    /// The same command line, with each word behind `--` as the value of an option.
    ///
    /// The parser takes only one list of arguments for a command, here that of the names.
    static func markingCommand(in arguments: [String]) -> [String] {
        guard arguments.first == configuration.commandName,
            let end = arguments.firstIndex(of: "--")
        else { return arguments }
        return arguments[..<end] + arguments[(end + 1)...].map { "--command-word=" + $0 }
    }

    func validate() throws {
        guard !watch || connection.url.count < 2 else {
            throw ValidationError("--watch follows one node; give one --url")
        }
        try output.validate(
            watches: watch,
            hasCommand: !command.isEmpty,
            namesMembers: !names.isEmpty,
            nodes: connection.url.count
        )
        guard names.isEmpty || state.isEmpty && name == nil && meta.isEmpty && !watch else {
            throw ValidationError(
                "name members, or choose them with --state, --name and --meta, not both"
            )
        }
        guard names.isEmpty || service == nil else {
            throw ValidationError("name members, or choose them with --service, not both")
        }
        for tag in meta where TagText.parts(tag) == nil { throw TagText.error(tag) }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(
            environment: session.environment,
            acceptsNodeOption: true
        )
        guard names.isEmpty else { return try MemberReport.show(names, clients, session) }
        if let lines = try output.format.lines() { return try write(lines, clients[0], session) }
        guard clients.count == 1 else {
            let target = "/members" + filter.text
            let answers = try NodeClient.askEach(clients, target, for: MembersBody.self)
            let warnings: [String] = answers.compactMap {
                (try? $0.result.get().body).flatMap(MemberList.warning)
            }
            warnings.forEach(session.console.complain)
            let status: ExitStatus = try session.showEach(answers) { shown in
                let members = shown.flatMap(\.body.members)
                var table = MemberColumns(session.console, for: members, namesNodes: true)
                let rows = shown.flatMap { node, body in body.members.map { (node, $0) } }
                return table.rendered(rows)
            }
            return status == .done && !warnings.isEmpty ? .partly : status
        }
        let answer = try clients[0].ask("/members" + filter.text, for: MembersBody.self)
        var table = MemberColumns(session.console, for: answer.body.members)
        let isDrawn = watch && format == .table && session.console.canRedraw
        if !isDrawn {
            session.show(answer.bytes, listing: "members") { table.rendered(answer.body.members) }
        }
        MemberList.warning(about: answer.body).map(session.console.complain)
        if watch {
            try follow(clients[0], from: answer.body, isDrawn: isDrawn, &table, session)
        } else if !answer.body.complete {
            return .partly
        }
        if let name, answer.body.members.isEmpty {
            session.console.complain("no member matches \"\(name)\"; see pingctl members")
            return .no
        }
        return .done
    }

    private func write(
        _ lines: MemberLines,
        _ client: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        try lines.check(service: service)
        var file = try MemberFile(lines, path: output.file, command: command, client, session)
        guard watch else { return try file.write(filter) }
        return try file.follow(filter, staying.reconnection(session.console))
    }

    private var filter: QueryText {
        // Other programs want members that answer.
        let usual = if case .standard = output.format { [String]() } else { ["alive", "suspect"] }
        let states = state.isEmpty ? usual : state.map { $0.lowercased() }
        var query = QueryText([
            "state": states.isEmpty ? nil : states.joined(separator: ","), "name": name,
            "service": service,
        ])
        for case let (key, value)? in meta.map(TagText.parts) {
            query.append("meta." + key, value)
        }
        return query
    }

    /// Shows what changes, until it throws; `isDrawn`: as a whole screen.
    private func follow(
        _ client: NodeClient,
        from first: MembersBody,
        isDrawn: Bool,
        _ table: inout MemberColumns,
        _ session: CommandContext
    ) throws(PingctlError) {
        // A screen is drawn every second, so that it soon fits a window that has changed.
        let pollTimeout = Duration.seconds(isDrawn ? 1 : 30)
        client.pool.output = session.console
        var reconnection = staying.reconnection(session.console)
        reconnection.succeed()
        var polling = Polling(client, reconnection)
        var last = first
        if isDrawn { session.console.write("\u{1B}[2J") }
        while true {
            if isDrawn {
                session.console.write(table.screen(last, of: client.server, for: session.console))
            }
            var query = filter
            query.append("after", "\(last.version)")
            query.append("wait", pollTimeout.text)
            let request = client.request("/members" + query.text, waiting: pollTimeout)
            guard let answer = try polling.next(request, for: MembersBody.self) else { return }
            if answer.body.version == last.version {
                polling.slowDown()
            } else if !isDrawn {
                show(answer, since: last, &table, session)
            }
            last = answer.body
        }
    }

    private func show(
        _ answer: NodeClient.DecodedReply<MembersBody>,
        since last: MembersBody,
        _ table: inout MemberColumns,
        _ session: CommandContext
    ) {
        let members = answer.body.members
        let changed = members.indices.filter { !last.members.contains(members[$0]) }
        switch format {
        case .table:
            table.fit(session.console)
            let names = Set(members.map(\.name))
            let gone = last.members.filter { !names.contains($0.name) }
            session.console.write(table.continued(changed.map { members[$0] }, gone: gone))
        case .json: session.write(json: answer.bytes)
        case .ndjson:
            let elements = JSONElements.elements(of: "members", in: answer.bytes) ?? []
            for index in changed where index < elements.count {
                session.write(json: elements[index])
            }
        }
    }
}

/// Members as rows for people.
///
/// The incarnation is there only on request, and the cause only if a member has one.
struct MemberColumns {
    /// Longest tags before the column of causes, on a terminal.
    private static let metaColumns = 40

    private var table: Table
    private let namesNodes: Bool
    private let hasCauses: Bool
    private let hasIncarnation: Bool

    /// Chooses the columns for these members; with `namesNodes` there is a first one for the node
    /// that was asked.
    init(_ console: Console, for members: [MemberBody], namesNodes: Bool = false) {
        hasIncarnation = console.layout.isWide || !console.layout.columns.isEmpty
        let header: [String] =
            ["NAME", "ADDRESS", "STATE", "SELF"] + (hasIncarnation ? ["INCARNATION"] : [])
            + ["SINCE", "META"]
        self.namesNodes = namesNodes
        hasCauses = members.contains { $0.cause != nil }
        // Of members that are gone, the time says more than their tags.
        let dispensable: [Int] = hasIncarnation ? [] : hasCauses ? [3, 5, 4] : [4, 3]
        table = Table(
            header: (namesNodes ? ["NODE"] : []) + header + (hasCauses ? ["CAUSE"] : []),
            for: console,
            dispensable: dispensable.map { namesNodes ? $0 + 1 : $0 },
            tailColumns: hasCauses ? 18 : 12
        )
    }

    /// Members as several nodes see them.
    mutating func rendered(_ members: [(node: String, member: MemberBody)]) -> String {
        table.rendered(members.map { ["\($0.node)"] + row($0.member) })
    }

    /// A screen that is drawn over the one before: a line of counts, and as many members as fit.
    mutating func screen(
        _ members: MembersBody,
        of server: NodeURL,
        for console: Console
    ) -> String {
        if !hasCauses, members.members.contains(where: { $0.cause != nil }) {
            self = MemberColumns(console, for: members.members)
        }
        fit(console)
        let counts = members.counts
        let title =
            "\(members.viewer) at \(server): \(counts.alive) alive, \(counts.suspect) suspect, "
            + "\(counts.dead) dead, \(counts.left) left"
        let columns = console.columns ?? 80
        var lines = [DisplayWidth.cut(PrintableText.escaping(title), to: columns), ""]
        lines += rendered(members.members).split(separator: "\n").map(String.init)
        // The last line stays free: an end of line there would scroll the screen.
        let room = max(4, (console.rows ?? 24) - 1)
        if lines.count > room {
            let hidden = lines.count - room + 1
            lines = lines.prefix(room - 1) + ["and \(hidden) more"]
        }
        return "\u{1B}[H" + lines.map { $0 + "\u{1B}[K\n" }.joined() + "\u{1B}[J"
    }

    /// Adapts the table to the window, which may have changed.
    mutating func fit(_ console: Console) { table.terminalColumns = console.columns }

    mutating func rendered(_ members: [MemberBody]) -> String {
        table.rendered(members.map { row($0) })
    }

    /// Rows under the first ones: members that changed, and members that are listed no more.
    mutating func continued(_ members: [MemberBody], gone: [MemberBody]) -> String {
        table.continued(members.map { row($0) } + gone.map { row($0, state: "gone") })
    }

    private func row(_ member: MemberBody, state: String? = nil) -> [Table.Cell] {
        let state = state ?? member.state
        var tags = Self.summary(of: member)
        if hasCauses, table.terminalColumns != nil {
            tags = DisplayWidth.cut(tags, to: Self.metaColumns)
        }
        var cells: [Table.Cell] = [
            "\(member.name)", "\(member.address)",
            Table.Cell(state, colour: Self.colour(of: state)), member.isSelf ? "*" : "",
            Table.Cell(time: member.since), "\(tags)",
        ]
        if hasIncarnation { cells.insert("\(member.incarnation)", at: 4) }
        return hasCauses ? cells + ["\(member.cause ?? "")"] : cells
    }

    static func colour(of state: String) -> Table.Colour? {
        switch state {
        case "alive": .green
        case "suspect": .yellow
        case "dead": .red
        default: .dim
        }
    }

    /// Tags as `key=value` without pingd's own; other metadata as text, or else in base64.
    static func summary(of member: MemberBody) -> String {
        guard case .object(let fields) = member.meta else {
            let text = Data(base64Encoded: member.metaBase64).flatMap {
                String(validating: $0, as: UTF8.self)
            }
            return text.flatMap {
                $0.unicodeScalars.contains(where: PrintableText.isUnsafe) ? nil : $0
            }
                ?? member.metaBase64
        }
        return fields.filter { !ReservedTag.contains($0.key) }.map {
            "\($0.key)=\($0.value.plainText)"
        }
        .joined(separator: " ")
    }
}
