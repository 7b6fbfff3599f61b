// SPDX-License-Identifier: Apache-2.0

import TextForms

/// What gateways tell each other of a certificate; times are seconds since 1970.
package struct CertificateSummary: Codable, Equatable, Sendable {
    /// The SHA-256, in hexadecimal.
    package let fingerprint: String
    package let from: Int64
    package let until: Int64
    /// When a gateway got it from the CA.
    package let obtained: Int64
    /// Takes the place of `from` in `supersedes`, if the CA has dated it before its predecessor.
    package var sortsAt: Int64?

    package init(fingerprint: String, from: Int64, until: Int64, obtained: Int64) {
        self.fingerprint = fingerprint
        self.from = from
        self.until = until
        self.obtained = obtained
    }

    private var lifetime: Int64 { until - from }

    /// The seconds after its arrival in which a replacement wastes the certificate.
    package var youth: Int64 { lifetime / 4 }

    /// Allows for a CA whose clock is an hour ahead.
    package func isValid(at now: Int64) -> Bool { from <= now + 3_600 && now < until }

    /// Whether this one is newer; all gateways order any two certificates alike.
    package func supersedes(_ other: CertificateSummary?) -> Bool {
        guard let other else { return true }
        guard fingerprint != other.fingerprint else { return false }
        // Some CAs begin all certificates of a day at midnight.
        return (sortsAt ?? from, obtained, fingerprint)
            > (other.sortsAt ?? other.from, other.obtained, other.fingerprint)
    }

    /// When to renew: within the CA's window, or else after two thirds of the lifetime.
    ///
    /// The fingerprint takes the place of chance, so that all gateways find the same time.
    package func renewal(within window: RenewalWindow?) -> Int64 {
        guard let window, window.start < window.end, window.start > 0 else {
            return from + lifetime * 2 / 3
        }
        let offset = Ownership(of: fingerprint).score("") % UInt64(window.end - window.start)
        // A later renewal would leave no time for failures, and would be reported as overdue.
        return min(window.start + Int64(offset), until - min(15 * 86_400, lifetime * 28 / 100))
    }

    /// When to ask for the window again (RFC 9773 §4.3).
    package func nextAdvice(retryAfter: Int64?, at now: Int64) -> Int64 {
        now + max(min(retryAfter ?? 6 * 3_600, 86_400), min(60, max(1, lifetime / 10)))
    }

    /// No order for a successor begins before this time, if the certificate was due when it came.
    ///
    /// The clock is then ahead, and would find the successor due too.
    var holdEnd: Int64? {
        guard renewal(within: nil) <= obtained else { return nil }
        return obtained + min(72 * 3_600, (until - obtained) / 2)
    }

    func isYoung(at now: Int64) -> Bool { now - obtained < youth }

    var isWithinLimits: Bool {
        fingerprint.utf8.count == 64 && from < until
            && [from, until, obtained, sortsAt ?? 0].allSatisfy(Moment.times.contains)
    }
}

/// Why no certificate can be ordered for a host.
package enum HostFailure: Sendable {
    case wildcard
    case address
    case privateName

    /// The last labels that are reserved, or usual in private networks.
    private static let privateEndings: Set<String> = [
        "alt", "arpa", "consul", "corp", "example", "home", "internal", "intranet", "invalid",
        "lan",
        "local", "localdomain", "localhost", "onion", "pingd", "private", "test",
    ]

    /// `host` is in lower case.
    package init?(of host: String, atPublicAuthority isPublic: Bool) {
        let labels = host.parts(separatedBy: ".")
        let ending = labels.last ?? ""
        if host.hasPrefix("*") {
            self = .wildcard
        } else if host.contains(":") || ending.allSatisfy(\.isNumber) {
            self = .address
        } else if isPublic, labels.count < 2 || Self.privateEndings.contains(ending) {
            self = .privateName
        } else {
            return nil
        }
    }

    package var reason: String {
        switch self {
        case .wildcard: "a wildcard needs the challenge DNS-01, which pingd does not support"
        case .address: "pingd orders no certificate for an IP address"
        case .privateName: "a public CA gives no certificate for a private name"
        }
    }

    package var advice: String {
        switch self {
        case .wildcard: "Get the certificate with lego --dns, and add its folder to public-cert."
        case .address: "Publish a name, or add a certificate's file to public-cert."
        case .privateName:
            "Add a certificate's file to public-cert, or set public-acme-directory and "
                + "public-acme-ca to your own CA."
        }
    }
}
