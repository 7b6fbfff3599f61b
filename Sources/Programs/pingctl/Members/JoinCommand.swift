// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText

/// `pingctl join`: POST /join.
struct JoinCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "join",
        abstract: "Joins the node to a cluster, through the gossip address of any member.",
        discussion: """
            An address is HOST or HOST:PORT, with the gossip port of the member, not that of its \
            HTTP API. Without a port, the node uses its own gossip port (7946 by default). If a \
            name stands for several hosts, one of them is enough.

            --timeout is for all addresses together, at most 60s; attempts that have begun \
            continue after that. The exit code is 1 if no address was reached, and 2 if some were \
            not.

            EXAMPLES
              pingctl join 10.0.0.2
              pingctl join web1.example.com:7946 web2.example.com:7946 --timeout 3s
            """
    )

    @Argument(help: ArgumentHelp("HOST or HOST:PORT; IPv6 in brackets.", valueName: "address"))
    var addresses: [String]

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let order = JSONWriter.object { json in
            json.member("addresses", addresses) { $0.string($1) }
            json.member("timeout", connection.timeout.text)
        }
        do {
            let answer = try node.ask(
                "/join",
                uploading: .json(order),
                for: JoinBody.self,
                waiting: NodeClient.grace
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
    /// Whether the server at the address speaks HTTP; older nodes name the H of its response.
    fileprivate var isHTTPPort: Bool {
        ["port of an HTTP API", "type 72 is unknown"].contains { error?.contains($0) ?? false }
    }
}
