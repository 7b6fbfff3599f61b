// SPDX-License-Identifier: Apache-2.0

import ACME
import Reactor
import Synchronization
package import TLS
import TextForms

/// Decides whether the roots of this machine, or those of `--public-acme-ca`, have signed a
/// certificate.
package final class CertificateTrust: Sendable {
    private let named: ServerTrust?
    /// Read when it is first needed, because that takes tens of milliseconds.
    private let system = Mutex<ServerTrust?>(nil)

    package init(named: ServerTrust?) { self.named = named }

    package func vouches(for identity: ServerIdentity) -> Bool {
        if named?.vouches(for: identity) == true { return true }
        let roots: ServerTrust? = system.withLock { system in
            if system == nil { system = try? ServerTrust(nil) }
            return system
        }
        return roots?.vouches(for: identity) == true
    }
}

/// An ordered certificate, as the table and as the listeners have it.
struct LoadedCertificate: Sendable {
    let held: HeldCertificate
    let identity: ServerIdentity

    /// Checks that the key belongs to the certificate, and that this names the host.
    init(_ record: CertificateRecord, for host: String, at path: String, trust: CertificateTrust)
        throws(OrderFailure)
    {
        let file = CertificateFile(path: path, text: Array(record.pem.utf8))
        guard record.isIntact,
            let identity = try? ServerIdentity(ServerFiles(certificate: file), at: nil)
        else {
            throw OrderFailure(.malformed, "the certificate is damaged, or not that of its key")
        }
        // With further names, it could take the place of other hosts' certificates.
        guard identity.hosts == [host] else {
            throw OrderFailure(.malformed, "the certificate is not for \(host) alone")
        }
        let validity = identity.validity
        guard validity.from < validity.until,
            [validity.from, validity.until].allSatisfy(Moment.times.contains)
        else { throw OrderFailure(.malformed, "the dates of the certificate make no sense") }
        let key = identity.authorityKeyID
        self.identity = identity
        held = HeldCertificate(
            record,
            fingerprint: identity.fingerprint.hexadecimal,
            validity: validity.from..<validity.until,
            renewalIdentifier: key.isEmpty
                ? nil : RenewalWindow.identifier(authorityKey: key, serial: identity.serial),
            isTrusted: trust.vouches(for: identity)
        )
    }
}
