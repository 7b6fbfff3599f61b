// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl doctor`: GET /doctor.
struct DoctorCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "doctor",
        abstract: "Tests the links between members, and diagnoses problems.",
        discussion: """
            The members probe each other with small and large packets, over UDP and TCP. With up \
            to 64 members, every pair is tested; in a larger cluster, a sample is. The doctor also \
            compares the members' views and clocks. It reports the smallest set of causes that \
            explains the failures; docs/reference/findings.md describes each code.

            The exit code is 0 if no problems were found, and 1 if something is wrong. It is 2 if \
            something is recovering or unknown, for example when a member does not respond within \
            --timeout.

            EXAMPLES
              pingctl doctor
              pingctl doctor --links
              pingctl doctor --json | jq -r '.findings[].code'
            """
    )

    @Flag(help: "Also show the result for each link, as a matrix.")
    var links = false

    @Flag(help: "The same as -o json.")
    var json = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var format: OutputFormat { json ? .json : output.format }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let query = QueryText(["timeout": connection.timeout.text, "links": links ? "true" : nil])
        let target = "/doctor" + query.text
        let answer = try node.ask(target, for: DoctorBody.self, waiting: NodeClient.grace)
        session.show(answer.bytes, listing: "findings") {
            Self.report(answer.body, for: session.console)
                + (links ? LinkMatrix(answer.body.links ?? []).text(for: session.console) : "")
        }
        return ExitStatus(answer.body.verdict)
    }

    /// Names the size of the cluster too, if some members were not asked, such as other programs.
    static func coverage(of answer: DoctorBody) -> String {
        let pairs: Int = answer.pairs ?? 0
        let tested = pairs == 0 ? "" : ", \(answer.pairsTested ?? 0) of \(pairs) pairs tested"
        // The response has only the number of pairs, which is n (n - 1) / 2.
        let living = Int((2 * Double(max(0, pairs))).squareRoot()) + 1
        guard pairs == 0 || living <= answer.asked else {
            return
                "\(answer.asked) of \(living) members asked, \(answer.answered) answered\(tested)"
        }
        let members = answer.asked == 1 ? "1 member" : "\(answer.asked) members"
        return "\(answer.answered) of \(members) answered\(tested)"
    }

    private static func report(_ answer: DoctorBody, for console: Console) -> String {
        var report = FindingReport(for: console, at: answer.at, promises: answer.promises)
        let count = FindingReport.count(answer.findings)
        report.add(
            answer.verdict,
            coverage(of: answer) + (count.isEmpty ? "" : "; \(count)")
        )
        for finding in answer.findings { report.add(finding, showsEvidence: true) }
        report.add(unchecked: answer.unchecked)
        if answer.verdict != .well { report.add(unseen: answer.unseen) }
        if !answer.silent.isEmpty { report.addEmptyLine() }
        for silent in answer.silent {
            report.add("\(silent.member): \(silent.reason)", behind: "silent   ", colour: .yellow)
        }
        return report.text
    }
}
