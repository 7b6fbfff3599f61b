// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI
import Glibc

/// How `pingctl events` runs a command for each event.
struct HandlerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Remember the last event under this name. (default: the command and its filters)",
            valueName: "name"
        )
    )
    var name: String?

    @Option(
        help: ArgumentHelp(
            "Remember the last event in this file. (default: one below $XDG_STATE_HOME/pingctl, "
                + "or ~/.local/state/pingctl)",
            valueName: "file"
        ),
        completion: .file()
    )
    var state: String?

    @Option(
        help: ArgumentHelp(
            "How often to run a command that fails, for one event. (default: 5)",
            valueName: "number"
        )
    )
    var attempts: Int?

    @Option(
        help: ArgumentHelp(
            "Kill a command that runs longer, and count it as failed. (default: 5m)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var killAfter: Duration?

    func validate(hasCommand: Bool) throws {
        let isUsed = name != nil || state != nil || attempts != nil || killAfter != nil
        guard hasCommand || !isUsed else {
            throw ValidationError(
                "--name, --state, --attempts and --kill-after need a command after --, as in: "
                    + "events --types member-dead -- ./notify"
            )
        }
        guard name == nil || state == nil else {
            throw ValidationError("use either --name or --state, not both")
        }
        if let name, !NodeContext.isName(name) {
            throw ValidationError(
                "--name must be 1 to 64 letters, digits, dots, hyphens and underscores"
            )
        }
        guard state != "", state != "-" else {
            throw ValidationError("--state must be the path of a file")
        }
        guard attempts ?? 1 > 0 else { throw ValidationError("--attempts must be at least 1") }
    }
}

/// Runs a command for each event of a node, one after the other in their order.
///
/// While the command runs, the stream is not read: the node waits, or ends the connection, which is
/// then made again behind the last event that was read.
struct EventHandler {
    /// What became of one event.
    private enum Result {
        case handled
        /// The command has failed as often as it may.
        case skipped
        /// SIGINT or SIGTERM has come before the command had success.
        case interrupted
    }

    private static let usualAttempts = 5
    private static let usualLimit = Duration.seconds(300)
    /// Before the second attempt; each further pause is twice as long.
    private static let firstPause = Duration.seconds(1)
    private static let longestPause = Duration.seconds(60)

    private let command: [String]
    private let options: HandlerOptions
    private let client: GatewayClient
    private let session: CommandContext
    private let bookmark: EventBookmark
    /// Waits for commands alone, so that the stream is not read meanwhile.
    private let waiting: TransferPool

    init(
        _ events: EventsCommand,
        _ client: GatewayClient,
        _ session: CommandContext
    ) throws(PingctlError) {
        command = events.command
        options = events.handling
        self.client = client
        self.session = session
        try CommandRun.check(command[0], path: session.environment["PATH"])
        let filter = events.types + events.names.map { "--event=" + $0 }
        let words = options.name.map { [$0] } ?? filter + ["--"] + command
        var path = options.state
        if path == nil {
            path = try EventBookmark.usualPath(
                label: options.name ?? String(command[0].split(separator: "/").last ?? ""),
                words: ["\(client.server)"] + words,
                environment: session.environment
            )
        }
        bookmark = try EventBookmark(path: path ?? "", node: client.server)
        waiting = try TransferPool(for: client.server)
        CommandRun.prepare(client.pool, session.console)
        waiting.output = session.console
        waiting.signals = client.pool.signals
    }

    /// Runs until SIGINT or SIGTERM comes, or until the node is lost.
    func run(_ events: EventsCommand) throws(PingctlError) -> ExitStatus {
        let follower = EventFollower(
            client,
            types: events.types,
            names: events.names,
            after: bookmark.last ?? events.after,
            reconnection: events.staying.reconnection(session.console)
        )
        var handled = 0
        var skipped = 0
        while !Signals.haveInterrupted {
            for event in try follower.advance() {
                if event.type == "gap" {
                    session.console.complain(EventsCommand.sentence(of: event))
                    continue
                }
                switch try handle(event) {
                case .handled: handled += 1
                case .skipped: skipped += 1
                case .interrupted: return Self.status(handled: handled, skipped: skipped)
                }
                if let number = UInt64(event.id) { try bookmark.save(number) }
                if Signals.haveInterrupted {
                    return Self.status(handled: handled, skipped: skipped)
                }
            }
            // The node's heartbeats tell the number of events of other types, too.
            if let place = follower.place { try bookmark.save(place) }
            try client.pool.turn(until: follower.nextDeadline)
        }
        return Self.status(handled: handled, skipped: skipped)
    }

    private static func status(handled: Int, skipped: Int) -> ExitStatus {
        skipped == 0 ? .done : handled == 0 ? .no : .partly
    }

    /// Runs the command until it succeeds, at most as often as it may fail.
    private func handle(_ event: StreamEvent) throws(PingctlError) -> Result {
        let attempts = options.attempts ?? Self.usualAttempts
        // A pingctl that a handler has started must not pass on the variables of that event.
        let inherited = session.environment.filter { !$0.key.hasPrefix("PINGCTL_EVENT_") }
        let variables = inherited.merging(EventVariables.all(of: event, client)) { $1 }
        var pause = Self.firstPause
        for attempt in 1...attempts {
            guard let reason = try run(event, variables, attempt: attempt) else { return .handled }
            let member = variables["PINGCTL_EVENT_MEMBER"].map { " of \($0)" } ?? ""
            let what = "event \(event.id) (\(event.type)\(member)): \(reason)"
            guard attempt < attempts else {
                session.console.complain("\(what); skipped after attempt \(attempt)")
                return .skipped
            }
            guard !Signals.haveInterrupted else {
                session.console.complain("\(what); the next start begins with this event")
                return .interrupted
            }
            session.console.complain("\(what); trying again in \(pause.text)")
            let deadline = ContinuousClock.now + pause
            while ContinuousClock.now < deadline, !Signals.haveInterrupted {
                try waiting.turn(until: deadline)
            }
            if Signals.haveInterrupted { return .interrupted }
            pause = min(pause * 2, Self.longestPause)
        }
        return .skipped
    }

    /// Runs the command once.
    ///
    /// - Returns: why it has failed; `nil` if it has not.
    private func run(
        _ event: StreamEvent,
        _ variables: [String: String],
        attempt: Int
    ) throws(PingctlError) -> String? {
        var variables = variables
        variables["PINGCTL_EVENT_ATTEMPT"] = "\(attempt)"
        var run: CommandRun
        do {
            run = try CommandRun(
                command,
                variables: variables,
                input: EventsCommand.line(event, of: nil),
                outputLimitBytes: nil,
                timeLimit: options.killAfter ?? Self.usualLimit
            )
        } catch {
            return CommandRun.sentence(of: error, command[0])
        }
        try run.finish(in: waiting, session.console)
        return run.badEnding
    }
}

/// What a command finds in its environment about its event.
enum EventVariables {
    /// Changes that have a cause.
    private static let explained = ["member-suspect", "member-dead"]

    /// Asks the node for the cause; an older node tells none.
    static func all(of event: StreamEvent, _ client: GatewayClient) -> [String: String] {
        var variables = ["PINGCTL_EVENT_ID": event.id, "PINGCTL_EVENT_TYPE": event.type]
        let data = Data(event.data)
        let decoder = JSONDecoder()
        if let news = try? decoder.decode(MemberEventBody.self, from: data) {
            variables["PINGCTL_EVENT_AT"] = news.at
            variables["PINGCTL_EVENT_MEMBER"] = news.member.name
            variables["PINGCTL_EVENT_ADDRESS"] = news.member.address
            variables["PINGCTL_EVENT_STATE"] = news.member.state
            let entry = explained.contains(event.type) ? entry(of: news, event.type, client) : nil
            variables["PINGCTL_EVENT_CAUSE"] = entry?.cause
            variables["PINGCTL_EVENT_SUMMARY"] = entry?.summary
        } else if let message = try? decoder.decode(MessageBody.self, from: data) {
            variables["PINGCTL_EVENT_AT"] = message.receivedAt
            variables["PINGCTL_EVENT_MEMBER"] = message.from
        } else if let change = try? decoder.decode(ServiceEventBody.self, from: data) {
            variables["PINGCTL_EVENT_AT"] = change.at
            variables["PINGCTL_EVENT_NAME"] = change.service
            variables["PINGCTL_EVENT_MEMBER"] = change.instance.member
            variables["PINGCTL_EVENT_STATE"] = change.instance.health
        } else if let receipt = try? decoder.decode(ReceiptBody.self, from: data) {
            variables["PINGCTL_EVENT_AT"] = receipt.at
            variables["PINGCTL_EVENT_MEMBER"] = receipt.result.to
        } else if let event = try? decoder.decode(UserEventBody.self, from: data) {
            variables["PINGCTL_EVENT_AT"] = event.at
            variables["PINGCTL_EVENT_MEMBER"] = event.from
            variables["PINGCTL_EVENT_NAME"] = event.name
        }
        return variables
    }

    /// The entry of the history about this very change.
    private static func entry(
        of news: MemberEventBody,
        _ type: String,
        _ client: GatewayClient
    ) -> HistoryEntryBody? {
        let query = QueryText(["member": news.member.name, "types": type])
        let history = try? client.ask("/history" + query.text, for: HistoryBody.self).body
        // The node writes the entry just before the event; both times have the same form.
        return history?.entries.last { $0.at <= news.at }
    }
}
