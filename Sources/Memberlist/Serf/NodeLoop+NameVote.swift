// SPDX-License-Identifier: Apache-2.0

import Logging
import Membership
import Reactor
import Serf
import Wire

/// Decides which of two nodes with this node's name the members of a Serf cluster know by it
/// (docs/serf-protocol.md §16).
///
/// A Serf agent that loses the vote ends itself. A gateway has clients, so this node only says
/// which one is to be renamed.
extension NodeLoop {
    /// Asks the members; one vote runs at a time.
    func voteOnName(against claimant: Endpoint) {
        let question = Question(aboutConflictOver: participant.name)
        guard nameVote == nil, let asked = try? serf?.ask(question, at: loop.now) else { return }
        let votes = ConflictVote(for: participant.local.endpoint)
        nameVote = NameVote(query: asked.query, claimant: claimant, votes: votes)
        run(asked.outputs)
    }

    /// Takes an output that belongs to the vote; returns false for any other.
    func countVote(in output: SerfOutput) -> Bool {
        guard let vote = nameVote else { return false }
        switch output {
        case .answered(vote.query, _, let payload): nameVote?.votes.count(payload)
        case .queryEnded(vote.query, _):
            nameVote = nil
            end(vote)
        default: return false
        }
        return true
    }

    private func end(_ vote: NameVote) {
        let (votes, claimant) = (vote.votes, zones.text(of: vote.claimant))
        // Members that know another node by this name may not answer this one. If there are none,
        // neither has the better claim.
        let hasOthers = otherMembers().contains { $0.state == .alive }
        guard votes.votes > 0 || hasOthers else { return }
        let fact = MemberObservation.Fact.nameVoted(
            isOwn: votes.isOurs,
            forOwn: votes.forUs,
            of: votes.votes,
            against: claimant
        )
        tell(fact, of: participant.name, at: participant.local.endpoint)
        let metadata: Logger.Metadata = [
            "name": "\(participant.name)", "other": "\(claimant)",
            "known-here": "\(votes.forUs)", "asked": "\(votes.votes)",
        ]
        if votes.isOurs {
            logger.warning(
                "most members know this node by its name; rename the other",
                metadata: metadata
            )
        } else {
            logger.error(
                "most members know another node by this name; rename this one",
                metadata: metadata
            )
        }
    }
}

/// A vote about this node's name, while it runs.
struct NameVote {
    let query: QueryKey
    /// The other node that has the name.
    let claimant: Endpoint
    var votes: ConflictVote
}
