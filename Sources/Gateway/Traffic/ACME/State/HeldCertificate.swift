// SPDX-License-Identifier: Apache-2.0

import TextForms

/// What is stored of a certificate; times are seconds since 1970.
package struct CertificateRecord: Codable, Equatable, Sendable {
    /// The chain and the key.
    package let pem: String
    /// Finds the damage that leaves `pem` readable; 0.5.0 has none.
    private let digest: String?
    /// The URL of the directory of the CA that has issued it.
    package let authority: String
    package fileprivate(set) var obtained: Int64
    fileprivate var window: RenewalWindow?
    /// When to ask the CA for `window`.
    package fileprivate(set) var nextAdvice: Int64 = 0
    /// Requests for `window` in a row that have met an outage.
    fileprivate var adviceFailures: Int?
    /// When an operator or another gateway has found that it must be replaced.
    var dueAt: Int64?
    /// See `CertificateSummary.sortsAt`.
    fileprivate var sortsAt: Int64?

    package init(pem: String, authority: String, obtained: Int64, sortsAt: Int64? = nil) {
        self.sortsAt = sortsAt
        self.pem = pem
        self.authority = authority
        self.obtained = obtained
        digest = Self.digest(of: pem)
    }

    package var isIntact: Bool { digest.map { $0 == Self.digest(of: pem) } ?? true }

    private static func digest(of pem: String) -> String {
        var hash = FNVHash()
        hash.add(pem.utf8)
        return String(hash.value, radix: 16)
    }
}

/// A certificate that a gateway has ordered or received, with what TLS has read in it.
package struct HeldCertificate: Equatable, Sendable {
    /// Requests for the window that are repeated soon, with growing pauses (RFC 9773 §4.3.3).
    private static let adviceRetries: Int = 6

    package internal(set) var record: CertificateRecord
    package let fingerprint: String
    private let validity: Range<Int64>
    /// `nil` if the CA cannot be asked about this certificate.
    package let renewalIdentifier: String?
    /// Whether the roots of the machine, or those that the operator has named, vouch for it.
    package var isTrusted: Bool

    package init(
        _ record: CertificateRecord,
        fingerprint: String,
        validity: Range<Int64>,
        renewalIdentifier: String?,
        isTrusted: Bool
    ) {
        self.record = record
        self.fingerprint = fingerprint
        self.validity = validity
        self.renewalIdentifier = renewalIdentifier
        self.isTrusted = isTrusted
    }

    package var summary: CertificateSummary {
        var summary = CertificateSummary(
            fingerprint: fingerprint,
            from: validity.lowerBound,
            until: validity.upperBound,
            obtained: record.obtained
        )
        summary.sortsAt = record.sortsAt
        return summary
    }

    /// The same certificate, which all gateways take for newer than `former`, whatever its dates.
    func succeeding(_ former: CertificateSummary?) -> HeldCertificate {
        guard let former, !summary.supersedes(former) else { return self }
        var successor = self
        successor.record.sortsAt = (former.sortsAt ?? former.from) + 1
        return successor
    }

    /// When it is to be replaced.
    package var renewal: Int64 { min(summary.renewal(within: record.window), record.dueAt ?? .max) }

    /// Takes the response about the renewal window; `nil` if the CA gives no such advice.
    package mutating func take(advice: Result<ACMEResponse?, OrderFailure>, at now: Int64) {
        let response: ACMEResponse? = try? advice.get()
        let failure: OrderFailure? =
            if case .failure(let failure) = advice { failure } else { response?.refusal }
        let former = min(max(0, record.adviceFailures ?? 0), Self.adviceRetries)
        let isRetried = failure?.isPassing == true && former < Self.adviceRetries
        var pause = response?.retryAfter
        if isRetried { pause = max(min(pause ?? 0, 3_600), 60 << former) }
        record.adviceFailures = isRetried ? former + 1 : nil
        record.nextAdvice = summary.nextAdvice(retryAfter: pause, at: now)
        record.window = response.flatMap(RenewalWindow.init) ?? record.window
    }

    /// Replaces the times of a clock that was ahead, or of a damaged file.
    mutating func distrustFuture(at now: Int64) {
        if !(0...now + 86_400).contains(record.obtained) { record.obtained = validity.lowerBound }
        if record.nextAdvice > now + 86_400 { record.nextAdvice = now }
        if !Moment.times.contains(record.sortsAt ?? 0) { record.sortsAt = nil }
        record.dueAt = record.dueAt.map { min(max(0, $0), now) }
    }
}
