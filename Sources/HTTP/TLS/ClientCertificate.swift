// SPDX-License-Identifier: Apache-2.0

import COpenSSL

/// What a server has verified of a client's certificate.
///
/// `HTTPServer` keeps it with the connection, to judge the client again after a reload.
package final class ClientCertificate: Sendable {
    /// Stands for a common name that is empty, too long, or not text.
    package static let unreadableName: String = "\u{FFFD}"

    /// The common names, in the order of the subject.
    package let names: [String]
    /// The trusted CA at which the client's chain of certificates ends.
    let authority: Fingerprint
    /// When the first certificate of that chain expires, in seconds since 1970.
    let expiry: Int64

    init(names: [String], _ proof: copenssl_proof) {
        self.names = names
        authority = Fingerprint(proof.authority)
        expiry = proof.valid_until
    }
}

/// The SHA-256 of a certificate.
struct Fingerprint: Hashable, Sendable {
    private let words: [UInt64]

    init(_ print: copenssl_fingerprint) {
        words = [print.words.0, print.words.1, print.words.2, print.words.3]
    }
}
