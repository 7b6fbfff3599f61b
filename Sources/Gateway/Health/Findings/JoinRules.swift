// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Says why a node has not joined its cluster.
enum JoinRules {
    /// How long a node may look for its cluster before that is a finding.
    static let joinTime: Duration = .seconds(2)

    static func findings(_ node: NodeFacts) -> [FindingBody] {
        if case .listedElsewhere(let address) = node.joinState { return [waiting(node, address)] }
        let isRefused: Bool = node.joinState == .refused
        guard isRefused || node.joinState == .searching, node.uptime > joinTime else {
            return node.knowsMembers ? [] : [searching(node)]
        }
        let reasons: [String] = node.joinFailures.map(\.asSentence)
        let summary =
            isRefused
            ? "\(node.name) was rejected by the cluster that it is to join."
            : "\(node.name) has reached no member of its cluster since its start."
        return [
            FindingBody(
                .notJoined,
                as: .error,
                of: node.name,
                ([summary] + reasons.prefix(1)).joined(separator: " "),
                advice: isRefused
                    ? "Read the log of that member. To watch the cluster without joining it, "
                        + "use --observe instead of --join."
                    : "Compare --join, --serf, --label and the key with those of a member. The "
                        + "gossip port must be open for TCP and UDP.",
                evidence: reasons
            )
        ]
    }

    private static func waiting(_ node: NodeFacts, _ address: String) -> FindingBody {
        FindingBody(
            .notJoined,
            of: node.name,
            "\(node.name) is not ready, because members still list its name at \(address).",
            advice: "If a node runs there, give one of the two another --name. Otherwise wait."
        )
    }

    private static func searching(_ node: NodeFacts) -> FindingBody {
        FindingBody(
            .notJoined,
            as: .note,
            of: node.name,
            "\(node.name) has just started, and is still looking for the members of its cluster.",
            advice: "Ask again in a few seconds."
        )
    }
}
