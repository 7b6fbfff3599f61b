// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl certificates`: GET /certificates.
struct CertificatesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "certificates",
        abstract: "Shows the certificate of each public site, and why one is missing.",
        discussion: """
            Ask a gateway: a node knows the hosts that it publishes itself. SOURCE is file for \
            pingd --public-cert, and acme for --public-acme. RENEWAL is the next order, also after \
            a failure. GATEWAYS are the live ones that have this certificate.

            Errors follow the table, with the next step. The exit code is 1 if a host has no \
            valid certificate, or its renewal fails.

            EXAMPLES
              pingctl certificates
              pingctl certificates --node web1 -o json
            """
    )

    static let acceptsNodeOption: Bool = true

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.askRecent("/certificates", for: CertificatesBody.self)
        let rows = answer.body.certificates
        let console = session.console
        session.show(answer.bytes, listing: "certificates") {
            rows.isEmpty ? "" : Self.table(rows, for: console) + Self.errors(rows, for: console)
        }
        guard !rows.isEmpty else {
            let gateway = answer.body.gateways.first.map(ShellWord.quoted) ?? "NAME"
            console.complain(
                "that node publishes no site over TLS; ask a gateway: pingctl certificates --node "
                    + gateway
            )
            return .done
        }
        return rows.allSatisfy { $0.isValid && $0.error == nil } ? .done : .no
    }

    private static func table(_ rows: [CertificateBody], for console: Console) -> String {
        console.table(
            ["HOST", "SOURCE", "STATE", "ISSUER", "EXPIRES", "RENEWAL", "GATEWAYS"],
            dispensable: [3, 1],
            rows.map { row in
                [
                    "\(row.host)", "\(row.source)",
                    Table.Cell(row.state, colour: row.isValid ? nil : .red),
                    Table.Cell(row.issuer ?? ""), Table.Cell(row.expiresAt.map(minute) ?? ""),
                    Table.Cell(
                        row.nextOrderAt.map(minute) ?? (row.orderedBy == nil ? "" : "now"),
                        colour: row.error == nil ? nil : .yellow
                    ),
                    Table.Cell(row.gateways?.joined(separator: ",") ?? ""),
                ]
            }
        )
    }

    /// Cuts a time to `2026-11-22T10:00Z`.
    private static func minute(_ time: String) -> String { time.prefix(16) + "Z" }

    private static func errors(_ rows: [CertificateBody], for console: Console) -> String {
        var paragraphs = Paragraphs(for: console)
        for row in rows {
            guard let advice = row.advice else { continue }
            paragraphs.addEmptyLine()
            let subject = row.host + (row.failedBy.map { ", ordered by \($0)" } ?? "")
            paragraphs.add("\(subject): \(row.error ?? "no file has its certificate")")
            if let failure = row.testFailure { paragraphs.add(failure, behind: "  test  ") }
            paragraphs.add(advice, behind: "  next  ")
        }
        return paragraphs.text
    }
}
