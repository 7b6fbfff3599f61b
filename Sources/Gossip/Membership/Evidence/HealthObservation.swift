// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A fact about another member's health, for people who ask why a member's state has changed.
///
/// A participant reports evidence only if `MembershipSettings.reportsEvidence` is set, and decides
/// nothing by it.
package struct HealthObservation: Equatable, Sendable {
    package enum Fact: Equatable, Sendable {
        /// A direct ping has got no answer in time; its probe goes on.
        case pingMissed
        /// The member itself has answered that ping, later than `MembershipSettings.probeTimeout`.
        ///
        /// The probe is then not reported as missed.
        case answeredLate
        /// A probe without a direct answer has ended.
        ///
        /// `isUpdate` says that the same probe was reported before, and more has become known.
        case probeMissed(ProbeEvidence, isUpdate: Bool)
        /// Another member suspects this one, or confirms a suspicion.
        ///
        /// The name is empty if the accusation stood in the table of a push/pull, which does not
        /// say who accuses.
        case accused(by: MemberName)
        /// No refutation came in time after the suspicion, which `confirmations` further members
        /// shared.
        case suspicionExpired(after: Duration, confirmations: Int)
        /// Another member has declared this one dead.
        case declaredDead(by: MemberName)
        /// The member is declared dead because its port refuses connections; `nil`: by this node.
        case crashed(by: MemberName?)
        /// The member contradicts the suspicion, or its death.
        case refuted
    }

    package let name: MemberName
    package let endpoint: Endpoint
    package let fact: Fact
}

/// A probe that got no direct answer in time: each attempt and its result (protocol §11).
package struct ProbeEvidence: Equatable, Sendable {
    /// A member that was asked to ping the target.
    package struct Helper: Equatable, Sendable {
        package enum Answer: Equatable, Sendable {
            /// The target has answered the helper.
            case ack
            /// The target has not answered the helper in time.
            case nack
            /// The same, and the target's port has refused the helper's connection.
            case refused
            /// The helper has said nothing.
            case silent
        }

        package let name: MemberName
        package let endpoint: Endpoint
        package internal(set) var answer = Answer.silent
    }

    /// The result of the ping over a stream.
    package enum StreamPing: Equatable, Sendable {
        case notTried
        case answered
        case failed(StreamFault)
    }

    /// From the ping to the verdict.
    package internal(set) var duration = Duration.zero
    /// Whether the probe has failed; otherwise a helper or the ping over a stream has found the
    /// member alive.
    package internal(set) var isFailed = false
    /// At most `MembershipSettings.indirectChecks`.
    package internal(set) var helpers: [Helper]
    package internal(set) var streamPing = StreamPing.notTried
    /// The awareness score of this node before the verdict (protocol §10).
    package internal(set) var healthScore = 0
    /// How long this process stood still shortly before the ping; `nil` if it did not.
    package internal(set) var pause: Duration?

    /// The helpers that did not reach the target either; 0 if one of them did.
    package var silentHelpers: Int { helpers.contains { $0.answer == .ack } ? 0 : helpers.count }
}

/// Why a stream that a `Participant` has asked for brought no usable answer.
package enum StreamFault: Hashable, Sendable {
    /// This machine could not open the stream; that says nothing about the other member.
    case local
    /// The other machine answers, but no program listens at the port.
    case refused
    /// There is no route to the address.
    case noRoute
    /// No connection was made in time.
    case timedOut
    /// A connection was made, and no answer came, as from a process that is stopped.
    case unanswered
    /// A program answered, but not as the member that was asked for.
    case stranger
}
