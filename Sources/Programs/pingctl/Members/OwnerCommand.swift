// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI

/// `pingctl owner`: GET /owner.
struct OwnerCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "owner",
        abstract: "Shows which live member owns a key, by consistent hashing.",
        discussion: """
            Every node gives the same result. When a member leaves or dies, only its keys move to \
            other members. To send a message to the owner of a key, use pingctl send --owner.

            With --self, the exit code says whether the node is the owner: 0 if it is, 1 if not. \
            This is not a lock: during a network partition, each side has its own owner. If you \
            set --min-members to more than half of the members, the smaller side exits with 75. \
            The exit code is also 75 if there is no candidate or the node has not found its \
            cluster, and 1 if the service is unknown.

            EXAMPLES
              pingctl owner user-42
              pingctl owner user-42 -o json
              pingctl owner user-42 --service cache --count 3
              pingctl owner nightly-report --self --min-members 3 && ./report
            """
    )

    static let acceptsNodeOption = true

    @Argument(help: ArgumentHelp("Any string, such as a user id.", valueName: "key"))
    var key: String

    @Option(
        help: ArgumentHelp(
            "Show this many members, for placing replicas: the owner, and those next in line.",
            valueName: "n"
        )
    )
    var count: Int?

    @Flag(
        name: .customLong("self"),
        help: "Print nothing, and exit with 1 unless the node is among the owners."
    )
    var asksForSelf: Bool = false

    @Option(
        help: ArgumentHelp(
            "Exit with 75 if fewer members than this could own the key. Suspect members count.",
            valueName: "n"
        )
    )
    var minMembers: Int?

    @OptionGroup(title: "Candidates")
    var candidates: CandidateOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard count ?? 1 > 0 else { throw ValidationError("--count must be at least 1") }
        guard minMembers ?? 1 > 0 else { throw ValidationError("--min-members must be at least 1") }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var query = QueryText(["key": key, "count": count.map { "\($0)" }])
        candidates.add(to: &query)
        let answer = try node.ask("/owner" + query.text, for: OwnerBody.self)
        let body = answer.body
        if let minMembers, body.candidates < minMembers {
            session.console.complain(
                "only \(body.candidates) of the \(minMembers) required members could own the key; "
                    + "see pingctl members"
            )
            return .tryAgain
        }
        let owners = body.owners ?? [body.member]
        session.show(answer.bytes) {
            guard !asksForSelf else { return "" }
            return session.console.table(
                ["OWNER", "ADDRESS", "STATE", "SELF", "CANDIDATES", "KEY"],
                dispensable: [4, 3],
                owners.map { member in
                    [
                        "\(member.name)", "\(member.address)",
                        Table.Cell(member.state, colour: MemberColumns.colour(of: member.state)),
                        member.isSelf ? "*" : "", "\(body.candidates)", "\(body.key)",
                    ]
                }
            )
        }
        return !asksForSelf || owners.contains(where: \.isSelf) ? .done : .no
    }
}
