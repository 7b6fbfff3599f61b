// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl certificates`: the certificates of public sites.
struct CertificatesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "certificates",
        abstract: "Shows each public site's certificate, or why it has none.",
        discussion: """
            Run this against a gateway, because a node knows only the hosts that it publishes \
            itself.

            EXAMPLES
              pingctl certificates
              pingctl certificates --node web1 -o json
              pingctl certificates renew example.com
            """,
        subcommands: [ListCertificatesCommand.self, RenewCertificateCommand.self],
        defaultSubcommand: ListCertificatesCommand.self
    )
}

/// `pingctl certificates list`: GET /certificates.
struct ListCertificatesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows each public site's certificate, or why it has none.",
        discussion: """
            SOURCE is file for pingd --public-cert, and acme for --public-acme. RENEWAL is when \
            the next order is due, including a retry after a failure. GATEWAYS lists the live \
            gateways that have this certificate.

            Errors and their remedies are printed below the table, as is the result of a trial \
            with another CA. The exit code is 1 if a host has no valid certificate, or if its \
            renewal is failing.

            EXAMPLES
              pingctl certificates list
              pingctl certificates list --node web1 -o json
            """
    )

    static let acceptsNodeOption: Bool = true

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask("/certificates", for: CertificatesBody.self)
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

    static func table(_ rows: [CertificateBody], for console: Console) -> String {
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

    static func errors(_ rows: [CertificateBody], for console: Console) -> String {
        var paragraphs = Paragraphs(for: console)
        for row in rows {
            if let issuer = row.trialIssuer {
                paragraphs.addEmptyLine()
                paragraphs.add(
                    "\(row.host): \(issuer) has issued a certificate. Clients still get the one "
                        + "above, which is better."
                )
            } else if row.untrusted == true {
                paragraphs.addEmptyLine()
                paragraphs.add("\(row.host): browsers do not trust this certificate.")
            }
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

/// `pingctl certificates renew`: POST /certificates/{host}/renew.
struct RenewCertificateCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "renew",
        abstract: "Orders a certificate now, with a new key, for all gateways.",
        discussion: """
            Run this against a gateway that publishes the host. The gateway places the order even \
            during a back-off, and reports which of the CA's rate limits it counts against. The \
            old certificate stays in use until the new one is issued, and is not revoked.

            The command waits up to two minutes for the result. The exit code is 1 if the order \
            failed, and 2 if it is still in progress. In both cases, the gateways keep trying.

            EXAMPLES
              pingctl certificates renew example.com
              pingctl certificates renew example.com --no-wait -o json
            """
    )

    private static let waitTime: Duration = .seconds(120)

    @Argument(help: "A published or redirected host.")
    var host: String

    @Flag(help: "Do not wait for the result.")
    var noWait: Bool = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let path = "/certificates/" + PercentEncoding.encode(host) + "/renew"
        let answer = try node.ask(path, uploading: .nothing, for: CertificateRenewalBody.self)
        let console = session.console
        session.show(answer.bytes) {
            var paragraphs = Paragraphs(for: console)
            paragraphs.add("A certificate for \(answer.body.host) is being ordered.")
            for limit in answer.body.limits { paragraphs.add(limit, behind: "  limit  ") }
            return paragraphs.text
        }
        if noWait { return .done }
        guard let row = try result(of: answer.body, at: node) else {
            console.complain("the order is still in progress; see pingctl certificates")
            return .partly
        }
        if session.format == .table {
            console.write(
                "\n" + ListCertificatesCommand.table([row], for: console)
                    + ListCertificatesCommand.errors([row], for: console)
            )
        } else if let error = row.error {
            console.complain(error)
        }
        return row.orderedFingerprint == answer.body.replaces ? .no : .done
    }

    /// Returns the host's row once the order has ended; `nil` if that takes too long.
    private func result(of renewal: CertificateRenewalBody, at node: NodeClient)
        throws(PingctlError) -> CertificateBody?
    {
        let deadline = ContinuousClock.now + Self.waitTime
        while ContinuousClock.now < deadline {
            try node.pool.pause(until: .now + .milliseconds(500))
            let rows = try node.ask("/certificates", for: CertificatesBody.self).body.certificates
            guard let row = rows.first(where: { $0.host == renewal.host }) else { return nil }
            // The request has cleared the former failure.
            if row.orderedFingerprint != renewal.replaces || row.failedBy != nil { return row }
        }
        return nil
    }
}
