// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Findings
import GatewayAPI
import TextForms

/// `pingctl status`: GET /status.
struct StatusCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "status",
        abstract: "Shows the cluster's problems, their remedies, and each site's traffic.",
        discussion: """
            Any node reports on the whole cluster. To test the links between members too, use \
            pingctl doctor.

            Each site's statistics cover the last minute. Only definite failures, such as 5xx \
            responses, count as problems. A 404 may be intentional, so check the statistics for \
            those.

            The exit code is 0 if no problems were found, 1 if something is wrong, and 2 if \
            something is recovering or unknown.

            EXAMPLES
              pingctl status
              pingctl status --local
              pingctl status --local --node web2
              pingctl status -o json
              pingctl status --url http://10.0.0.1:8946 --url http://10.0.0.2:8946
            """
    )

    @Flag(help: "Show only the node's own findings, without those of other members.")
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
        let answers = try NodeClient.askEach(clients, target, for: StatusBody.self)
        guard clients.count > 1 else {
            let answer = try answers[0].result.get()
            session.show(answer.bytes) { Self.report(answer.body, for: session.console) }
            return ExitStatus(answer.body.verdict)
        }
        let status = try session.showEach(answers) { shown in
            shown.map { "\($0.node)\n" + Self.report($0.body, for: session.console) }
                .joined(separator: "\n")
        }
        let verdicts = answers.compactMap { try? $0.result.get().body.verdict }
        if verdicts.contains(.wrong) { return .no }
        return verdicts.contains(.unknown) ? ExitStatus(.unknown) : status
    }

    private static func report(_ status: StatusBody, for console: Console) -> String {
        var report = FindingReport(for: console, at: status.at, promises: status.promises)
        let node = status.node
        let counts = status.counts
        let count = FindingReport.count(status.findings)
        report.add(status.verdict, count)
        // These qualify the first line, so they must not be overlooked.
        let isLeading: (FindingBody) -> Bool = { $0.kind == .requestsUnsuccessful }
        for note in status.findings.filter(isLeading) { report.add(note, showsEvidence: false) }
        if status.findings.contains(where: isLeading) { report.addEmptyLine() }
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
        for line in status.traffic?.lines ?? [] { report.add(line, behind: "site     ") }
        if status.ok { report.addKeptPromises() }
        for var finding in status.findings where !isLeading(finding) {
            // Observations of members are long, and their summary has the cause.
            finding.evidence = finding.subject == nil ? [] : Array(finding.evidence.prefix(3))
            report.add(finding, showsEvidence: true)
        }
        report.add(unchecked: status.unchecked)
        if !status.ok { report.add(unseen: status.unseen) }
        return report.text
    }

    private static func scope(_ reports: StatusBody.Reports) -> String {
        let older = reports.older
        let missing = reports.missing
        return [
            "the findings of \(quantity(reports.current, "member"))",
            older.isEmpty ? nil : "too old: \(listed(older))",
            missing.isEmpty ? nil : "old or missing: \(listed(missing))",
            reports.unable == 0 ? nil : "\(reports.unable) cannot report any",
        ].compactMap(\.self).joined(separator: "; ")
    }
}
