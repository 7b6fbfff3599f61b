// SPDX-License-Identifier: Apache-2.0

package import TLS

/// The public listeners, as the `CertificateDriver` sees them.
package protocol CertificateListeners: Sendable {
    var needs: CertificateNeeds { get }

    /// Has them show these certificates beside those of the files.
    func show(_ ordered: HostCertificates)
    /// The hosts whose visitors get an untrusted certificate that the operator has not chosen.
    func untrustedHosts(at now: Int64) -> Set<String>
}

/// What the settings of the sites say about certificates.
package struct CertificateNeeds: Sendable {
    /// The published and the redirected hosts.
    let hosts: Set<String>
    /// The certificates of `--public-cert`.
    let files: HostCertificates
    /// `nil` for a node that orders no certificates.
    let acme: ACMESettings?
    /// The folders of `--public-cert` that give no certificate.
    package var emptyFolders: [String] = []
    /// False if only the announced hosts have changed, which must not hurry the orders that failed.
    package var isReload: Bool = true
    package var hasSecureListener: Bool = false
    /// The hosts that stay without TLS beside a listener with it.
    package var plainHosts: Set<String> = []

    package init(hosts: Set<String>, files: HostCertificates, acme: ACMESettings?) {
        self.hosts = hosts
        self.files = files
        self.acme = acme
    }

    /// The hosts whose certificates are ordered, because no file has them.
    package var orderedHosts: Set<String> {
        guard let acme else { return [] }
        return hosts.filter { !files.cover($0) && acme.failure(for: $0) == nil }
    }
}
