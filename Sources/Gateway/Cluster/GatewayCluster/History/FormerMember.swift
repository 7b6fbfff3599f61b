// SPDX-License-Identifier: Apache-2.0

import Journal
import LinkDiagnosis
import MemberTraits
package import Memberlist

/// What is kept of a member that died or left.
extension FormerMembers {
    /// One former member; an object, so that a copy of all entries costs little.
    package final class Entry: Sendable {
        package let member: Member
        /// Why the member died, as a `MemberCause`; stays if Serf turns the death into a leave.
        let cause: String?
        package let ending: Ending
        /// When the member died, left or was removed, by the steady clock in milliseconds.
        let endedAt: Int64
        /// The latest time at which the member is known to have lived, in milliseconds since 1970.
        let aliveAt: Int64

        /// A crash stays a death when Serf calls it a leave, as Consul does for a server by itself.
        init(
            _ member: Member,
            cause: String?,
            _ ending: Ending,
            at endedAt: Int64,
            aliveAt: Int64? = nil
        ) {
            self.member = member
            self.cause = cause
            let isCrash: Bool =
                ending == .left && member.delegateVersions.min == Member.Versions.serf.min
                && !member.address.isEmpty && cause.map(Self.unseenCauses.contains) == false
            self.ending = isCrash ? .died : ending
            self.endedAt = endedAt
            let isUnseen: Bool = cause.map(Self.unseenCauses.contains) == true
            self.aliveAt = aliveAt ?? (isUnseen ? 0 : member.sinceUnixMilliseconds)
        }

        /// Whether the death is a guess, because the node did not run when the member ended.
        var isUnseen: Bool { ending == .died && cause.map(Self.unseenCauses.contains) == true }

        var tags: MemberTags { member.parsedTags.duties }

        /// Whether a site, a service or a group can miss the member.
        var mayBeMissed: Bool { tags.isRetired ? member.isUnreplaced : tags.hasDuties }

        /// Whether the member is retired, and has left neither duties nor jobs behind.
        var hasHandedOver: Bool { tags.isRetired && !member.isUnreplaced && !tags.hasStoppedJobs }

        /// Whether the member was seen to die, and is listed as left.
        var hasCrashed: Bool { member.state == .left && ending == .died }

        /// The causes of deaths at which this node did not run, and may have missed a leave.
        private static let unseenCauses: [String] = [MemberCause.notReturned, .selfImpaired]
            .map(\.rawValue)

        /// Counts the time that has passed since the member's end by the time of day.
        convenience init(
            _ member: Member,
            cause: String?,
            aliveAt: Int64? = nil,
            at now: ClockReading
        ) {
            let passed = max(0, now.wall - member.sinceUnixMilliseconds)
            self.init(
                member,
                cause: cause,
                member.state == .dead ? .died : .left,
                at: now.steady - passed,
                aliveAt: aliveAt
            )
        }

        /// The same end of a retired member, after others have taken over its duties.
        var replaced: Entry {
            var member: Member = member
            member.isUnreplaced = false
            return Entry(member, cause: cause, ending, at: endedAt, aliveAt: aliveAt)
        }

        /// Whether this end, which another node tells, is newer or better known than `known`.
        ///
        /// While a node is down, a member may stop, return, and then crash or be retired.
        func follows(_ known: Entry) -> Bool {
            guard !isUnseen, known.ending != .removed else { return false }
            if known.isUnseen { return member.sinceUnixMilliseconds > known.aliveAt }
            let isOtherEnd: Bool =
                member.incarnation != known.member.incarnation
                || member.metadata != known.member.metadata
            return isOtherEnd && member.sinceUnixMilliseconds > known.member.sinceUnixMilliseconds
        }
    }
}

extension Member {
    /// Whether the member has failed, and has neither returned nor been forgotten.
    package var hasFailed: Bool { state == .dead || hasCrashed }

    /// The same member, dead since that time in milliseconds since 1970.
    package func dead(since time: Int64) -> Member { ended(.dead, since: time) }

    func ended(_ state: State, since time: Int64) -> Member {
        Member(
            name: name,
            address: address,
            state: state,
            incarnation: incarnation,
            metadata: metadata,
            protocolVersions: protocolVersions,
            delegateVersions: delegateVersions,
            sinceUnixMilliseconds: time
        )
    }
}
