// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc
import JSONText

/// `pingctl ping`: POST /rpc/{member}/ping; for other programs POST /send and GET /events.
struct PingCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "ping",
        abstract: "Pings members through the node, and shows their round-trip times.",
        discussion: """
            A pingd node responds to these pings itself, so no application sees them. If you give \
            no names, every other alive or suspect pingd node is pinged. The times include the \
            HTTP request and response.

            A member that runs other software is pinged only if you give its name. It receives the \
            message {"key":"ping","value":N}, and must send a pong with N+1. To check such members \
            without sending them a message, use pingctl reachability.

            Ctrl-C stops the command and shows a summary. The exit code is 0 if every member \
            responded at least once, 2 if some did, and 1 if none did. If you repeat --url, each \
            of those nodes pings the others, and each line shows the node.

            EXAMPLES
              pingctl ping
              pingctl ping --count 3 web2 web3
              pingctl ping --interval 200ms -o ndjson
              pingctl ping --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Names of the members to ping. (default: every other pingd node)",
            valueName: "member"
        ),
        completion: MemberNames.completion
    )
    var members: [String] = []

    @Option(help: ArgumentHelp("Stop after this many pings to each member.", valueName: "number"))
    var count: Int?

    @Option(
        help: ArgumentHelp(
            "Interval between pings, at least 10ms. (default: 1s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var interval = Duration.seconds(1)

    @Option(
        help: ArgumentHelp(
            "How long to wait for a pong before it counts as lost. (default: 2s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait = Duration.seconds(2)

    @OptionGroup(title: "Following")
    var staying: FollowOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard count ?? 1 > 0 else { throw ValidationError("--count must be at least 1") }
        guard interval >= .milliseconds(10) else {
            throw ValidationError("--interval must be at least 10ms")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(environment: session.environment)
        let pool = clients[0].pool
        pool.output = session.console
        var runs = [] as [PingRun]
        var failures = 0
        for client in clients {
            do throws(PingctlError) {
                let recipients = try recipients(client, session)
                guard !recipients.isEmpty else {
                    failures += 1
                    continue
                }
                if format == .table {
                    let names = PrintableText.escaping(
                        recipients.map(\.name).joined(separator: ", ")
                    )
                    session.console.write("PING \(names) through \(client.server)\n")
                }
                runs.append(
                    PingRun(
                        self,
                        client,
                        of: clients.count > 1 ? client.server : nil,
                        members: members.isEmpty ? [] : recipients,
                        session.console
                    )
                )
            } catch {
                failures += 1
                if failures == clients.count { throw error }
                session.console.complain(error.sentence(at: client.server))
            }
        }
        guard !runs.isEmpty else { return .no }
        pool.signals = Signals.watch([SIGINT])
        let lastError = try drive(runs, pool, session)
        // A run without pings, whose stream of pongs was never open, has nothing to sum up.
        for report in runs.map(\.report) where !report.tracker.tallies.isEmpty {
            session.show(report.json) { report.table(for: session.console) }
        }
        if let lastError, clients.count == 1 { throw lastError }
        let statuses = runs.map(\.report.exitStatus)
        if statuses.allSatisfy({ $0 == .no }) { return lastError?.exitStatus ?? .no }
        let isWhole = failures == 0 && lastError == nil && statuses.allSatisfy { $0 == .done }
        return isWhole ? .done : .partly
    }

    /// Carries all runs on until they are done, or until Ctrl-C.
    ///
    /// - Returns: the last error that ended one of them.
    private func drive(
        _ runs: [PingRun],
        _ pool: TransferPool,
        _ session: CommandContext
    ) throws(PingctlError) -> PingctlError? {
        var going = runs
        var last = nil as PingctlError?
        while !going.isEmpty, !Signals.haveInterrupted {
            for run in going {
                do throws(PingctlError) {
                    for verdict in try run.advance() { show(verdict, of: run.node, session) }
                } catch {
                    last = error
                    going.removeAll { $0 === run }
                    if let node = run.node { session.console.complain(error.sentence(at: node)) }
                }
            }
            going.removeAll(where: \.isDone)
            guard let deadline = going.map(\.nextDeadline).min() else { break }
            try pool.turn(until: deadline)
        }
        return last
    }

    /// The members of the first round; complains if there are none.
    private func recipients(
        _ client: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> [MemberBody] {
        let known = try client.ask("/members", for: MembersBody.self).body
        var seen: Set<String> = []
        var members = members.filter { seen.insert($0).inserted }
        if connection.url.count > 1, members.count > 1 {
            // Each node pings the others.
            members.removeAll { $0 == known.localName }
        }
        if members.contains(known.localName) { throw .pingsItself(known.localName) }
        guard members.isEmpty else {
            guard session.knows(members, in: known) else { return [] }
            return members.compactMap { name in known.members.first { $0.name == name } }
        }
        let others = known.members.filter {
            !$0.isSelf && $0.isPingd && ["alive", "suspect"].contains($0.state)
        }
        if others.isEmpty {
            session.console.complain("no other pingd node can be pinged; see pingctl members")
        }
        return others
    }

    /// `node` is the one that sent the ping, where there are several.
    private func show(
        _ verdict: PingTracker.Verdict,
        of node: NodeURL?,
        _ session: CommandContext
    ) {
        guard let ping = verdict.ping, format != .json else { return }
        if format == .ndjson {
            return session.write(json: PingLine.json(verdict, on: ping, through: node))
        }
        let text = PingLine.text(verdict, on: ping, within: wait)
        let line = PrintableText.escaping((node.map { "\($0): " } ?? "") + text)
        session.console.write(PingLine.fitting(line, to: session.console.columns) + "\n")
    }
}

/// One line of ping's output.
private enum PingLine {
    static func text(
        _ verdict: PingTracker.Verdict,
        on ping: PingTracker.Ping,
        within wait: Duration
    ) -> String {
        let member = ping.member
        let sequence = "seq=\(ping.sequence)"
        return switch verdict {
        case .answer(_, let time):
            "pong from \(member): \(sequence) " + (ping.isCall ? "" : "value=\(ping.answer) ")
                + "time=\(Milliseconds.text(time)) ms"
        case .duplicate: "pong from \(member): \(sequence) again"
        case .foreign(_, let sender):
            "pong from \(sender), though the ping was sent to \(member): \(sequence); not counted"
        case .missing: "no pong from \(member) within \(wait.text): \(sequence)"
        case .failed(_, let reason): "ping to \(member) failed: \(sequence): \(reason)"
        case .unrelated: ""
        }
    }

    /// Leaves out the value if the line is longer than the terminal is wide.
    static func fitting(_ line: String, to columns: Int?) -> String {
        guard let columns, DisplayWidth.columns(of: line) > columns,
            let start = line.firstRange(of: " value="), let end = line.firstRange(of: " time=")
        else { return line }
        return String(line[..<start.lowerBound] + line[end.lowerBound...])
    }

    static func json(
        _ verdict: PingTracker.Verdict,
        on ping: PingTracker.Ping,
        through node: NodeURL?
    ) -> [UInt8] {
        JSONWriter.object { json in
            if let node { json.member("node", "\(node)") }
            json.member("member", ping.member)
            json.member("seq", ping.sequence)
            switch verdict {
            case .answer(_, let time):
                json.member("status", "pong")
                json.member("value", ping.isCall ? nil : ping.answer)
                json.member("ms", time)
            case .duplicate: json.member("status", "duplicate")
            case .foreign(_, let sender):
                json.member("status", "foreign")
                json.member("from", sender)
            case .missing: json.member("status", "missing")
            case .failed(_, let reason):
                json.member("status", "failed")
                json.member("error", reason)
            case .unrelated: break
            }
        }
    }
}
