// SPDX-License-Identifier: Apache-2.0

import COpenSSL
package import Reactor

/// A server's certificate with its key, and whom the server trusts.
///
/// All its threads share it. Open connections go on with the one that they began with, as long as
/// its replacement `admits` their clients.
package final class ServerIdentity: Sendable {
    /// Whether clients must show a certificate.
    package let asksForCertificates: Bool
    /// When the certificate or an intermediate one expires, in seconds since 1970.
    package let expiry: Int64
    /// From when the renewal of one of those is overdue, in seconds since 1970.
    package let renewal: Int64
    /// When the server's own certificate is valid; that ends early if its issuer expires.
    package let validity: Validity
    /// Whether the issuer expires before the certificate, and so ends `validity`.
    package let endsWithIssuer: Bool
    /// The DNS names of the certificate, in lower case.
    package let hosts: [String]
    /// The file of the certificate; empty if there is one for each host.
    package let path: String
    /// The CAs of clients.
    private let authorities: Set<Fingerprint>
    let context: copenssl_context
    /// `nil` if all clients are shown the same certificate.
    private let certificates: HostCertificates?

    /// Checks that the files belong together and are valid at `now`, in seconds since 1970.
    ///
    /// Without `now`, the dates are not checked.
    package init(_ files: ServerFiles, at now: Int64?) throws(CertificateError) {
        let key = files.key ?? files.certificate
        try files.certificate.requirePEM(isKey: false)
        try key.requirePEM(isKey: true)
        try files.clientAuthorities?.requirePEM(isKey: false)
        let loaded = files.certificate.withText { certificate in
            key.withText { key in
                guard let authorities = files.clientAuthorities else {
                    return copenssl_server(certificate, key, copenssl_text())
                }
                return authorities.withText { copenssl_server(certificate, key, $0) }
            }
        }
        context = loaded.context
        certificates = nil
        path = files.certificate.path
        let periods: [Validity] = Self.periods(of: loaded.context)
        expiry = periods.map(\.until).min() ?? 0
        renewal = periods.map(\.renewal).min() ?? 0
        validity =
            periods.first?.limited(by: periods.dropFirst().first) ?? Validity(from: 0, until: 0)
        endsWithIssuer = validity.until < periods.first?.until ?? 0
        hosts = HostCertificates.names(in: loaded.context)
        authorities = Self.authorities(of: loaded.context)
        asksForCertificates = files.clientAuthorities != nil
        if let error = CertificateError(loaded, files) { throw error }
        let file = files.certificate.path
        // An expired intermediate certificate is only warned of: clients may have a newer one.
        guard let own = periods.first else { throw .noCertificate(file) }
        guard let now else { return }
        guard now < own.until else { throw .expired(file, since: own.until) }
        guard now >= own.from else { throw .notYetValid(file, until: own.from) }
    }

    /// Shows each client the certificate of the host that it asks for.
    package init(choosingAmong certificates: HostCertificates) throws(CertificateError) {
        context = certificates.makeContext()
        self.certificates = certificates
        let first: ServerIdentity? = certificates.all.min { $0.renewal < $1.renewal }
        expiry = certificates.all.map(\.expiry).min() ?? .max
        renewal = first?.renewal ?? .max
        authorities = []
        asksForCertificates = false
        path = ""
        validity = Validity(from: 0, until: expiry)
        endsWithIssuer = false
        hosts = []
        guard context.pointer != nil else { throw .noMemory }
    }

    deinit { copenssl_context_free(context) }

    /// Begins a connection on a socket, which must stay open as long as the stream lives.
    ///
    /// A ticket counts only if its client's certificate is valid at `now`, in seconds since 1970.
    package func accept(on socket: Int32, at now: Int64) throws(Errno) -> TLSStream {
        let stream = try TLSStream(copenssl_accept(context, socket, now))
        stream.certificates = certificates
        return stream
    }

    /// Whether a client that this or a former identity has verified is trusted at `now`.
    package func admits(_ client: ClientCertificate?, at now: Int64) -> Bool {
        guard asksForCertificates else { return true }
        guard let client else { return false }
        return now < client.expiry && authorities.contains(client.authority)
    }

    /// The validity of each certificate that clients are shown, the server's own first.
    private static func periods(of context: copenssl_context) -> [Validity] {
        guard context.pointer != nil else { return [] }
        var periods: [Validity] = []
        var from: Int64 = 0
        var until: Int64 = 0
        while copenssl_validity(context, Int32(periods.count), &from, &until) == 1 {
            periods.append(Validity(from: from, until: until))
        }
        return periods
    }

    private static func authorities(of context: copenssl_context) -> Set<Fingerprint> {
        guard context.pointer != nil else { return [] }
        var authorities: [Fingerprint] = []
        var fingerprint = copenssl_fingerprint()
        while copenssl_authority(context, Int32(authorities.count), &fingerprint) == 1 {
            authorities.append(Fingerprint(fingerprint))
        }
        return Set(authorities)
    }
}

