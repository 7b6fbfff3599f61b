// SPDX-License-Identifier: Apache-2.0

import ACME
import Reactor
import Synchronization
import TLS
import TextForms

/// Decides whether the roots of this machine, or those of `--public-acme-ca`, have signed a
/// certificate.
final class CertificateTrust: Sendable {
    private let named: ServerTrust?
    /// Read when it is first needed, because that takes tens of milliseconds.
    private let system = Mutex<ServerTrust?>(nil)

    init(named: ServerTrust?) { self.named = named }

    func vouches(for identity: ServerIdentity) -> Bool {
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

extension PublicSettings {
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

extension PublicRoute {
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
