// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import TLS

/// What the unusable entries of `--public-cert` mean for the published sites.
///
/// A site whose certificate is broken must not fall back to plain HTTP, and a site that has none
/// must not be redirected to a TLS that fails.
///
/// An entry that is not a site's certificate, such as DH parameters, a CA or a chain, is skipped
/// silently. The others are reported as `reload-failed`. Plain HTTP is then redirected for the
/// hosts that a certificate without a usable key covers, and for those after which a file without a
/// certificate is named. A damaged or unreadable certificate redirects all hosts, because its own
/// are not known. A directory with keys in another layout redirects none, and is reported only if
/// it is named after a host without a certificate, or if no certificate was found at all.
extension Configuration {
    /// Why entries of a directory of certificates were skipped, a sentence each.
    var certificateProblems: [String] { publicCertificates.filter(isFault).compactMap(\.problem) }

    /// The paths of the entries that no site needs.
    var strayCertificateFiles: [String] {
        publicCertificates.filter { $0.problem != nil && !isFault($0) }.map(\.path)
    }

    private func isFault(_ entry: PublicCertificates.Entry) -> Bool {
        switch entry.kind {
        case .ofSite, .withoutCertificate: true
        // An entry with files had a certificate before a reload.
        case .stray: entry.files != nil
        case .emptyFolder: false
        case .unknownLayout:
            entry.files != nil || publicFiles.isEmpty
                || hostsWithoutCertificate.contains(where: entry.isNamed(after:))
        }
    }

    /// The hosts without a certificate that an unusable entry is for, or may be for.
    var hostsOfUnusableCertificates: Set<String> {
        let uncovered: [String] = hostsWithoutCertificate
        var hosts: Set<String> = []
        for entry in publicCertificates where entry.files == nil {
            switch entry.kind {
            case .ofSite(hosts: nil): hosts.formUnion(uncovered)
            case .ofSite(let names?):
                hosts.formUnion(uncovered.filter { names.contains(Publication.wildcard(of: $0)) })
                hosts.formUnion(names.filter(published.mayServe))
            case .withoutCertificate: hosts.formUnion(uncovered.filter(entry.isNamed(after:)))
            case .unknownLayout, .stray, .emptyFolder: break
            }
        }
        return hosts.filter { !published.certificates.cover($0) }
    }

    /// Lets former certificates serve on in place of unusable files, and plain sites stay plain.
    ///
    /// `running` is what the listeners serve until this reload.
    mutating func keepCertificates(of former: Configuration, running: PublicSettings?)
        throws(StartFailure)
    {
        guard publicFiles.count < publicCertificates.count else { return }
        for (index, entry) in publicCertificates.enumerated()
        where entry.files == nil && entry.kind != .emptyFolder {
            publicCertificates[index].files =
                former.publicCertificates.first { $0.path == entry.path }?.files
        }
        try preparePublic()
        guard let running else { return }
        published.hostsAwaitingCertificate = published.hostsAwaitingCertificate.filter {
            running.publishedName(of: $0) == nil || running.requiresTLS($0)
        }
    }
}

extension PublicCertificates.Entry {
    /// Whether the name has the host or labels of it, like `shop` for `shop.example.com`.
    fileprivate func isNamed(after host: String) -> Bool {
        ".\(host).".contains(".\(stem).") || stem.contains(host.drop { $0 == "*" || $0 == "." })
    }
}
