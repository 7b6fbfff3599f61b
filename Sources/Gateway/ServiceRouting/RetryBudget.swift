// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// How a request has failed at one instance, before any byte of a response was relayed.
package enum AttemptFailure: Equatable, Sendable {
    /// The application has not seen the request.
    case notReached
    /// The application has not seen the request, because too many others are under way.
    case overloaded
    /// The application may have carried the request out.
    case uncertain
    /// The application has used up the time that the client waits.
    case timedOut
    /// The request itself is refused, or this node stops; another instance would not help.
    case final
}

/// Decides which failed requests of one service go to another instance.
///
/// A retry that loads an application is paid from a balance, which each request raises by a fifth
/// of a retry. So retries cannot multiply an overload.
package struct RetryBudget: Sendable {
    /// Why a request is not repeated.
    package enum Refusal: Equatable, Sendable {
        /// The failure, the method or the number of attempts forbids it.
        case notRepeatable
        case exhausted
    }

    /// Instances that one request is sent to.
    package static let attemptLimit: Int = 5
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

    /// Pays for repeating a request that has failed at `attempts` instances.
    ///
    /// - Returns: `nil` if the request may be repeated.
    package mutating func refusal(
        after failure: AttemptFailure,
        attempts: Int,
        isIdempotent: Bool,
        at now: Instant
    ) -> Refusal? {
        guard attempts < Self.attemptLimit else { return .notRepeatable }
        switch failure {
        case .notReached: return nil
        case .overloaded: break
        case .uncertain where isIdempotent: break
        case .uncertain, .timedOut, .final: return .notRepeatable
        }
        restore(at: now)
        guard balance >= Self.requestsPerRetry else { return .exhausted }
        balance -= Self.requestsPerRetry
        return nil
    }

    private mutating func restore(at now: Instant) {
        let retries = Int((now - restoredAt).nanoseconds / Self.restoreTime.nanoseconds)
        guard retries > 0 else { return }
        restoredAt = now
        let restored = balance + retries * Self.requestsPerRetry
        balance = max(balance, min(restored, Self.reserve * Self.requestsPerRetry))
    }
}
