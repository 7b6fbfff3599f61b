// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Determinism
import FoundationEssentials
import GatewayAPI
import Glibc

/// How `pingctl events` runs a command for each event.
struct HandlerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Save the position of the last event under this name. (default: derived from the "
                + "command and its filters)",
            valueName: "name"
        )
    )
    var name: String?

    @Option(
        help: ArgumentHelp(
            "Save the position of the last event in this file. (default: a file in "
                + "$XDG_STATE_HOME/pingctl or ~/.local/state/pingctl)",
            valueName: "file"
        ),
        completion: .file()
    )
    var state: String?

    @Option(
        help: ArgumentHelp(
            "Maximum attempts for each event if the command fails. (default: 5)",
            valueName: "number"
        )
    )
    var attempts: Int?

    @Option(
        help: ArgumentHelp(
            "Kill a command that runs longer than this, and count it as failed. (default: 5m)",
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

/// The events of `pingctl events -- COMMAND`, one after the other in their order.
///
/// While an event is handled, the stream is not read: the node waits, or ends the connection, which
/// is then made again behind the last event that was read.
final class EventSource: WorkSource {
    /// One run of the command for an event.
    struct Attempt {
        let event: StreamEvent
        let variables: [String: String]
        var number: Int = 1
        var backoff = Backoff(.seconds(1), atMost: .seconds(60))
    }

    private enum State {
        /// Can go to `running`.
        case following
        /// Can go to `pausing` or `handled`.
        case running
        /// Can go to `running`.
        case pausing(Attempt, until: ContinuousClock.Instant)
        /// Can go to `running` with an event that was read before, otherwise to `resuming`.
        case handled
        /// The pool has a turn before the follower judges its silence; can go to `following`.
        case resuming
    }

    private static let usualAttempts: Int = 5
    private static let usualLimit: Duration = .seconds(300)

    let command: WorkerCommand
    private let attempts: Int
    private let client: NodeClient
    private let session: CommandContext
    private let bookmark: EventBookmark
    private let follower: EventFollower
    /// Waits for commands alone, so that the stream is not read meanwhile.
    private let waiting: TransferPool
    /// The events that were read, and not handled yet.
    private var events: ArraySlice<StreamEvent> = []
    private var state: State = .following
    private(set) var isOver: Bool = false

    init(
        _ events: EventsCommand,
        _ client: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) {
        let command: [String] = events.command
        let options: HandlerOptions = events.handling
        self.command = WorkerCommand(
            words: command,
            timeLimit: options.killAfter ?? Self.usualLimit
        )
        attempts = options.attempts ?? Self.usualAttempts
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
        follower = EventFollower(
            client,
            types: events.types,
            names: events.names,
            after: bookmark.last ?? events.after,
            isReader: true,
            reconnection: events.staying.reconnection(session.console)
        )
        waiting = try TransferPool(for: client.server)
        CommandRun.prepare(client.pool, session.console)
        waiting.signals = client.pool.signals
    }

    var pool: TransferPool {
        switch state {
        case .following, .resuming: client.pool
        case .running, .pausing, .handled: waiting
        }
    }

    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        switch state {
        case .following: follower.nextDeadline
        case .running: nil
        case .pausing(_, let until): until
        case .handled, .resuming: .now
        }
    }

    func take(room: Int) throws(PingctlError) -> [Work<Attempt>] {
        guard room > 0 else { return [] }
        var next: State = .resuming
        switch state {
        case .running: return []
        case .pausing(let attempt, let until): return until <= .now ? [begin(attempt)] : []
        case .following, .resuming:
            events = try follower.advance()[...]
            next = .following
        case .handled: break
        }
        while let event = events.popFirst() {
            guard event.type == "gap" else { return [begin(firstAttempt(at: event))] }
            session.console.complain(EventsCommand.sentence(of: event))
        }
        state = next
        // The node's heartbeats tell the number of events of other types, too.
        if let place = follower.place { try bookmark.save(place) }
        return []
    }

    func end(_ attempt: Attempt, with outcome: CommandOutcome) throws(PingctlError) -> WorkResult {
        let event: StreamEvent = attempt.event
        if let reason = outcome.badEnding {
            let member: String = attempt.variables["PINGCTL_EVENT_MEMBER"].map { " of \($0)" } ?? ""
            let what: String = "event \(event.id) (\(event.type)\(member)): \(reason)"
            guard attempt.number >= attempts else {
                postpone(attempt, saying: what)
                return .postponed
            }
            session.console.complain("\(what); skipped after attempt \(attempt.number)")
        }
        state = .handled
        if let number = UInt64(event.id) { try bookmark.save(number) }
        return outcome.badEnding == nil ? .finished : .failed
    }

    func stop() { isOver = true }

    private func firstAttempt(at event: StreamEvent) -> Attempt {
        // A pingctl that a handler has started must not pass on the variables of that event.
        let inherited = session.environment.filter { !$0.key.hasPrefix("PINGCTL_EVENT_") }
        let variables = inherited.merging(EventVariables.all(of: event, client)) { $1 }
        return Attempt(event: event, variables: variables)
    }

    private func begin(_ attempt: Attempt) -> Work<Attempt> {
        state = .running
        var variables: [String: String] = attempt.variables
        variables["PINGCTL_EVENT_ATTEMPT"] = "\(attempt.number)"
        let input: [UInt8] = EventsCommand.line(attempt.event, of: nil)
        return Work(item: attempt, variables: variables, input: input)
    }

    private func postpone(_ attempt: Attempt, saying what: String) {
        let future: String =
            Signals.haveInterrupted
            ? "the next start begins with this event"
            : "trying again in \(attempt.backoff.pause.text)"
        session.console.complain("\(what); \(future)")
        var next: Attempt = attempt
        next.number += 1
        let pause: Duration = next.backoff.next()
        state = .pausing(next, until: .now + pause)
    }
}

/// What a command finds in its environment about its event.
enum EventVariables {
    /// Changes that have a cause.
    private static let explained = ["member-suspect", "member-dead"]

    /// Asks the node for the cause.
    static func all(of event: StreamEvent, _ client: NodeClient) -> [String: String] {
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
        _ client: NodeClient
    ) -> HistoryEntryBody? {
        let query = QueryText(["member": news.member.name, "types": type])
        let history = try? client.ask("/history" + query.text, for: HistoryBody.self).body
        // The node writes the entry just before the event; both times have the same form.
        return history?.entries.last { $0.at <= news.at }
    }
}
