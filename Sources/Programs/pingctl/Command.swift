// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// A subcommand that answers with an exit code.
protocol ClientCommand: ParsableCommand {
    /// How its answers are shown.
    var format: OutputFormat { get }
    var layout: TableLayout { get }
    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus
}

extension ClientCommand {
    var format: OutputFormat { .table }
    var layout: TableLayout { TableLayout() }
}

/// A subcommand that shows the answers of nodes.
protocol TableCommand: ClientCommand {
    var output: OutputOptions { get }
    var connection: ConnectionOptions { get }
}

extension TableCommand {
    var format: OutputFormat { output.format }
    var layout: TableLayout { output.layout }
}

/// A subcommand that asks one node and shows its answer.
protocol NodeCommand: TableCommand {
    /// Whether a node hands the command's requests on to another member (`--node`).
    static var acceptsNodeOption: Bool { get }
    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus
}

extension NodeCommand {
    static var acceptsNodeOption: Bool { false }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(
            environment: session.environment,
            acceptsNodeOption: Self.acceptsNodeOption
        )
        return try ask(client, session)
    }
}

/// What a command is given besides its arguments.
struct CommandContext {
    var console: Console
    let environment: [String: String]
    /// How answers are shown.
    var format = OutputFormat.table

    /// Shows one answer: `table` for people, or the JSON itself.
    ///
    /// With `listing`, ndjson has one line for each element of the array under that key.
    func show(_ json: [UInt8], listing key: String? = nil, table: () -> String) {
        switch (format, key) {
        case (.table, _): console.write(table())
        case (.json, _): write(json: json)
        case (.ndjson, nil): write(json: JSONElements.compact(json))
        case (.ndjson, let key?): console.write(JSONElements.lines(of: key, in: json))
        }
    }

    /// Writes a body of JSON, and ends the line if the server did not.
    func write(json bytes: [UInt8]) {
        console.write(json: bytes.last == 0x0A ? bytes : bytes + [0x0A])
    }
}

/// What pingctl tells the shell; after sysexits(3) from 64 on.
enum ExitStatus: Int32 {
    case done = 0
    /// The answer is no: no such member, not healthy, no recipient took the message.
    case no = 1
    /// Some were reached and some were not.
    case partly = 2
    /// The command line, or what it names, cannot work.
    case usage = 64
    /// The node cannot be reached, or something else answers there.
    case unreachable = 69
    /// Standard output could not be written.
    case outputLost = 74
    /// The same may succeed later.
    case tryAgain = 75
    /// The node refuses us.
    case notAllowed = 77

    /// For `--help`.
    static let help = """
        EXIT CODES
          0   success
          1   failed: no such member, node not ready, or message not accepted
          2   partly done: some were reached and others not, or the health is not known
          64  wrong usage: a command, option, value or file that cannot work
          69  the node cannot be reached, or the server is not pingd
          74  the output cannot be written
          75  temporary failure: try again later
          77  access denied: this user or token may not do that
          130 interrupted (Ctrl-C)
        """
}

extension CommandConfiguration {
    /// Describes a subcommand, whose help ends with the exit codes.
    init(
        name: String,
        abstract: String,
        discussion: String,
        subcommands: [any ParsableCommand.Type] = [],
        defaultSubcommand: (any ParsableCommand.Type)? = nil
    ) {
        self.init(
            commandName: name,
            abstract: abstract,
            discussion: discussion + "\n\n" + ExitStatus.help,
            subcommands: subcommands,
            defaultSubcommand: defaultSubcommand
        )
    }
}

/// Reads durations of the command line.
enum DurationText {
    static func positive(_ text: String) throws -> Duration {
        try read(text, least: .milliseconds(1))
    }

    static func zeroOrMore(_ text: String) throws -> Duration { try read(text, least: .zero) }

    /// The lifetime of a message or a job, which may be longer than any other.
    static func upToAYear(_ text: String) throws -> Duration {
        try read(text, least: .zero, most: .seconds(365 * 86_400))
    }

    static func read(
        _ text: String,
        least: Duration,
        most: Duration = .longestText
    ) throws -> Duration {
        guard let duration = Duration(unlimited: text) else {
            throw ValidationError("write a duration like 500ms, 10s or 1h30m")
        }
        guard (least...most).contains(duration) else {
            throw ValidationError("use a duration from \(least.text) to \(most.text)")
        }
        return duration
    }
}

/// A size on the command line.
struct SizeArgument: ExpressibleByArgument {
    let bytes: Int

    init(bytes: Int) { self.bytes = bytes }

    init?(argument: String) {
        guard let bytes = TypedSize.read(argument) else { return nil }
        self.bytes = bytes
    }

    var defaultValueDescription: String { "\(bytes)" }
}

/// What a command that stays does when its connection breaks.
struct FollowOptions: ParsableArguments {
    /// `nil` if the command line does not say.
    @Option(
        help: ArgumentHelp(
            "How long to keep reconnecting after the connection is lost; 0s disables it. (default: "
                + "1m)",
            valueName: "duration"
        ),
        transform: DurationText.zeroOrMore
    )
    var reconnect: Duration?

    /// Tells of breaks on standard error; `node` is named where there are several.
    func reconnection(_ console: Console, of node: NodeURL? = nil) -> Reconnection {
        Reconnection(limit: reconnect ?? .seconds(60), of: node, complain: console.complain)
    }
}
