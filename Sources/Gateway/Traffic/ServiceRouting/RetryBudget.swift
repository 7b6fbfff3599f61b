// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Limits the retries of the requests to one service.
///
/// A retry that loads an application is paid from a balance, which each request raises by a fifth
/// of a retry. So retries cannot multiply an overload.
package struct RetryBudget: Sendable {
    /// Requests that earn one retry.
    package static let requestsPerRetry: Int = 5
    /// Retries that a service has at first, and that time alone restores.
    package static let reserve: Int = 100
    /// Retries that can be saved, for the open requests of an instance that is killed.
    package static let mostSaved: Int = 1_000
    /// The time in which one retry of the reserve is restored.
    private static let restoreTime: Duration = .milliseconds(100)

    /// In requests.
    private var balance: Int = Self.reserve * Self.requestsPerRetry
    private var restoredAt: Instant

    package init(at now: Instant) { restoredAt = now }

    /// Notes a client's request.
    package mutating func earn() {
        balance = min(balance + 1, Self.mostSaved * Self.requestsPerRetry)
    }

    /// Pays for a retry; returns false if the budget is used up.
    package mutating func pay(after failure: AttemptFailure, at now: Instant) -> Bool {
        guard failure != .notReached else { return true }
        restore(at: now)
        guard balance >= Self.requestsPerRetry else { return false }
        balance -= Self.requestsPerRetry
        return true
    }

    private mutating func restore(at now: Instant) {
        let retries = Int((now - restoredAt).nanoseconds / Self.restoreTime.nanoseconds)
        guard retries > 0 else { return }
        restoredAt = now
        let restored = balance + retries * Self.requestsPerRetry
        balance = max(balance, min(restored, Self.reserve * Self.requestsPerRetry))
    }
}
