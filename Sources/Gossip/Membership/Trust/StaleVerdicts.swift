// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Doubts the deaths that a member declares during its own absence, or soon after (protocol §8.3).
///
/// A member that is cut off suspects healthy ones, which cannot hear of that. Its suspicions run
/// out, some after the repair, and all who believed it would drop those members until they refute.
extension Participant {
    /// Notes that a member is alive again; `former` is its entry until now.
    mutating func noteReturn(of former: Member, at now: Instant) {
        // A newcomer's entry begins as dead, with incarnation 0.
        let wasKnown: Bool = former.incarnation.rawValue > 0 || lostMembers.contains(former.name)
        guard former.state == .suspect || former.state == .dead, wasKnown else { return }
        returnedAt[former.name] = now
    }

    /// Whether the message counts only as an accusation, which the member has time to refute.
    func isStaleVerdict(_ message: Dead, at now: Instant) -> Bool {
        guard settings.doubtsStaleVerdicts, message.from != message.node, message.node != name,
            !message.isRefused
        else { return false }
        guard let author = table[message.from] else { return lostMembers.contains(message.from) }
        if author.state == .suspect || author.state == .dead { return true }
        guard let returned = returnedAt[author.name] else { return false }
        let suspicion = Suspicion(
            by: author.name,
            members: table.count,
            settings: settings,
            at: returned
        )
        // The probe that leads to it may have begun before the return.
        return now <= suspicion.deadline + settings.probeInterval * settings.awarenessMaxMultiplier
    }
}
