// SPDX-License-Identifier: Apache-2.0

/// Finds a gateway's account at a CA, makes it, or replaces one that is gone (RFC 8555 §7.3).
///
/// Its driver carries out one `Step` after the other. The old account stays until the CA has
/// accepted a new one, so a wrong suspicion costs nothing.
package struct AccountSetup: Sendable {
    package enum Step: Equatable, Sendable {
        /// Ask for the account of this key, without a binding, and call `receive`.
        case lookUp(key: String)
        /// Make an account with this key, and call `receive`.
        case register(key: String)
        case ready(Account)
        case failed(OrderFailure)
    }

    /// Seconds between two replacements; Let's Encrypt makes ten accounts in three hours.
    private static let replacementPause: Int64 = 1_800

    package private(set) var step: Step
    private let account: Account
    private let email: String
    private let now: Int64

    /// `now` is in seconds since 1970.
    package init(_ account: Account, email: String, at now: Int64) {
        self.account = account
        self.email = email
        self.now = now
        step = .lookUp(key: account.key)
    }

    /// Whether a response to an order's request may mean that the account is gone.
    ///
    /// Almost any error may: Boulder answers 400 or 403, and step-ca 401 or 500.
    package static func isSuspicious(_ response: ACMEResponse) -> Bool {
        response.refusal.map { $0.cause != .rateLimited && $0.cause != .hostRefused } ?? false
    }

    package mutating func receive(_ response: ACMEResponse) {
        switch step {
        case .lookUp(let key):
            step = end(with: response, for: key, isNew: false) ?? afterLookUp(of: key, response)
        case .register(let key):
            let failure = Self.failure(of: response)
            let isAboutKey = failure.remedy == nil && key == account.key
            step =
                end(with: response, for: key, isNew: true)
                ?? (isAboutKey ? replacement(after: failure) : .failed(failure))
        case .ready, .failed: break
        }
    }

    /// `nil` if the CA has refused.
    private func end(with response: ACMEResponse, for key: String, isNew: Bool) -> Step? {
        if let failure = response.refusal { return failure.isPassing ? .failed(failure) : nil }
        guard response.document["status"].text ?? "valid" == "valid" else { return nil }
        guard let url = response.location else {
            return .failed(OrderFailure(.malformed, "the CA does not name the account"))
        }
        var found = account
        if key != account.key {
            found = Account(key: key)
            found.replacedAt = now
        }
        found.url = url
        if isNew { found.email = email }
        return .ready(found)
    }

    private func afterLookUp(of key: String, _ response: ACMEResponse) -> Step {
        // Some CAs ask for the binding before they look for the key.
        let isUnused = key != account.key || account.url == nil
        return isUnused || response.refusal?.remedy == .binding
            ? .register(key: key) : replacement(after: Self.failure(of: response))
    }

    private func replacement(after failure: OrderFailure) -> Step {
        let isRecent = (now - Self.replacementPause...now).contains(account.replacedAt ?? .min)
        guard let spare = account.spareKey, !isRecent else { return .failed(failure) }
        return .lookUp(key: spare)
    }

    private static func failure(of response: ACMEResponse) -> OrderFailure {
        let status = response.document["status"].text ?? "not valid"
        let words = response.refusal?.words ?? "the account is \(status)"
        return OrderFailure(.account, words, remedy: response.refusal?.remedy)
    }
}
