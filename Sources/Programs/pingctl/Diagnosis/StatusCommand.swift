// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Findings
import GatewayAPI
import JSONText

/// `pingctl status`: GET /status.
struct StatusCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "status",
        abstract: "Shows whether the cluster is healthy, and how to solve each problem.",
        discussion: """
            The exit code is 0 if all is well, 1 if something is wrong, and 2 while something \
            recovers or is not known. "Well" means that the members, sites, services and queues \
            were seen to work; -o json has each of these promises. Any node answers for the whole \
            cluster; pingctl doctor also tests the links.

            EXAMPLES
              pingctl status
              pingctl status --local
              pingctl status --local --node web2
              pingctl status -o json
              pingctl status --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Flag(help: "Shows only what the node finds itself, without the findings of other members.")
    var local: Bool = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(
            environment: session.environment,
            acceptsNodeOption: true
        )
        let target = local ? "/status?local=true" : "/status"
        var answers = try NodeClient.askEach(clients, target, for: StatusBody.self)
        for (index, client) in clients.enumerated() {
            // An earlier release has only its own view, and refuses the parameter.
            if local, case .failure(.problem) = answers[index].result {
                answers[index] = try NodeClient.askEach(
                    [client],
                    "/status",
                    for: StatusBody.self
                )[0]
            }
            guard case .failure(let error) = answers[index].result, error.isUnknownPath else {
                continue
            }
            let answer = OlderStatus.ask(client, session.console)
            answers[index] = NodeAnswer(server: client.server, result: answer)
        }
        guard clients.count > 1 else {
            let answer = try answers[0].result.get()
            session.show(answer.bytes) { Self.report(answer.body, for: session.console) }
            return ExitStatus(Verdict(answer.body.verdict, ok: answer.body.ok))
        }
        let status = try session.showEach(answers) { shown in
            shown.map { "\($0.node)\n" + Self.report($0.body, for: session.console) }
                .joined(separator: "\n")
        }
        let verdicts = answers.compactMap { try? $0.result.get().body }
            .map { Verdict($0.verdict, ok: $0.ok) }
        if verdicts.contains(.wrong) { return .no }
        return verdicts.contains(.unknown) ? ExitStatus(.unknown) : status
    }

    private static func report(_ status: StatusBody, for console: Console) -> String {
        var report = FindingReport(for: console, at: status.at, promises: status.promises)
        let node = status.node
        let counts = status.counts
        let count = FindingReport.count(status.findings)
        report.add(Verdict(status.verdict, ok: status.ok), count)
        let place = node.address.isEmpty ? "(observer)" : "at \(node.address)"
        let health = node.healthScore == 0 ? "" : ", health score \(node.healthScore)"
        report.add(
            "\(node.name) \(place), pingd \(node.version), "
                + "up \(ElapsedTime.text(seconds: node.uptimeSeconds))"
                + (node.ready ? "" : ", not ready") + health,
            behind: "node     "
        )
        report.add(
            "\(counts.alive) alive, \(counts.suspect) suspect, \(counts.dead) dead, "
                + "\(counts.left) left",
            behind: "members  "
        )
        if !node.address.isEmpty, counts.alive > 1, status.ok || status.reports != nil {
            report.add(status.reports.map(scope) ?? "this node's view", behind: "scope    ")
        }
        if status.ok { report.addKeptPromises() }
        for var finding in status.findings {
            // Observations of members are long, and their summary has the cause.
            finding.evidence = finding.subject == nil ? [] : Array(finding.evidence.prefix(3))
            report.add(finding, showsEvidence: true)
        }
        report.add(unchecked: status.unchecked ?? [])
        report.add(unseen: status.unseen ?? [])
        return report.text
    }

    private static func scope(_ reports: StatusBody.Reports) -> String {
        let older = reports.older
        let missing = reports.missing
        return [
            "the findings of \(quantity(reports.current, "member"))",
            older.isEmpty ? nil : "with an earlier pingd: \(listed(older))",
            missing.isEmpty ? nil : "old or missing: \(listed(missing))",
            reports.unable == 0 ? nil : "\(reports.unable) cannot report any",
        ].compactMap(\.self).joined(separator: "; ")
    }
}

/// What a node without `/status` tells of members in trouble: an older pingd.
enum OlderStatus {
    /// Says on standard error that causes are missing.
    static func ask(
        _ client: NodeClient,
        _ console: Console
    ) -> Result<NodeClient.DecodedReply<StatusBody>, PingctlError> {
        do throws(PingctlError) {
            let node = try client.ask("/self", for: SelfBody.self).body
            let members = try client.ask("/members", for: MembersBody.self).body
            let status = status(of: node, members)
            var json = JSONWriter()
            status.write(to: &json)
            console.complain(
                "\(node.name) runs pingd \(node.version), which does not report causes, and lists "
                    + "dead members for 30 s only; update it"
            )
            return .success(
                NodeClient.DecodedReply(status: 200, body: status, bytes: json.bytes)
            )
        } catch {
            return .failure(error)
        }
    }

    static func status(of node: SelfBody, _ list: MembersBody) -> StatusBody {
        let findings = list.members.filter { ["dead", "suspect"].contains($0.state) }
            .map { member in
                FindingBody(
                    code: "unexplained",
                    severity: member.state == "dead" ? "error" : "warning",
                    member: member.name,
                    since: member.since,
                    summary: "\(member.name) is \(member.state).",
                    advice: "Check whether pingd runs there, and whether \(member.address) can be "
                        + "reached by UDP and TCP."
                )
            }
        return StatusBody(
            at: Timestamp.rfc3339(unixMilliseconds: ElapsedTime.present),
            node: StatusBody.Node(
                name: node.name,
                version: node.version,
                address: node.address,
                uptimeSeconds: node.uptimeSeconds,
                healthScore: node.healthScore,
                ready: node.ready
            ),
            counts: list.counts,
            findings: findings.sorted { $0.severity < $1.severity },
            unchecked: node.ready ? [] : ["\(node.name) is not ready."]
        )
    }
}
