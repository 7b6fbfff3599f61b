// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl event`: POST /events/{name}.
struct EventCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "event",
        abstract: "Sends a named event to all members, with an optional payload.",
        discussion: """
            Applications receive the event with pingctl events --types user-event. In a Serf \
            cluster, the event handlers of Serf agents receive it too, and it is limited to 512 \
            bytes, including 30 bytes of Serf's overhead. In other clusters, all pingd nodes \
            receive it, and the limit is 16 KiB. MEMBERS counts the other members that it is sent \
            to.

            EXAMPLES
              pingctl event deploy v1.2
              pingctl event cache-stale users --coalesce
              pingctl event release --file release.json
            """
    )

    @Argument(help: ArgumentHelp("Name of the event.", valueName: "name"))
    var name: String

    @OptionGroup
    var payload: PayloadOptions

    @Flag(help: "If several events have this name, run Serf's event handlers only for the newest.")
    var coalesce = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask(
            "/events/" + PercentEncoding.encode(name) + (coalesce ? "?coalesce=true" : ""),
            uploading: .bytes(try payload.bytes()),
            for: EventResultBody.self
        )
        let result = answer.body
        session.show(answer.bytes) {
            session.console.table(
                ["EVENT", "BYTES", "MEMBERS"],
                [["\(result.name)", "\(result.bytes)", "\(result.members)"]]
            )
        }
        if result.members == 0 {
            session.console.complain("no other member can receive it; see pingctl members")
        }
        return .done
    }
}
