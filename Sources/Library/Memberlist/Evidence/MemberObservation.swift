// SPDX-License-Identifier: Apache-2.0

/// One fact that the node has learnt about another member's health.
///
/// The facts that led to a change of the member's state come before the change.
package struct MemberObservation: Sendable, Equatable {
    /// The kinds of facts.
    package enum Fact: Sendable, Equatable {
        /// A probe of this node got no direct answer in time.
        ///
        /// It comes again, with `isUpdate` set, when more has become known about the same probe.
        case probeMissed(MissedProbe)
        /// Another member suspects this one, or confirms a suspicion.
        ///
        /// If the name of the accuser is not known, this is its address.
        case accused(by: String)
        /// No refutation came in time after the suspicion, which `confirmations` further members
        /// shared.
        case suspicionExpired(after: Duration, confirmations: Int)
        /// Another member has declared this one dead.
        case declaredDead(by: String)
        /// The member is declared dead because its port refuses connections; `nil`: by this node.
        case crashed(by: String?)
        /// The member contradicts the suspicion, or its death.
        case refuted
        /// Another node at `address` claims the member's name.
        case nameClaimed(from: String)
        /// Of `of` members of a Serf cluster, `forOwn` know this node by the name that the node
        /// `against` claims; `isOwn` says whether they are the majority.
        case nameVoted(isOwn: Bool, forOwn: Int, of: Int, against: String)
    }

    /// The member's name.
    package let name: String
    /// The member's gossip address: `ip:port`.
    package let address: String
    package let at: NodeTime
    package let fact: Fact

    package init(name: String, address: String, at: NodeTime, fact: Fact) {
        self.name = name
        self.address = address
        self.at = at
        self.fact = fact
    }
}

/// A probe that got no direct answer in time (protocol §11): each attempt and its result.
package struct MissedProbe: Sendable, Equatable {
    /// A member that was asked to ping the target.
    package struct Helper: Sendable, Equatable {
        package enum Answer: String, Sendable, Equatable {
            /// The target has answered the helper.
            case reached
            /// The helper has said that the target does not answer.
            case notReached = "not-reached"
            /// The same, and the target's port has refused the helper's connection.
            case refused
            /// The helper has said nothing.
            case silent
        }

        package let name: String
        package let answer: Answer

        package init(name: String, answer: Answer) {
            self.name = name
            self.answer = answer
        }
    }

    /// The result of the ping over TCP.
    package enum StreamPing: String, Sendable, Equatable {
        case answered
        /// The machine answers, but no program listens at the port.
        case refused
        /// A connection was made, but no answer came.
        case unanswered
        /// A program answered that is not this member.
        case stranger
        /// No connection was made in time.
        case timedOut = "timed-out"
        /// There is no route to the address.
        case noRoute = "no-route"
        /// No ping was sent over TCP.
        case notTried = "not-tried"
    }

    /// What the last packet from the member says, if one has come since the ping that it missed, or
    /// the one before that.
    package enum Contact: Sendable, Equatable {
        case none
        /// Readable packets have arrived.
        case heard
        /// Packets or streams have arrived that no key of this node opens, or that are not
        /// encrypted.
        case otherKey
        /// Packets or streams with another label have arrived.
        case otherLabel
        /// Packets of the member have arrived, but from this address.
        case heardFrom(String)
    }

    /// From the ping to the verdict.
    package var duration: Duration
    /// Whether the probe has failed; otherwise a helper or the ping over TCP has found the member
    /// alive.
    package var isFailed: Bool
    package var helpers: [Helper]
    package var streamPing: StreamPing
    package var contact: Contact
    /// The awareness score of this node before the verdict: 0 is healthy (protocol §10).
    package var healthScore: Int
    /// How long this process had stood still shortly before, if for a second or more.
    package var pause: Duration?
    /// Whether this replaces the last report of the same probe: a helper has answered after the
    /// verdict, or packets say something else.
    package var isUpdate: Bool

    package init(
        duration: Duration,
        isFailed: Bool,
        helpers: [Helper] = [],
        streamPing: StreamPing = .notTried,
        contact: Contact = .none,
        healthScore: Int = 0,
        pause: Duration? = nil,
        isUpdate: Bool = false
    ) {
        self.duration = duration
        self.isFailed = isFailed
        self.helpers = helpers
        self.streamPing = streamPing
        self.contact = contact
        self.healthScore = healthScore
        self.pause = pause
        self.isUpdate = isUpdate
    }
}
