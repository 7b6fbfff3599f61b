// SPDX-License-Identifier: Apache-2.0

package import ACME
import FoundationEssentials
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
    package let roots: CertificateTrust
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
        guard text.utf8.count <= 2_048, var url = URLComponents(string: text) else { return nil }
        let path = url.percentEncodedPath.isEmpty ? "/" : url.percentEncodedPath
        target = path + (url.percentEncodedQuery.map { "?" + $0 } ?? "")
        (url.path, url.query, url.fragment) = ("", nil, nil)
        guard let server = try? UpstreamAddress(url.string ?? ""), server.server != nil else {
            return nil
        }
        self.server = server
        guard Head(.get, target, fields: [:]).isValid else { return nil }
    }
}
