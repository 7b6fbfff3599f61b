// SPDX-License-Identifier: Apache-2.0

import Logging
import Membership
import Serf
import Wire

/// Decides which of two nodes with this node's name the members of a Serf cluster know by it
/// (docs/internals/serf-protocol.md §16).
struct NameVote {
    let query: QueryKey
    /// The other node that has the name.
    let claimant: Membership.Member
    var votes: ConflictVote

    /// Reports the result, and has the node give up a name that it has lost.
    func conclude(at node: NodeLoop) {
        report(to: node)
        if isLost(at: node) { node.nameGuard.voteWasLost(to: claimant) }
    }

    /// Without answers the members' tables decide: pingd nodes answer only members, and a packet
    /// that is lost must not stop the node that has the name by right.
    private func isLost(at node: NodeLoop) -> Bool {
        guard votes.votes == 0 else { return !votes.isOurs }
        return node.participant.namesake != nil
            && node.participant.directory.others.contains { $0.state == .alive }
            && (node.readiness.listedElsewhere != nil || !node.settings.confirmsJoins)
    }

    /// Logs the result, and tells the delegate.
    private func report(to node: NodeLoop) {
        let claimant = node.zones.text(of: claimant.endpoint)
        // Members that know another node by this name may not answer this one. If no other member
        // is alive, neither node has the better claim.
        let hasOthers = node.participant.directory.others.contains { $0.state == .alive }
        guard votes.votes > 0 || hasOthers else { return }
        let fact = MemberObservation.Fact.nameVoted(
            isOwn: votes.isOurs,
            forOwn: votes.forUs,
            of: votes.votes,
            against: claimant
        )
        node.evidence.report(fact, of: node.participant.name, at: node.participant.local.endpoint)
        let metadata: Logger.Metadata = [
            "name": "\(node.participant.name)", "other": "\(claimant)",
            "known-here": "\(votes.forUs)", "asked": "\(votes.votes)",
        ]
        if votes.isOurs {
            node.logger.warning(
                "most members know this node by its name; rename the other",
                metadata: metadata
            )
        } else {
            // `asked` members had a vote, and only `known-here` of them chose this node.
            node.logger.error(
                "most members know another node by this name; rename this one",
                metadata: metadata
            )
        }
    }
}
