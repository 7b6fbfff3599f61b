// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl doctor`: GET /doctor.
struct DoctorCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "doctor",
        abstract: "Asks all members what they see, and explains what does not match.",
        discussion: """
            Finds problems that one node cannot see: views that differ, two nodes with the same \
            name, a connection that is blocked in one direction, addresses that other members \
            cannot reach, and clocks that differ.

            Members that do not respond within --timeout are listed. Each finding has a code, \
            which docs/findings.md explains. If there is an error or a warning, the exit code is \
            1.

            EXAMPLES
              pingctl doctor
              pingctl doctor --timeout 5s
              pingctl doctor --json | jq -r '.findings[].code'
            """
    )

    @Flag(help: "The same as -o json.")
    var json = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var format: OutputFormat { json ? .json : output.format }

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.askRecent(
            "/doctor" + QueryText(["timeout": connection.timeout.text]).text,
            for: DoctorBody.self,
            waiting: GatewayClient.grace
        )
        session.show(answer.bytes, listing: "findings") {
            Self.report(answer.body, for: session.console)
        }
        return ExitStatus(Verdict(answer.body.verdict, ok: answer.body.ok))
    }

    private static func report(_ answer: DoctorBody, for console: Console) -> String {
        var report = FindingReport(for: console, at: answer.at)
        let count = FindingReport.count(answer.findings)
        let members = answer.asked == 1 ? "1 member" : "\(answer.asked) members"
        report.add(
            Verdict(answer.verdict, ok: answer.ok),
            "\(answer.answered) of \(members) answered" + (count.isEmpty ? "" : "; \(count)")
        )
        for finding in answer.findings { report.add(finding, showsEvidence: true) }
        report.add(unchecked: answer.unchecked ?? [])
        if !answer.silent.isEmpty { report.addEmptyLine() }
        for silent in answer.silent {
            report.add("\(silent.member): \(silent.reason)", behind: "silent   ", colour: .yellow)
        }
        return report.text
    }
}
