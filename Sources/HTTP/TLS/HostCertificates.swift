// SPDX-License-Identifier: Apache-2.0

import COpenSSL
import Reactor

/// The certificates of a server with several hosts, by the names that they carry (RFC 6066 §3).
package final class HostCertificates: Sendable {
    package let all: [ServerIdentity]
    /// By names like `example.com` and `*.example.com`; the one that lasts longest comes last.
    private let byName: [String: [ServerIdentity]]

    package init(_ all: [ServerIdentity] = []) {
        self.all = all
        var byName: [String: [ServerIdentity]] = [:]
        for identity in all.sorted(by: { $0.expiry < $1.expiry }) {
            for name in identity.hosts { byName[name, default: []].append(identity) }
        }
        self.byName = byName
    }

    /// Whether a certificate names `host`, which is in lower case.
    package func cover(_ host: String) -> Bool { byName[host] != nil || !wildcards(host).isEmpty }

    /// The hosts with several certificates of one kind of key, and the files of those.
    package var duplicates: [String: [String]] {
        byName.compactMapValues { all in
            guard all.count > 1 else { return nil }
            return Dictionary(grouping: all, by: \.keyKind).values.first { $0.count > 1 }?
                .map(\.path)
        }
    }

    /// The certificate that clients are shown for `host`; `nil` unless one names it.
    package func shown(for host: String, at now: Int64) -> ServerIdentity? {
        cover(host) ? offered(for: host, at: now).last : nil
    }

    private func wildcards(_ host: String) -> [ServerIdentity] {
        host.utf8.firstIndex(of: UInt8(ascii: ".")).flatMap { byName["*" + host[$0...]] } ?? []
    }

    /// The certificates among which OpenSSL chooses by the kind of key, such as RSA or ECDSA.
    ///
    /// A client that names no known host gets the first, because a balancer's check names none.
    func offered(for host: String, at now: Int64) -> [ServerIdentity] {
        let exact = byName[host] ?? []
        let wide = wildcards(host)
        let choices: [[ServerIdentity]] = [
            exact.filter { now < $0.expiry }, wide.filter { now < $0.expiry }, exact, wide,
        ]
        return choices.first { !$0.isEmpty } ?? Array(all.prefix(1))
    }

    /// The context does not keep this object; the stream of each handshake has to.
    func makeContext() -> copenssl_context {
        copenssl_choosing_server(
            { connection, owner in
                let certificates = Unmanaged<HostCertificates>.fromOpaque(owner)
                return certificates.takeUnretainedValue().show(on: connection) ? 1 : 0
            },
            Unmanaged.passUnretained(self).toOpaque()
        ).context
    }

    private func show(on connection: OpaquePointer) -> Bool {
        var host: String = copenssl_wanted_host(connection).map { String(cString: $0) } ?? ""
        if host.hasSuffix(".") { host.removeLast() }
        return offered(for: host.lowercased(), at: WallClock.microseconds / 1_000_000)
            .count { copenssl_show(connection, $0.context) == 1 } > 0
    }

    static func names(in context: copenssl_context) -> [String] {
        guard context.pointer != nil else { return [] }
        var names: [String] = []
        withUnsafeMutablePointer(to: &names) {
            copenssl_hosts(context, { appendName($0, to: $1) }, $0)
        }
        return names
    }
}

extension CertificateFile {
    /// What a file holds, as far as that can be told without a key.
    package enum Contents: Equatable, Sendable {
        /// The DNS names of the certificates; an authority's have none.
        case certificates(hosts: [String])
        /// A certificate that cannot be read.
        case damaged
        /// PEM that is neither a certificate nor a private key: parameters, a request, a CRL.
        case otherPEM
        /// A private key alone, or no PEM at all.
        case noCertificate
    }

    package var hasPrivateKey: Bool { text.firstRange(of: "PRIVATE KEY-----".utf8) != nil }

    package var contents: Contents {
        guard text.firstRange(of: "-----BEGIN ".utf8) != nil else { return .noCertificate }
        guard copenssl_tls_problem() == nil else { return .damaged }
        var hosts: [String] = []
        let count: Int32 = withUnsafeMutablePointer(to: &hosts) { list in
            withText { copenssl_hosts_in($0, { appendName($0, to: $1) }, list) }
        }
        guard count == 0 else { return count > 0 ? .certificates(hosts: hosts) : .damaged }
        return hasPrivateKey ? .noCertificate : .otherPEM
    }
}

/// Appends a DNS name to the `[String]` at `list`.
private func appendName(_ text: copenssl_text, to list: UnsafeMutableRawPointer) {
    let bytes = UnsafeRawBufferPointer(start: text.bytes, count: text.count)
    list.assumingMemoryBound(to: [String].self).pointee
        .append(String(decoding: bytes, as: UTF8.self).lowercased())
}
