// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import JSONText
import Terminal

/// `pingctl tls`: certificates for a cluster that has no CA of its own.
struct TLSCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "tls",
        abstract: "Creates TLS certificates for nodes and clients.",
        discussion: """
            Use this if your cluster has no certificate authority (CA) yet. pingctl does not \
            contact a node.

            EXAMPLES
              pingctl tls init web1 web2
            """,
        subcommands: [InitCertificatesCommand.self]
    )
}

/// `pingctl tls init`: asks no node.
struct InitCertificatesCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "init",
        abstract: "Creates a CA, and certificates for nodes and clients.",
        discussion: """
            For each node, list all hostnames and addresses that clients use to reach it, \
            separated by commas. Each node and client gets one file with its certificate and key. \
            If the folder already contains a CA, pingctl reuses it, so you can add nodes later.

            Copy ca.pem to every node and client. Keep ca.key secret and off the nodes, because it \
            can issue certificates that all of them trust.

            EXAMPLES
              pingctl tls init web3,web3.example,10.0.0.3
              pingctl tls init --client 'grafana read'
              pingd --http 0.0.0.0:8946 --http-tls-cert web3.pem --http-tls-client-ca ca.pem
              pingctl self --url https://web3:8946 --cacert ca.pem --client-cert admin.pem
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Hostnames and addresses of a node, separated by commas.",
            valueName: "node"
        )
    )
    var nodes: [String] = []

    @Option(
        help: ArgumentHelp(
            "Name of a client; repeatable. To restrict the client, add its permissions after a "
                + "space: read,send,operate. (default: admin, when creating a CA)",
            valueName: "name"
        )
    )
    var client: [String] = []

    @Option(
        help: ArgumentHelp("Folder to write the files to.", valueName: "folder"),
        completion: .directory
    )
    var folder = "tls"

    @Option(help: ArgumentHelp("Validity of the certificates, in days.", valueName: "number"))
    var days = 365

    @Flag(help: "Replace certificates that already exist.")
    var renew = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    var format: OutputFormat { output.format }
    var layout: TableLayout { output.layout }

    func validate() throws {
        guard !nodes.isEmpty || !client.isEmpty else {
            throw ValidationError("name at least one node, for example: pingctl tls init web1")
        }
        guard (1...3_650).contains(days) else { throw ValidationError("--days must be 1 to 3650") }
        let orders = self.orders(isNew: false)
        for order in orders {
            if let flaw = order.flaw { throw ValidationError(flaw) }
        }
        let files = orders.map(\.file)
        if let double = files.first(where: { file in files.count { $0 == file } > 1 }) {
            throw ValidationError(
                "two certificates would be written to \(double); give each its own name"
            )
        }
    }

    private func orders(isNew: Bool) -> [CertificateOrder] {
        let clients = client.isEmpty && isNew ? ["admin"] : client
        return nodes.map { .node($0.split(separator: ",").map(String.init)) }
            + clients.map { .client($0) }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let authority = try CertificateFolder(folder)
        let orders = self.orders(isNew: authority.isNew)
        if !renew { try authority.checkAbsence(of: orders) }
        var files = try authority.keepAuthority()
        for order in orders { files.append(try authority.issue(order, days: days)) }
        let json = JSONWriter.object { json in
            json.member("files", files) { json, file in
                json.object { json in
                    json.member("path", file.path)
                    json.member("holds", file.holds)
                }
            }
        }
        session.show(json, listing: "files") {
            session.console.table(["FILE", "HOLDS"], files.map { ["\($0.path)", "\($0.holds)"] })
        }
        return .done
    }
}

/// A certificate to be made.
enum CertificateOrder: Equatable {
    /// All that clients call the node; the first is the name of the file.
    case node([String])
    /// A name, and behind a space what it permits.
    case client(String)

    /// The common name, which fits into a certificate with 64 bytes.
    static let nameBytes = 64
    private static let permissions: Set<Substring> = ["read", "send", "operate"]

    var name: String {
        switch self {
        case .node(let names): names.first ?? ""
        case .client(let name): name
        }
    }

    var file: String { (name.split(separator: " ").first.map(String.init) ?? "") + ".pem" }

    /// The names and addresses of a node, in OpenSSL's form; the node's own machine calls it
    /// `localhost`.
    var hosts: String? {
        guard case .node(let names) = self else { return nil }
        var hosts = names
        for name in ["localhost", "127.0.0.1", "::1"] where !hosts.contains(name) {
            hosts.append(name)
        }
        return hosts.map { (Self.isAddress($0) ? "IP:" : "DNS:") + $0 }.joined(separator: ",")
    }

    /// What is wrong with the names; `nil` if nothing is.
    var flaw: String? {
        let words = name.split(separator: " ", omittingEmptySubsequences: false)
        let names: [String]
        switch self {
        case .node(let all): names = all
        case .client: names = [String(words[0])]
        }
        guard !names.isEmpty, names.allSatisfy(Self.isName), file != "ca.pem" else {
            return "\"\(name)\" cannot be a name here; use letters, digits, dots and dashes, or an "
                + "address, and not ca"
        }
        guard name.utf8.count <= Self.nameBytes else {
            return "\"\(name)\" is longer than \(Self.nameBytes) bytes"
        }
        if case .client = self, words.count > 1 {
            let permitted = words[1].split(separator: ",", omittingEmptySubsequences: false)
            guard words.count == 2, permitted.allSatisfy(Self.permissions.contains) else {
                return "after the name \(words[0]) and a space, only these permissions are "
                    + "possible: read,send,operate"
            }
        }
        return nil
    }

    private static func isName(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix(".") && !text.hasPrefix("-")
            && text.utf8.allSatisfy { $0.isLetterOrDigit || ".-_:*".utf8.contains($0) }
            && (!text.contains(":") || isAddress(text))
    }

    private static func isAddress(_ text: String) -> Bool {
        var bytes = in6_addr()
        return inet_pton(AF_INET, text, &bytes) == 1 || inet_pton(AF_INET6, text, &bytes) == 1
    }
}
