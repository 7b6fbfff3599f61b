// SPDX-License-Identifier: Apache-2.0

package import ACME
import HTTP1
import HTTPClient
package import TLS
import TextForms

/// From whom a gateway gets its certificates (`--public-acme`).
package struct ACMESettings: Sendable {
    /// The credentials that some CAs give their customers (RFC 8555 §7.3.4).
    package struct Binding: Equatable, Sendable {
        let id: String
        let key: [UInt8]

        package init(id: String, key: [UInt8]) {
            self.id = id
            self.key = key
        }
    }

    package static let letsEncrypt: String = "https://acme-v02.api.letsencrypt.org/directory"
    package static let staging: String = "https://acme-staging-v02.api.letsencrypt.org/directory"

    let email: String
    /// The URL of the CA's directory.
    let directory: String
    /// Who vouches for the CA's server.
    let trust: ServerTrust
    /// Who vouches for the certificates of sites.
    let roots: CertificateTrust
    let dataDirectory: String
    /// Whether the CA gives certificates only for names of the internet.
    package var isPublic: Bool = true
    package var binding: Binding?
    package var profile: String?
    /// What only gateways know; the first one seals their messages.
    package var secrets: [[UInt8]] = []

    package init(email: String, directory: String, trust: ServerTrust, dataDirectory: String) {
        self.email = email
        self.directory = directory
        self.trust = trust
        roots = CertificateTrust(named: trust)
        self.dataDirectory = dataDirectory
    }

    package func failure(for host: String) -> HostFailure? {
        HostFailure(of: host, atPublicAuthority: isPublic)
    }

    /// The host of an `https` URL; `nil` for any other text.
    package static func host(ofDirectory text: String) -> String? {
        WebTarget(text).flatMap { $0.server.isSecure ? $0.server.server?.host.lowercased() : nil }
    }
}

/// An `http` or `https` URL.
struct WebTarget: Sendable {
    let server: UpstreamAddress
    let target: String

    init?(_ text: String) {
        let parts = text.part(before: "#").parts(separatedBy: "/", atMost: 4)
        guard parts.count >= 3, text.utf8.count <= 2_048,
            let server = try? UpstreamAddress(parts[..<3].joined(separator: "/")),
            server.server != nil
        else { return nil }
        self.server = server
        target = "/" + parts.dropFirst(3).joined()
        guard Head(.get, target, fields: [:]).isValid else { return nil }
    }
}

extension PublicSettings {
    /// The published and the redirected hosts.
    package var hosts: Set<String> {
        Set(publications.map(\.host)).union(redirects.keys).union(answeredHosts).subtracting([
            Publication.anyHost
        ])
    }

    /// The hosts whose certificates are ordered, because no file has them.
    package var orderedHosts: Set<String> {
        guard let acme else { return [] }
        return hosts.filter { !certificates.cover($0) && acme.failure(for: $0) == nil }
    }
}