/// When a certificate is valid, in seconds since 1970.
package struct Validity: Sendable {
    private static let longestWarning: Int64 = 14 * 86_400

    package let from: Int64
    package let until: Int64

    package func contains(_ time: Int64) -> Bool { from <= time && time < until }

    /// The beginning of the last two weeks, or of the last quarter if that is shorter.
    ///
    /// A fixed time would warn of a certificate for six days from its first second.
    var renewal: Int64 { until - min(Self.longestWarning, max(0, until - from) / 4) }

    /// An issuer that had expired before this certificate began is an old copy, and does not count.
    func limited(by issuer: Validity?) -> Validity {
        guard let end = issuer?.until, from < end else { return self }
        return Validity(from: from, until: min(until, end))
    }
}

/// The files that make a server speak TLS.
package struct ServerFiles: Equatable, Sendable {
    /// The server's certificate, and those between it and its CA, in any order.
    package var certificate: CertificateFile
    /// The private key; `nil` if it is in the file of the certificate.
    package var key: CertificateFile?
    /// The CAs of clients; with them every client must show a certificate.
    package var clientAuthorities: CertificateFile?

    package init(
        certificate: CertificateFile,
        key: CertificateFile? = nil,
        clientAuthorities: CertificateFile? = nil
    ) {
        self.certificate = certificate
        self.key = key
        self.clientAuthorities = clientAuthorities
    }
}

/// The CAs that a client trusts to vouch for servers.
///
/// The proxy uses it for an application that speaks TLS, and `Inspection` for such members.
package final class ServerTrust: Equatable, Sendable {
    private let context: copenssl_context

    /// Trusts the CAs in the file; without a file those of the system.
    package init(_ authorities: CertificateFile?) throws(CertificateError) {
        try authorities?.requirePEM(isKey: false)
        let loaded =
            authorities.map { $0.withText { copenssl_client($0) } }
            ?? copenssl_client(copenssl_text())
        context = loaded.context
        guard loaded.flaw != COPENSSL_FINE else { return }
        throw loaded.flaw == COPENSSL_BROKEN_AUTHORITY
            ? .brokenCertificate(authorities?.path ?? "") : .noAuthority(authorities?.path ?? "")
    }

    /// Also shows a certificate to servers that ask for one; without `key`, its file has the key.
    package convenience init(
        _ authorities: CertificateFile?,
        showing certificate: CertificateFile,
        key: CertificateFile?
    ) throws(CertificateError) {
        try self.init(authorities)
        let files = ServerFiles(certificate: certificate, key: key)
        let key = key ?? certificate
        try certificate.requirePEM(isKey: false)
        try key.requirePEM(isKey: true)
        let loaded = certificate.withText { certificate in
            key.withText { copenssl_identify(context, certificate, $0) }
        }
        if let error = CertificateError(loaded, files) { throw error }
    }

    deinit { copenssl_context_free(context) }

    /// Whether both are one object: each has read its files for itself.
    package static func == (one: ServerTrust, other: ServerTrust) -> Bool { one === other }

    /// Whether these CAs have signed a server's certificate, whatever its dates.
    package func vouches(for server: ServerIdentity) -> Bool {
        copenssl_vouches(context, server.context) == 1
    }

    /// Begins a connection to `host`, a name or an IP address that the server's certificate must
    /// have.
    package func connect(on socket: Int32, to host: String) throws(Errno) -> TLSStream {
        try TLSStream(copenssl_connect(context, socket, host))
    }
}

extension CertificateFile {
    fileprivate func requirePEM(isKey: Bool) throws(CertificateError) {
        switch binaryForm {
        case nil: if text.prefix(4).contains(0) { throw .notUTF8(path) }
        case .der: throw .binary(path, isKey: isKey)
        case .pkcs12: throw .pkcs12(path)
        }
    }

    func withText<Result>(_ body: (copenssl_text) -> Result) -> Result {
        text.withUnsafeBytes { body(copenssl_text(bytes: $0.baseAddress, count: $0.count)) }
    }
}

extension CertificateError {
    private static let beginning = Array("-----BEGIN ".utf8)

    /// `nil` if the files could be loaded.
    fileprivate init?(_ loaded: copenssl_loaded, _ files: ServerFiles) {
        let certificate = files.certificate.path
        let key = files.key?.path ?? certificate
        let authorities = files.clientAuthorities?.path ?? certificate
        switch loaded.flaw {
        case COPENSSL_FINE: return nil
        case COPENSSL_NO_CERTIFICATE: self = .noCertificate(certificate)
        case COPENSSL_BROKEN_CERTIFICATE: self = .brokenCertificate(certificate)
        case COPENSSL_NO_KEY:
            let isPEM = files.certificate.text.firstRange(of: Self.beginning) != nil
            self = isPEM ? .noKey(key) : .noCertificate(certificate)
        case COPENSSL_ENCRYPTED_KEY: self = .encryptedKey(key)
        case COPENSSL_OTHER_KEY: self = .otherKey(key, certificates: certificate)
        case COPENSSL_NO_AUTHORITY: self = .noAuthority(authorities)
        case COPENSSL_BROKEN_AUTHORITY: self = .brokenCertificate(authorities)
        default:
            let words = loaded.words.map { String(cString: $0) } ?? "it says no more"
            self = .refused(certificate, words: words)
        }
    }
}
