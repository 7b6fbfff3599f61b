// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText

/// `pingctl reachability`: GET /probes, until each member has been probed anew.
struct ReachabilityCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "reachability",
        abstract: "Checks that every live member responds, and lists those that do not.",
        discussion: """
            The node probes its members in turn, one per probe interval (1s by default), whatever \
            software they run. This command waits until every alive or suspect member has either \
            responded to a new probe or missed two in a row, which takes about a second per \
            member. If a member did not respond, the exit code is 1.

            EXAMPLES
              pingctl reachability
              pingctl reachability --wait 1m -o json
            """
    )

    @Option(
        help: ArgumentHelp(
            "How long to wait for all members. (default: 30s plus 3s per member)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    static let acceptsNodeOption = true

    /// The time between two requests for the node's latest probes.
    private static let interval = Duration.milliseconds(200)

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        node.pool.output = session.console
        let known = try node.ask("/members?state=alive,suspect", for: MembersBody.self).body
        guard known.complete else { throw .membersUnknown(node: known.viewer) }
        let names = known.members.filter { !$0.isSelf }.map(\.name)
        let reachability = try probe(names, node, session)
        show(reachability, names, session)
        return reachability.silent.isEmpty ? .done : .no
    }

    /// Reads new probes until each member has answered one or missed enough, or `--wait` is over.
    private func probe(
        _ names: [String],
        _ node: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> Reachability {
        var reachability = Reachability(members: names)
        var last = try node.ask("/probes", for: ProbesBody.self).body.last
        let deadline = ContinuousClock.now + (wait ?? .seconds(30) + .seconds(3) * names.count)
        var bar = ProgressBar("probed", environment: session.environment)
        defer { bar.clear() }
        while !reachability.isDone, .now < deadline {
            bar.show(reachability.settled, of: names.count)
            try node.pool.pause(until: min(.now + Self.interval, deadline))
            let answer = try node.ask("/probes?after=\(last)", for: ProbesBody.self).body
            reachability.add(answer.probes)
            last = max(last, answer.last)
        }
        return reachability
    }

    private func show(_ reachability: Reachability, _ names: [String], _ session: CommandContext) {
        let silent = reachability.silent
        let answered = names.count - silent.count
        let json = JSONWriter.object { json in
            json.member("asked", names.count)
            json.member("answered", answered)
            json.member("silent", silent) { $0.string($1) }
        }
        session.show(json) {
            let rows = names.sorted().map { Self.row($0, reachability.findings[$0]) }
            let table = session.console.table(["MEMBER", "ANSWER", "MS"], rows)
            return (rows.isEmpty ? "" : table) + "\(answered) of \(names.count) members answered\n"
        }
    }

    private static func row(_ name: String, _ finding: Reachability.Finding?) -> [Table.Cell] {
        guard case .answered(let time) = finding else {
            return ["\(name)", Table.Cell("none", colour: .red), ""]
        }
        return ["\(name)", Table.Cell("yes", colour: .green), "\(Milliseconds.text(time))"]
    }
}

extension ProbeBody {
    /// `nil` if no answer came directly and in time.
    var roundTrip: Duration? { rttMs.map { .microseconds(Int64($0 * 1_000)) } }
}

/// Which members answer, judged by probes that ended after the question.
struct Reachability {
    enum Finding: Equatable {
        case answered(after: Duration)
        /// Probes without an answer, so far.
        case missed(Int)
    }

    /// Missed probes that make a member silent: a single packet may be lost.
    private static let missLimit = 2

    /// By name.
    private(set) var findings: [String: Finding]

    init(members: [String]) {
        findings = Dictionary(members.map { ($0, .missed(0)) }) { first, _ in first }
    }

    mutating func add(_ probes: [ProbeBody]) {
        for probe in probes {
            guard case .missed(let count) = findings[probe.name] else { continue }
            findings[probe.name] =
                probe.roundTrip.map { .answered(after: $0) } ?? .missed(count + 1)
        }
    }

    /// How many members need no further probe.
    var settled: Int {
        findings.values.count { finding in
            switch finding {
            case .answered: true
            case .missed(let count): count >= Self.missLimit
            }
        }
    }

    var isDone: Bool { settled == findings.count }

    /// Sorted by name.
    var silent: [String] {
        findings.compactMap { name, finding in
            if case .missed = finding { name } else { nil }
        }
        .sorted()
    }
}
