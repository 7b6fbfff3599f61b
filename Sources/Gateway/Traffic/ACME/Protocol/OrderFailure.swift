// SPDX-License-Identifier: Apache-2.0

import JSONText

/// Why an order has brought no certificate.
package struct OrderFailure: Error, Codable, Equatable, Sendable {
    /// The cause decides about the pause and the advice; 0.9.0 could not read a further one.
    package enum Cause: String, Codable, Sendable {
        /// The CA has not got the answer to its challenge.
        case validation
        case rateLimited = "rate-limited"
        /// The CA gives no certificate for this host.
        case hostRefused = "host-refused"
        case account
        /// The CA is down, slow, or cannot be reached.
        case unavailable
        /// The CA's response makes no sense, or it finds none in the request.
        case malformed
        /// This gateway cannot use its disk, or make a key.
        case local
        /// The gateway has ended during the order.
        case interrupted
    }

    /// What must be mended, if that is known better than from the cause.
    package enum Remedy: String, Sendable {
        case address, binding, directory, profile, clock
        /// A person must do what the CA's words say.
        case person
    }

    /// Most bytes of `words`.
    package static let wordsLimit: Int = 600

    package let cause: Cause
    /// The CA's own words if it has any, without control characters.
    package let words: String
    /// The seconds that the CA wants to be left alone.
    package var retryAfter: Int64?
    /// The gateway that has made the order.
    package var gateway: String?
    /// A text, so that the remedy of a later release does not make a report unreadable.
    private var remedyName: String?

    package init(_ cause: Cause, _ words: String, remedy: Remedy? = nil) {
        self.cause = cause
        self.words = Self.printable(words)
        remedyName = remedy?.rawValue
    }

    package var remedy: Remedy? {
        get { remedyName.flatMap(Remedy.init) }
        set { remedyName = newValue?.rawValue }
    }

    /// Whether the same request may succeed later.
    package var isPassing: Bool { cause == .unavailable || cause == .rateLimited }
    var isAboutHost: Bool { cause == .validation || cause == .hostRefused }

    /// Reads a problem document (RFC 8555 §6.7).
    init(problem: Document, status: Int? = nil, otherwise cause: Cause = .malformed) {
        let parts = [problem] + problem["subproblems"].elements.prefix(2)
        let type = problem.problemType
        let link = type == "userActionRequired" ? problem["instance"].text : nil
        let details = (parts.map { $0["detail"].text } + [link]).compactMap(\.self)
            .joined(separator: "; ")
        let fallback =
            status.map { "the CA returns \($0)" } ?? "the CA does not say why"
        self.init(
            Self.cause(ofType: type, status: status) ?? cause,
            (type.map { "\($0): " } ?? "") + (details.isEmpty ? fallback : details),
            remedy: Self.remedy(ofType: type)
        )
    }

    private static func remedy(ofType type: String?) -> Remedy? {
        switch type {
        case "invalidContact", "unsupportedContact": .address
        case "externalAccountRequired": .binding
        case "invalidProfile": .profile
        case "userActionRequired": .person
        default: nil
        }
    }

    /// Without `status`, the problem is that of a challenge or an order.
    private static func cause(ofType type: String?, status: Int?) -> Cause? {
        switch type {
        case "rateLimited": .rateLimited
        case "caa": .hostRefused
        case "serverInternal", "badNonce": .unavailable
        // step-ca calls a wrong answer to its challenge a rejected identifier.
        case _ where status == nil: nil
        case "rejectedIdentifier", "unsupportedIdentifier": .hostRefused
        case "accountDoesNotExist", "externalAccountRequired", "invalidContact",
            "unsupportedContact", "userActionRequired", "unauthorized":
            .account
        default: status == 429 ? .rateLimited : status ?? 0 >= 500 ? .unavailable : nil
        }
    }

    /// Escapes and cuts foreign text.
    package static func printable(_ text: String) -> String {
        let safe = PrintableText.escaping(String(text.unicodeScalars.prefix(2 * wordsLimit)))
        guard safe.utf8.count > wordsLimit else { return safe }
        // The cut may split a character, whose replacement has three bytes like the dots.
        return String(decoding: safe.utf8.prefix(wordsLimit - 6), as: UTF8.self) + "…"
    }
}
