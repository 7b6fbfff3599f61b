// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import TextForms

/// What a gateway knows of the certificates of its public sites.
package struct CertificateFacts: Sendable {
    /// Why two gateways share no certificates.
    package enum SharingFailure: CaseIterable, Sendable {
        case otherAuthority, otherSecret, silent
    }

    /// The hosts whose order has failed or is overdue.
    package var failing: [CertificateBody] = []
    /// The hosts whose first order is under way.
    package var awaited: [String] = []
    /// The hosts for which the CA would give no certificate.
    package var impossible: [CertificateBody] = []
    /// The hosts whose certificate is of the present CA, and not trusted.
    package var untrusted: [String] = []
    /// The hosts with several files, whose best one is not trusted.
    package var untrustedFiles: [String] = []
    package var unshared: [String: SharingFailure] = [:]
    /// When the ordered certificates end, in seconds since 1970; `failing` speaks for those.
    package var orderedExpiries: Set<Int64> = []
    /// The hosts that no file covers, at a gateway with TLS that orders nothing.
    package var plainHosts: [String] = []
    package var storeFailure: String?
    /// The folders of `--public-cert` that give no certificate.
    package var emptyFolders: [String] = []
    /// The files of each host that has several.
    package var duplicates: [String: [String]] = [:]

    package init() {}
}

/// The findings about those certificates, but for their expiry.
struct CertificateRules {
    private let name: String
    private let facts: CertificateFacts

    init(_ node: NodeFacts) {
        name = node.name
        facts = node.certificates
    }

    var all: [FindingBody] {
        failing + untrusted + impossible + unstored + unshared + files + plain
    }

    var unchecked: [String] {
        facts.awaited.isEmpty
            ? [] : ["\(name) is still getting a certificate for \(facts.awaited.sorted().inWords)."]
    }

    /// One finding for all hosts with the same next step.
    private func groups(of rows: [CertificateBody]) -> [[CertificateBody]] {
        Dictionary(grouping: rows) { "\($0.isValid) \($0.advice ?? "")" }.sorted { $0.key < $1.key }
            .map(\.value)
    }

    private var failing: [FindingBody] {
        groups(of: facts.failing).map { rows in
            let first = rows[0]
            let hosts = rows.map(\.host).inWords
            let trouble = first.isValid ? "cannot renew the" : "has no valid"
            let place =
                first.failedBy.flatMap { $0 == name ? nil : " the order of \($0) failed:" } ?? ""
            return FindingBody(
                .certificateFailing,
                as: first.isValid ? .warning : .error,
                of: name,
                about: first.host,
                since: first.failingSince.flatMap(Timestamp.unixMilliseconds(rfc3339:)),
                "\(name) \(trouble) certificate for \(hosts):\(place) \(first.error ?? "")"
                    .asSentence,
                advice: first.advice ?? "",
                evidence: [
                    first.testFailure.map { "A gateway's own test failed: \($0)".asSentence },
                    first.expiresAt.map { "The certificate of \(first.host) ends at \($0)." },
                    first.nextOrderAt.map { "The next order is at \($0)." },
                ].compactMap(\.self)
            )
        }
    }

    private var untrusted: [FindingBody] {
        let ofOrders =
            "After a trial, remove public-acme-directory on \(name). For a CA of your own, add its "
            + "root to the file of public-acme-ca. Then reload."
        let ofFiles =
            "Leave only the right file for each host in public-cert on \(name), with its "
            + "intermediate certificates. Then reload."
        return [(facts.untrusted, ofOrders), (facts.untrustedFiles, ofFiles)].compactMap {
            hosts,
            advice in
            guard let first = hosts.first else { return nil }
            return FindingBody(
                .certificateUntrusted,
                of: name,
                about: first,
                "Browsers do not trust the certificate that \(name) serves for \(hosts.inWords).",
                advice: advice
            )
        }
    }

    private var impossible: [FindingBody] {
        groups(of: facts.impossible).map { rows in
            FindingBody(
                .certificateImpossible,
                of: name,
                about: rows[0].host,
                "\(name) has no certificate for \(rows.map(\.host).inWords): "
                    + "\(rows[0].error ?? "").",
                advice: rows[0].advice ?? ""
            )
        }
    }

    private var unstored: [FindingBody] {
        guard let failure = facts.storeFailure else { return [] }
        return [
            FindingBody(
                .certificateFailing,
                of: name,
                "\(name) cannot store its certificates: \(failure).",
                advice: "Check the disk of the data directory, its room and its permissions."
            )
        ]
    }

    private var unshared: [FindingBody] {
        CertificateFacts.SharingFailure.allCases.compactMap { failure in
            let names = facts.unshared.filter { $1 == failure }.keys.sorted()
            guard let first = names.first else { return nil }
            let (reason, advice) =
                switch failure {
                case .otherAuthority:
                    ("the CA differs", "Give all gateways the same public-acme-directory.")
                case .otherSecret:
                    ("the secret differs", "Give all gateways the same public-acme-secret-file.")
                case .silent: ("calls get no response", "Find the cause with pingctl doctor.")
                }
            return FindingBody(
                .certificatesUnshared,
                // Gateways of different sites may have different secrets.
                as: failure == .otherSecret ? .note : nil,
                of: name,
                about: first,
                "\(name) shares no certificates with \(names.inWords), because \(reason). Each "
                    + "orders its own, and the CA allows only a few.",
                advice: advice
            )
        }
    }

    /// A note, since a site may be meant for plain HTTP alone.
    private var plain: [FindingBody] {
        guard let first = facts.plainHosts.first else { return [] }
        return [
            FindingBody(
                .certificateFiles,
                as: .note,
                of: name,
                about: first,
                "\(name) has no certificate for \(facts.plainHosts.inWords), so only plain HTTP "
                    + "works.",
                advice: "Set public-acme, or add a certificate's file to public-cert; then reload."
            )
        ]
    }

    private var files: [FindingBody] {
        firstFindings(of: facts.emptyFolders) { folder in
            FindingBody(
                .certificateFiles,
                of: name,
                about: folder,
                "\(name) finds no certificate in \(folder).",
                advice: "Put a certificate and its key there, or take it out of public-cert; then "
                    + "reload."
            )
        }
            + firstFindings(of: facts.duplicates.sorted { $0.key < $1.key }) { host, files in
                FindingBody(
                    .certificateFiles,
                    as: .note,
                    of: name,
                    about: host,
                    "\(name) has several certificates for \(host), in \(files.inWords). Clients "
                        + "get a trusted one first, and then the one that lasts longest.",
                    advice: "Remove the others from public-cert, and reload."
                )
            }
    }
}
