// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl forget`: POST /members/{name}/forget.
struct ForgetCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "forget",
        abstract: "Removes dead or departed members from the member lists of all nodes.",
        discussion: """
            Normally, nodes list dead members for 72h, and members that left for 24h (pingd \
            --keep-dead, --keep-left). This command removes them now, but keeps their history. A \
            member that returns is listed again. In a Serf cluster, Serf agents remove the member \
            too.

            Each node also deletes the durable messages that are waiting for the member. Messages \
            sent with --follow wait for the next owner of their key instead. \
            \(ConsequenceOptions.help)

            A live member is not removed, and the exit code is 1. Nodes that do not respond in \
            time are shown as silent and may keep listing the member; the exit code is then 2.

            EXAMPLES
              pingctl forget web3
              pingctl forget web3 --dry-run
              pingctl forget web2 web3 -o json
            """
    )

    @Argument(
        help: ArgumentHelp("Names of members that will not return.", valueName: "name"),
        completion: MemberNames.matching(state: "dead,left")
    )
    var names: [String]

    @OptionGroup
    var consent: ConsequenceOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var table = Table(header: ["MEMBER", "NODE", "STATUS"], for: session.console)
        var forgotten = 0
        var refused = 0
        var silent = 0
        for name in names {
            do throws(PingctlError) {
                let path = "/members/" + PercentEncoding.encode(name) + "/forget"
                let (before, isListed) = try Self.consequences(of: path, at: node)
                if consent.dryRun, !isListed, before.sentences.isEmpty {
                    session.console.complain("this node lists no \(name); see pingctl members")
                    refused += 1
                    continue
                }
                if let status = consent.stop(before: before, of: name, in: session) {
                    if status == .no { refused += 1 } else { forgotten += 1 }
                    if status == .partly { silent += 1 }
                    continue
                }
                let answer = try node.ask(
                    path,
                    uploading: .nothing,
                    for: ForgetBody.self,
                    waiting: NodeClient.grace
                )
                session.show(answer.bytes) {
                    let rows = Self.rows(answer.body)
                    return forgotten == 0 ? table.rendered(rows) : table.continued(rows)
                }
                for freed in answer.body.cancelled {
                    session.console.complain(
                        "\(freed.node) has cancelled its durable messages for \(name): "
                            + "\(freed.messages), with \(freed.bytes) bytes"
                    )
                }
                forgotten += 1
                silent += answer.body.silent.count
            } catch {
                guard error.exitStatus == .no else { throw error }
                refused += 1
                session.console.complain(error.sentence)
            }
        }
        if forgotten == 0 { return .no }
        return refused + silent == 0 ? .done : .partly
    }

    private static func consequences(of path: String, at node: NodeClient) throws(PingctlError)
        -> (Consequences, isListed: Bool)
    {
        var isListed = true
        let all = try Consequences(asking: node, path + "/preview", for: ForgetPreviewBody.self) {
            isListed = $0.listed
            describe($0, in: &$1)
        }
        return (all, isListed)
    }

    private static func describe(_ body: ForgetPreviewBody, in said: inout Consequences) {
        for outbox in body.outboxes {
            if outbox.cancelled > 0 {
                let messages = quantity(outbox.cancelled, "durable message")
                said.warn("this deletes \(messages) for \(body.name) at \(outbox.node)")
            }
            if outbox.kept > 0 {
                let messages = quantity(outbox.kept)
                said.note("\(outbox.node) keeps \(messages) for the next owner of the key")
            }
        }
        for sentence in body.undone ?? [] { said.warn(sentence) }
        if body.mayHaveJobs == true {
            said.note(
                "\(body.name) has not handed its jobs over; if any had no second copy, they run "
                    + "only when it starts again with its data directory"
            )
        }
        guard !body.notKnown.isEmpty else { return }
        let nodes = body.notKnown.joined(separator: ", ")
        said.doubt("it is not known what waits for \(body.name) at \(nodes)")
    }

    private static func rows(_ answer: ForgetBody) -> [[Table.Cell]] {
        answer.forgotten.map { node in
            ["\(answer.name)", "\(node)", Table.Cell("forgotten", colour: .green)]
        }
            + answer.silent.map { node in
                ["\(answer.name)", "\(node)", Table.Cell("silent", colour: .yellow)]
            }
    }
}
