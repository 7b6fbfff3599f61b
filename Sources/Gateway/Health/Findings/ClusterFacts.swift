// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import MemberTraits

/// What `status`, `doctor`, `inspect` or the observer has collected, for an `Assessment`.
package struct ClusterFacts: Sendable {
    /// The members, former ones included.
    package var members: Collected<MemberIndex> = .notAsked
    /// The members in the tables of a survey, whose findings are in `measured`.
    package var surveyed: MemberIndex?
    package var gateways: GatewayFacts?
    package var services: Collected<[ServiceFacts]> = .notAsked
    /// The members that have left, and that `members` lacks because only their names are known.
    package var unlistedLeaves: [String] = []
    package var missingRecords = MissingRecords()
    package var queues: Collected<QueueFacts> = .notAsked
    package var rings: Collected<RingFacts> = .notAsked
    /// The reason for each `ip:port` of the node's join list that has never answered.
    package var unansweredJoins: Collected<[String: String]> = .notAsked
    /// The refused returns that each member has seen, by that member's name.
    package var refusedReturns: Collected<[String: RefusedReturns]> = .notAsked
    /// The node that is asked, with its journal.
    package var node: Collected<NodeFacts> = .notAsked
    package var routes: Collected<RouteFacts> = .notAsked
    package var views: Collected<ViewFacts> = .notAsked
    /// What other members have found out about themselves, each with its own `node`.
    package var reported: [FindingBody] = []
    /// The findings that other members share for `status`, each with its `reportedBy`.
    package var shared: [FindingBody] = []
    /// The results of the rules that stay beside their measurements: links, and a survey's tables.
    package var measured: [FindingBody] = []
    /// What those rules could not judge, a sentence each.
    package var gaps: [String] = []
    /// What the node's earlier self-checks have left without a finding.
    package var openPromises = OpenPromises()
    /// When the facts were collected, in milliseconds since 1970.
    package var time: Int64 = 0
    /// How old the knowledge of members and their services is.
    package var gossipAge: Duration = .zero
    package var unsuccessful: [UnsuccessfulRequests] = []
    /// How old the knowledge of other nodes' own findings is.
    package var reportAge: Duration = .zero
    let viewpoint: FindingCode.Viewpoint

    package init(from viewpoint: FindingCode.Viewpoint) { self.viewpoint = viewpoint }
}

/// One part of the facts.
package enum Collected<Value: Sendable>: Sendable {
    case known(Value)
    /// The part is missing, so the verdict cannot be `well`. The reason is a sentence.
    case unknown(String)
    /// The part is outside the command's subject.
    case notAsked

    var known: Value? { if case .known(let value) = self { value } else { nil } }
}

/// A member in the list of the node or the observer that is asked.
package struct MemberFacts: Sendable {
    package enum State: Sendable {
        case alive, suspect, dead, left
    }

    package let name: String
    /// The gossip address: `ip:port`; empty if only the name is known.
    package let address: String
    package let state: State
    /// When the state began, in milliseconds since 1970.
    let since: Int64
    package var tags = MemberTags()
    /// Whether Serf lists the member as left, although it was seen to die; its state is `dead`.
    package var isCalledLeft: Bool = false
    /// Whether the member is retired, and no other one has been seen to take over all its duties.
    package var isUnreplaced: Bool = false
    /// Whether `inspect` may have seen a state that passes: a suspicion, or a disputed death.
    package var isUnconfirmed: Bool = false
    package var evidence: [String] = []
    /// Reads the metadata when it is called: most members of a large cluster need no advice.
    package var program: @Sendable () -> MemberProgram = { .pingd }

    package init(_ name: String, at address: String, _ state: State, since: Int64) {
        self.name = name
        self.address = address
        self.state = state
        self.since = since
    }
}

/// The members that have left, and whose machines have since sent streams that cannot be read.
package struct RefusedReturns: Equatable, Sendable {
    /// Names of each kind that a node reports.
    package static let limit: Int = 64

    package var otherKey: [String]
    package var otherLabel: [String]

    package init(otherKey: [String] = [], otherLabel: [String] = []) {
        self.otherKey = otherKey
        self.otherLabel = otherLabel
    }
}
