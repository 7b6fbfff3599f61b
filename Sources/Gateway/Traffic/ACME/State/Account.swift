// SPDX-License-Identifier: Apache-2.0

/// A gateway's account at one CA; no other CA sees its keys (RFC 8555 §11.1).
package struct Account: Codable, Equatable, Sendable {
    /// In PEM.
    package var key: String
    /// Takes the place of `key` if the CA closes or forgets the account.
    ///
    /// It is stored before its use, because a binding may work only once.
    package var spareKey: String?
    /// `nil` until the CA has named it.
    package var url: String?
    /// The address that the CA has accepted.
    package var email: String?
    /// When the account has replaced a former one, in seconds since 1970.
    package var replacedAt: Int64?
    package var budget = OrderBudget()

    package init(key: String) { self.key = key }
}

/// The file `acme-account.json`.
package struct StoredAccounts: Codable, Equatable, Sendable {
    /// The key and the budget at the present CA; 0.5.0 has only these, and names no CA.
    private let key: String
    private let budget: OrderBudget
    private let accounts: [String: Account]?

    init(_ accounts: [String: Account], present: Account) {
        key = present.key
        budget = present.budget
        self.accounts = accounts
    }

    /// The accounts by the URL of their directory; `authority` is asked for a file of 0.5.0.
    package func all(otherwiseAt authority: () -> String) -> [String: Account] {
        if let accounts { return accounts }
        var account = Account(key: key)
        account.budget = budget
        return [authority(): account]
    }
}

/// Spaces the first orders of one account; Let's Encrypt allows 300 at once, and one every 36 s.
package struct OrderBudget: Codable, Equatable, Sendable {
    private static let burst: Int64 = 250
    private static let interval: Int64 = 40

    /// When the whole burst is available again, in seconds since 1970.
    private var refilled: Int64 = 0

    package init() {}

    /// When an order may begin beside `reserved` ones that the CA has yet to accept.
    package func nextOrder(beside reserved: Int = 0, at now: Int64) -> Int64 {
        max(refilled, now) + (Int64(reserved) + 1 - Self.burst) * Self.interval
    }

    /// Counts an order that the CA has accepted.
    package mutating func spend(at now: Int64) { refilled = max(refilled, now) + Self.interval }

    /// Follows a step of the clock, which neither refills nor empties the budget at the CA.
    mutating func follow(step: Int64, at now: Int64) {
        let known = min(max(0, refilled), Moment.times.upperBound)
        refilled = min(known == 0 ? 0 : known + step, now + Self.burst * Self.interval)
    }
}
