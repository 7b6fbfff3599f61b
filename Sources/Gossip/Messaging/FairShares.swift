// SPDX-License-Identifier: Apache-2.0

/// Divides a number of places so that a newcomer finds some, however greedy the others are.
///
/// A user gets another place while it has fewer than four times the free ones (the dynamic
/// thresholds of Choudhury and Hahne). So one user can take four fifths, and the next four fifths
/// of the rest.
@usableFromInline
package struct FairShares<User: Hashable & Sendable>: Sendable {
    @usableFromInline var counts: [User: Int] = [:]
    @usableFromInline package internal(set) var total: Int = 0

    package init() {}

    /// Whether a user who has `holding` places gets another.
    @inlinable
    package static func grants(holding: Int, free: Int) -> Bool { holding / 4 < free }

    /// Takes one of `places`; returns `false` if the user has its share, or has `limit`.
    @inlinable
    package mutating func take(_ user: User, of places: Int, atMost limit: Int = .max) -> Bool {
        let index: Dictionary<User, Int>.Index? = counts.index(forKey: user)
        let count: Int = index.map { counts.values[$0] } ?? 0
        guard count < limit, Self.grants(holding: count, free: places - total) else { return false }
        if let index { counts.values[index] += 1 } else { counts[user] = 1 }
        total += 1
        return true
    }

    @inlinable
    package mutating func release(_ user: User) {
        guard let index = counts.index(forKey: user) else { return }
        total -= 1
        if counts.values[index] > 1 { counts.values[index] -= 1 } else { counts.remove(at: index) }
    }
}
