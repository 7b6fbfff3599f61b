// SPDX-License-Identifier: Apache-2.0

import Logging
import Membership
import Serf
import Wire

/// Decides which of two nodes with this node's name the members of a Serf cluster know by it
/// (docs/internals/serf-protocol.md §16).
///
/// A Serf agent that loses the vote ends itself. A gateway has clients, so this node only says
/// which one is to be renamed.
struct NameVote {
    let query: QueryKey
    /// The other node that has the name.
    let claimant: Endpoint
    var votes: ConflictVote

    /// Logs the result, and tells the delegate.
    func report(to node: NodeLoop) {
        let claimant = node.zones.text(of: claimant)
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
            node.logger.error(
                "most members know another node by this name; rename this one",
                metadata: metadata
            )
        }
    }
}
