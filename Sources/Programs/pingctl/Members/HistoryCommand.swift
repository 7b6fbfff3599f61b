// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl history`: GET /history.
struct HistoryCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "history",
        abstract: "Shows what has changed in the cluster, when and why.",
        discussion: """
            The history lists members that joined, failed or left, and each member's deploys, \
            rollbacks, drains, reloads, maintenance, certificates and key rotations, oldest first. \
            Each node keeps its latest 10,000 entries, which survive a restart with pingd \
            --data-dir. --evidence shows what led to a member's change of state: unanswered pings, \
            reports from other members, and refutations.

            EXAMPLES
              pingctl history --since 1h
              pingctl history --since 12h --findings
              pingctl history --member web3 --evidence
              pingctl history --type deploy,roll-back --since 7d
              pingctl history --since 2026-11-22T22:00:00Z -o ndjson
            """
    )

    static let acceptsNodeOption = true

    /// How many changes a node lists unless it is asked for another number.
    private static let usualLimit = 100
    /// The most that a node lists.
    private static let greatestLimit = 10_000

    @Option(
        help: ArgumentHelp(
            "Only changes since this time: 30m, 1h or 7d ago, or a time such as "
                + "2026-11-22T22:00:00Z.",
            valueName: "time"
        )
    )
    var since: String?

    @Option(
        help: ArgumentHelp("Only changes to this member.", valueName: "name"),
        completion: MemberNames.completion
    )
    var member: String?

    @Option(
        help: ArgumentHelp(
            "Only changes of these types, such as member-dead; repeatable, or separated by commas.",
            valueName: "types"
        )
    )
    var type: [String] = []

    @Option(
        help: ArgumentHelp(
            "Show at most this many changes: the newest, or with --since the oldest. (default: "
                + "100, with --since 10000)",
            valueName: "number"
        )
    )
    var limit: Int?

    @Flag(
        name: [.customShort("v"), .customLong("evidence")],
        help: "Show the evidence below each change."
    )
    var showsEvidence = false

    @Flag(help: "Also show when the errors and warnings of pingctl status appeared and cleared.")
    var findings: Bool = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1") }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let query = QueryText([
            "member": member, "since": since,
            "types": type.isEmpty ? nil : type.joined(separator: ","),
            "findings": findings ? "true" : nil, "changes": type.isEmpty ? "true" : nil,
            "scope": "cluster",
            "limit": (limit ?? (since == nil ? nil : Self.greatestLimit)).map { "\($0)" },
        ])
        let answer = try node.ask("/history" + query.text, for: HistoryBody.self)
        let entries = answer.body.entries
        session.show(answer.bytes, listing: "entries") {
            HistoryTable.rendered(entries, showsEvidence: showsEvidence, for: session.console)
        }
        if format == .table, limit == nil, since == nil, entries.count == Self.usualLimit {
            session.console.complain("shown: the newest \(entries.count); for more, use --limit")
        }
        if let missing = answer.body.notKnown, !missing.isEmpty {
            session.console.complain("the changes at \(missing.inWords) are not known")
        }
        return .done
    }
}

/// Entries of the history as rows for people.
enum HistoryTable {
    static func rendered(
        _ entries: [HistoryEntryBody],
        showsEvidence: Bool,
        for console: Console
    ) -> String {
        var table = Table(
            header: ["TIME", "MEMBER", "EVENT", "DETAIL"],
            for: console,
            // The sentence says it, too.
            dispensable: [2],
            tailColumns: 40
        )
        table.breaksTail = true
        return table.rendered(
            entries.flatMap { entry in
                [row(entry, for: console)] + (showsEvidence ? rows(entry.evidence) : [])
            }
        )
    }

    private static func row(_ entry: HistoryEntryBody, for console: Console) -> [Table.Cell] {
        let type = Table.Cell(entry.type, colour: EventTable.colour(of: entry.type))
        var summary = entry.summary
        // Its column names the member already; scripts get the whole sentence.
        if console.isTerminal, summary.hasPrefix(entry.member + " ") {
            summary.removeFirst(entry.member.count + 1)
        }
        return [Table.Cell(time: entry.at), "\(entry.member)", type, "\(summary)"]
    }

    /// Rows below the change that the evidence led to; the member's column stays empty.
    ///
    /// Each probe of a silent member says the same, so equal sentences are one row with their
    /// number.
    private static func rows(_ evidence: [EvidenceBody]) -> [[Table.Cell]] {
        var counts: [String: Int] = [:]
        for item in evidence { counts[item.text, default: 0] += 1 }
        return evidence.compactMap { item in
            guard let count = counts.removeValue(forKey: item.text) else { return nil }
            let text = count == 1 ? item.text : "\(item.text) (\(count) times)"
            return [
                Table.Cell(time: item.at, colour: .dim), .blank,
                Table.Cell(item.kind, colour: .dim),
                Table.Cell(text, colour: .dim),
            ]
        }
    }
}
