// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText

/// `pingctl self`: GET /self.
struct SelfCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "self",
        abstract: "Shows the node's own addresses, health, counters and queues.",
        discussion: """
            EXAMPLES
              pingctl self
              pingctl self --node web2
              pingctl self -o json
            """
    )

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(
            environment: session.environment,
            acceptsNodeOption: true
        )
        guard clients.count == 1 else {
            let answers = try NodeClient.askEach(clients, "/self", for: SelfBody.self)
            return try session.showEach(answers) { shown in
                shown.map { "\($0.node)\n" + SelfTable.rendered($0.body, for: session.console) }
                    .joined(separator: "\n")
            }
        }
        let answer = try clients[0].ask("/self", for: SelfBody.self)
        session.show(answer.bytes) { SelfTable.rendered(answer.body, for: session.console) }
        return .done
    }
}

/// A node's report of itself, one fact a line.
enum SelfTable {
    static func rendered(_ node: SelfBody, for console: Console) -> String {
        let protocols = node.protocolVersions
        let state =
            node.leaving
            ? Table.Cell("leaving", colour: .dim)
            : node.ready
                ? Table.Cell("ready", colour: .green) : Table.Cell("not ready", colour: .yellow)
        var facts: [[Table.Cell]] = [
            ["name", "\(node.name)"],
            ["state", state],
            ["joined", node.joined ? "yes" : "no"],
            ["address", "\(node.address)"],
            ["bind", "\(node.bind)"],
            ["http", "\(node.tls == true ? "https://" : "")\(node.http)"],
            ["version", "\(node.version)"],
            ["uptime", "\(ElapsedTime.text(seconds: node.uptimeSeconds))"],
            ["incarnation", "\(node.incarnation)"],
            ["health score", "\(node.healthScore)"],
            ["protocol", "\(protocols.current) (\(protocols.min)-\(protocols.max))"],
        ]
        if let addresses = node.observes {
            // An observer has only name, state, API, version and uptime.
            facts =
                facts[..<2] + [["observes", "\(addresses.joined(separator: ", "))"]] + facts[5..<8]
        }
        let numbers = numbers("queue", node.queues) + numbers("counter", node.counters)
        return console.table(["", ""], facts + numbers)
    }

    private static func numbers(_ kind: String, _ values: [String: UInt64]) -> [[Table.Cell]] {
        values.sorted { $0.key < $1.key }
            .map { ["\(kind) \($0.key)", "\($0.value)"] }
    }
}

/// `pingctl health`: GET /readyz or /healthz.
struct HealthCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "health",
        abstract: "Shows whether the node is ready: listening, and joined to its cluster.",
        discussion: """
            A node with no address to join is ready as soon as it is listening. If the node is not \
            ready, the exit code is 1.

            EXAMPLES
              pingctl health
              pingctl health --live && echo the process responds
              pingctl health --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Flag(help: "Check only that the node is running and responding.")
    var live = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let target = live ? "/healthz" : "/readyz"
        let clients = try connection.clients(environment: session.environment)
        guard clients.count == 1 else { return try askEach(clients, target, session) }
        let answer = try clients[0].ask(target, for: HealthBody.self, accepting: [503])
        session.show(answer.bytes) {
            let reason = answer.body.reason.map { ": " + $0 } ?? ""
            return PrintableText.escaping(answer.body.status + reason) + "\n"
        }
        return answer.status < 300 ? .done : .no
    }

    private func askEach(
        _ clients: [NodeClient],
        _ target: String,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        let answers = try NodeClient.askEach(
            clients,
            target,
            for: HealthBody.self,
            accepting: [503]
        )
        let status = try session.showEach(answers) { shown in
            session.console.table(
                ["NODE", "STATUS", "REASON"],
                shown.map { node, body in
                    let colour = body.status == "ok" ? Table.Colour.green : .red
                    return [
                        "\(node)", Table.Cell(body.status, colour: colour), "\(body.reason ?? "")",
                    ]
                }
            )
        }
        let healthy = answers.count { (try? $0.result.get().status) == 200 }
        return healthy == answers.count ? status : healthy == 0 ? .no : .partly
    }
}
