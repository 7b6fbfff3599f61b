// SPDX-License-Identifier: Apache-2.0

/// Decides from the checks of an application whether it is healthy.
///
/// The first check counts at once, so that a new instance gets requests soon. So does a refused
/// connection, which leaves no doubt. Other results must repeat, so that an instance does not flap.
package struct CheckedHealth: Equatable, Sendable {
    /// Good checks in a row after which a failing application is healthy.
    package static let passesToRecover: Int = 2
    /// Failed checks in a row after which an application fails, or fails for another reason.
    package static let failuresToFail: Int = 3

    /// `starting`, `healthy` or `failing`.
    package private(set) var state: ServiceState = .starting
    private var passes: Int = 0
    /// Failed checks in a row that `state` does not show.
    private var failures: Int = 0

    package init() {}

    /// Takes the result of a check; `nil` for a good one.
    ///
    /// `wasConnected` if the application has accepted the connection, and has only then refused.
    package mutating func add(_ failure: CheckFailure?, wasConnected: Bool = false) {
        guard let failure else {
            passes = min(passes + 1, Self.passesToRecover)
            failures = 0
            let isTrusted: Bool = [.starting, .failing(.busy), .failing(.unreadable)].contains(
                state
            )
            if isTrusted || passes == Self.passesToRecover { state = .healthy }
            return
        }
        passes = 0
        failures = state == .failing(failure) ? 0 : failures + 1
        let isServing: Bool = state == .healthy || state == .failing(.busy)
        let isGone: Bool =
            failure == .unresolved || failure == .unreadable || failure == .refused && !wasConnected
        let isCertain: Bool = state == .starting || (isServing && isGone)
        guard isCertain || failures >= Self.failuresToFail else { return }
        state = .failing(failure)
        failures = 0
    }
}
