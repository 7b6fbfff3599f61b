// SPDX-License-Identifier: Apache-2.0

import COpenSSL
import Reactor

/// The certificates of a server with several hosts, by the names that they carry (RFC 6066 §3).
package final class HostCertificates: Sendable {
    package let all: [ServerIdentity]
    /// Those of `all` that no known root vouches for.
    package let untrusted: [ServerIdentity]
    private let untrustedIDs: Set<ObjectIdentifier>
    /// By names like `example.com` and `*.example.com`; the one that lasts longest comes last.
    private let byName: [String: [ServerIdentity]]
    /// The IP addresses among those names, in the order of `all`.
    private let addresses: [String]

    package init(_ all: [ServerIdentity] = [], untrusted: [ServerIdentity] = []) {
        self.all = all
        self.untrusted = untrusted
        untrustedIDs = Set(untrusted.map(ObjectIdentifier.init))
        var byName: [String: [ServerIdentity]] = [:]
        for identity in all.sorted(by: { $0.expiry < $1.expiry }) {
            for name in identity.hosts { byName[name, default: []].append(identity) }
        }
        self.byName = byName
        addresses = all.flatMap(\.hosts).filter { SocketAddress(literal: $0, port: 0) != nil }
    }

    package func adding(_ other: HostCertificates) -> HostCertificates {
        other.all.isEmpty
            ? self : HostCertificates(all + other.all, untrusted: untrusted + other.untrusted)
    }

    package func isTrusted(_ identity: ServerIdentity) -> Bool {
        !untrustedIDs.contains(ObjectIdentifier(identity))
    }

    /// Whether another certificate has the same name for `host`, and the same kind of key.
    package func hasRival(of identity: ServerIdentity, for host: String) -> Bool {
        let sameName = identity.hosts.contains(host) ? byName[host] ?? [] : wildcards(host)
        return sameName.contains { $0 !== identity && $0.keyKind == identity.keyKind }
    }

    /// Whether a certificate names `host`, which is in lower case.
    package func cover(_ host: String) -> Bool { byName[host] != nil || !wildcards(host).isEmpty }

    /// The hosts with several certificates of one kind of key, and the files of those.
    package var duplicates: [String: [String]] {
        // Tools for local certificates add 127.0.0.1 to each.
        let shared = Set<String>(addresses)
        return byName.filter { !shared.contains($0.key) }.compactMapValues { all in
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
    /// Valid ones come first, then trusted ones, then those with the exact name.
    /// A client that names no known host gets the first, because a balancer's check names none.
    func offered(for host: String, at now: Int64) -> [ServerIdentity] {
        let exact = byName[host] ?? []
        let named = exact + wildcards(host)
        let ranks: [Int] = named.enumerated().map { index, one in
            let isValid = one.validity.from <= now && now < one.expiry
            return (isValid ? 4 : 0) + (isTrusted(one) ? 2 : 0) + (index < exact.count ? 1 : 0)
        }
        guard let best = ranks.max() else { return Array(all.prefix(1)) }
        return zip(named, ranks).filter { $1 == best }.map(\.0)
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
        if host.isEmpty, let first = addresses.first {
            // A client never names an address. Behind NAT it has asked for another than the local.
            let local: String =
                SocketAddress.local(of: copenssl_socket(connection))?.unmapped.host ?? ""
            host = byName[local] == nil ? first : local
        }
        return offered(for: host.lowercased(), at: UnixTime.now.seconds)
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
        /// The DNS names and IPv4 addresses of the certificates; a CA's have none.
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
        var hosts: [String] = []
        let count: Int32 = withUnsafeMutablePointer(to: &hosts) { list in
            withText { copenssl_hosts_in($0, { appendName($0, to: $1) }, list) }
        }
        guard count == 0 else { return count > 0 ? .certificates(hosts: hosts) : .damaged }
        return hasPrivateKey ? .noCertificate : .otherPEM
    }
}

/// Appends a name to the `[String]` at `list`.
private func appendName(_ text: copenssl_text, to list: UnsafeMutableRawPointer) {
    let bytes = UnsafeRawBufferPointer(start: text.bytes, count: text.count)
    list.assumingMemoryBound(to: [String].self).pointee
        .append(String(decoding: bytes, as: UTF8.self).lowercased())
}
