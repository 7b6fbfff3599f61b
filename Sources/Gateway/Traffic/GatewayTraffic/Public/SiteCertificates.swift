// SPDX-License-Identifier: Apache-2.0

package import GatewayACME
import Reactor
import ServiceRouting
import TLS

/// The hosts of the sites, and which of them need a certificate.
extension PublicSettings {
    /// The published and the redirected hosts.
    package var hosts: Set<String> {
        Set(publications.map(\.host)).union(redirects.keys).union(answeredHosts).subtracting([
            Publication.anyHost
        ])
    }

    /// What the certificates' driver needs to know of these settings.
    package var certificateNeeds: CertificateNeeds {
        var needs = CertificateNeeds(hosts: hosts, files: certificates, acme: acme)
        needs.emptyFolders = emptyCertificateFolders
        needs.hasSecureListener = listeners.contains(where: \.isSecure)
        if acme == nil, identity != nil { needs.plainHosts = hosts.filter { !requiresTLS($0) } }
        return needs
    }

    /// The same settings, in which a trusted file comes before the others for a host.
    var withJudgedFiles: PublicSettings {
        guard acme != nil || certificates.all.count > 1 else { return self }
        let trust = acme?.roots ?? CertificateTrust(named: nil)
        var judged = self
        judged.certificates = HostCertificates(
            certificates.all,
            untrusted: certificates.all.filter { !trust.vouches(for: $0) }
        )
        return judged
    }
}

extension PublicRoute: CertificateListeners {
    var needs: CertificateNeeds { given.certificateNeeds }

    /// Whether this machine's roots vouch for what a host's visitors are shown; it may read files.
    func hasTrustedCertificate(for host: String) -> Bool {
        let served: PublicSettings = settings
        let shown: ServerIdentity? = served.certificates.shown(for: host, at: UnixTime.now.seconds)
        return shown.map((served.acme?.roots ?? systemTrust).vouches) ?? false
    }

    /// The hosts whose visitors get an untrusted certificate that the operator has not chosen.
    ///
    /// The only file for a host counts as chosen.
    func untrustedHosts(at now: Int64) -> Set<String> {
        let served = settings
        let files = given.certificates
        guard !served.certificates.untrusted.isEmpty else { return [] }
        return served.hosts.filter { host in
            guard let shown = served.certificates.shown(for: host, at: now),
                !served.certificates.isTrusted(shown)
            else { return false }
            return !files.cover(host) || files.hasRival(of: shown, for: host)
        }
    }
}
