// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc
import JSONText
import Terminal
import TextForms

/// `pingctl join`: POST /join.
struct JoinCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "join",
        abstract: "Joins the node to a cluster, using an invitation or a member's address.",
        discussion: """
            To add this host to a cluster, run: ssh web1 pingctl invite | pingctl join -

            With -, pingctl reads the invitation from standard input. The node verifies the \
            invitation's key with the member, saves it, and joins. A node that has already been in \
            a cluster with other members keeps its own key.

            A node that already has the key needs only an address: HOST or HOST:PORT. Use the \
            member's gossip port, not its HTTP port. Without a port, the node uses its own gossip \
            port (7946 by default). If a hostname resolves to several hosts, reaching one of them \
            is enough.

            --timeout covers all addresses together, and is at most 60s. Attempts in progress \
            continue after it expires. The exit code is 1 if no address was reached, and 2 if only \
            some were.

            EXAMPLES
              pingctl join 10.0.0.2
              pingctl join web1.example.com:7946 web2.example.com:7946 --timeout 3s
            """
    )

    /// More than any invitation.
    private static let invitationBytes: Int = 4_096

    @Argument(
        help: ArgumentHelp(
            "HOST or HOST:PORT, with IPv6 in brackets; or - to read an invitation.",
            valueName: "address"
        )
    )
    var addresses: [String]

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard !addresses.contains(where: { Invitation.resembles($0) && !$0.contains("://") }) else {
            throw ValidationError(
                "other users can see arguments, so pass an invitation on standard input: "
                    + "pingctl join -"
            )
        }
        guard addresses == ["-"] || !addresses.contains("-") else {
            throw ValidationError("- reads an invitation, which needs no further address")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard addresses == ["-"] else { return try join(addresses, key: nil, node, session) }
        let invitation: Invitation = try readInvitation(session.console)
        let status = try join([invitation.address], key: invitation.key, node, session)
        if try !node.ask("/keys", for: KeysBody.self).body.saved {
            session.console.complain(
                "the node has no --data-dir, so start it next time with this line in PINGD_JOIN"
            )
        }
        return status
    }

    private func readInvitation(_ console: Console) throws(PingctlError) -> Invitation {
        let text: String
        if isatty(STDIN_FILENO) == 1 {
            console.complain("paste the line of pingctl invite, and press Enter")
            text = readLine() ?? ""
        } else {
            text = try InputFile.text(named: "-", limitBytes: Self.invitationBytes).trimmed
        }
        guard !text.isEmpty else {
            throw .unusableCredentials(
                "standard input has no invitation; pingctl invite prints one at a member"
            )
        }
        do { return try Invitation(text) } catch { throw .unusableCredentials(error.sentence) }
    }

    private func join(
        _ addresses: [String],
        key: [UInt8]?,
        _ node: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        let order = JSONWriter.object { json in
            json.member("addresses", addresses) { $0.string($1) }
            if let key { json.member("key", Base64.encode(key)) }
            json.member("timeout", connection.timeout.text)
        }
        do {
            let answer = try node.ask(
                "/join",
                uploading: .json(order),
                for: JoinBody.self,
                waiting: NodeClient.grace * (key == nil ? 1 : 2)
            )
            session.show(answer.bytes, listing: "results") {
                table(answer.body.results, session.console)
            }
            return answer.body.failed == 0 ? .done : .partly
        } catch {
            if case .problem(let problem) = error, let results = problem.addresses,
                format == .table
            {
                session.console.write(table(results, session.console))
            }
            if case .problem(let problem) = error,
                let result = problem.addresses?.first(where: \.isHTTPPort)
            {
                throw .isHTTPPort(address: result.address)
            }
            throw error
        }
    }

    private func table(_ results: [JoinResultBody], _ console: Console) -> String {
        console.table(
            ["ADDRESS", "STATUS", "ERROR"],
            results.map { result in
                [
                    "\(result.address)",
                    Table.Cell(result.status, colour: result.status == "joined" ? .green : .red),
                    result.isHTTPPort ? "this is the port of an HTTP API" : "\(result.error ?? "")",
                ]
            }
        )
    }
}

extension JoinResultBody {
    /// Whether the server at the address speaks HTTP.
    fileprivate var isHTTPPort: Bool {
        error?.contains("port of an HTTP API") == true
    }
}
