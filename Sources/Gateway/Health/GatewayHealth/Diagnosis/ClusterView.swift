// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist
import TextForms

/// What a member sees of its cluster, as it tells others with the method `pingd.view`
/// (docs/internals/lane-protocol.md §8).
///
/// It names only members in trouble. The names of all living ones follow if the asker knows others,
/// which a digest shows.
struct ClusterView: Equatable, Sendable {
    /// Bytes of a view that this node reads.
    static let byteLimit: Int = PeerMethod.view.rules.replyLimit
    /// Members in trouble that a view describes.
    static let describedTroubles = 64
    /// Names of living members that a view has at most.
    static let nameLimit = 10_000
    /// For how long members may disagree about a change.
    static let settlingTime: Int64 = 60_000

    /// The version of pingd.
    var version = ""
    /// The time of day, in milliseconds since 1970.
    var clock: Int64 = 0
    var troubles: [MemberTrouble] = []
    /// Members in trouble that `troubles` leaves out.
    var moreTroubles = 0
    /// Findings about the member itself.
    var findings: [FindingBody] = []
    var unchecked: [String] = []
    /// The living members; `nil` if the asker knows the same, or there are too many.
    var members: [String]?
    /// The members whose change of state others may not know yet; sent only with `members`.
    var unsettled: [String] = []
    var refusedReturns = RefusedReturns()
    /// Whether the member has a part of a job queue, or cannot tell.
    var hasQueues: Bool = false

    /// Identifies the set of living members: FNV-1a (64 bits) of their sorted names, a zero byte
    /// behind each, in hexadecimal.
    static func digest(of roster: MemberSnapshot) -> String {
        var hash = FNVHash()
        for member in roster.members where member.isPresent {
            hash.add(terminated: member.name)
        }
        return String(hash.value, radix: 16)
    }

    /// Adds the names of the living members, unless `digest` shows that the asker knows the same.
    mutating func addMembers(_ roster: MemberSnapshot, unless digest: String) {
        guard digest != Self.digest(of: roster) else { return }
        let present = roster.members.filter(\.isPresent)
        guard present.count <= Self.nameLimit else { return }
        members = present.map(\.name)
        unsettled = roster.unsettled(at: clock)
    }
}

extension MemberSnapshot {
    /// The members whose state has changed so lately that others may not know it.
    func unsettled(at now: Int64) -> [String] {
        members.filter { now - $0.sinceUnixMilliseconds < ClusterView.settlingTime }.map(\.name)
    }
}

// MARK: - JSON

extension ClusterView {
    private struct Reply: APIBody {
        let version: String
        let clock: Int64
        let troubles: [Trouble]
        let moreTroubles: Int
        let findings: [FindingBody]
        let unchecked: [String]?
        let members: [String]?
        let unsettled: [String]?
        let otherKey: [String]?
        let otherLabel: [String]?
        let hasQueues: Bool?
    }

    private struct Trouble: APIBody {
        /// Sentences of evidence that a view has for each member.
        private static let sentences: Int = 4

        let name: String
        let address: String
        let state: String
        let since: Int64
        let cause: String?
        let reason: String?
        let advice: String?
        let evidence: [String]

        init(_ trouble: MemberTrouble) {
            name = trouble.name
            address = trouble.address
            state = trouble.state.rawValue
            since = trouble.since
            cause = trouble.diagnosis?.cause.rawValue
            reason = trouble.diagnosis?.reason
            advice = trouble.diagnosis?.advice
            evidence = Array(trouble.evidence.prefix(Self.sentences))
        }

        var bounded: MemberTrouble {
            MemberTrouble(
                name: name.cut(at: 1_024),
                address: address.cut(at: 128),
                state: Member.State(rawValue: state) ?? .suspect,
                since: max(0, since),
                diagnosis: cause.flatMap(MemberCause.init(rawValue:)).map {
                    Diagnosis(
                        $0,
                        reason: reason?.cut(at: 512) ?? "",
                        advice: advice?.cut(at: 512) ?? ""
                    )
                },
                evidence: evidence.cut(to: Self.sentences, at: 512)
            )
        }
    }

    var json: [UInt8] {
        let hasRefused = refusedReturns != RefusedReturns()
        return Reply(
            version: version,
            clock: clock,
            troubles: troubles.prefix(Self.describedTroubles).map(Trouble.init),
            moreTroubles: moreTroubles + max(0, troubles.count - Self.describedTroubles),
            findings: findings,
            unchecked: unchecked.isEmpty ? nil : unchecked,
            members: members,
            unsettled: members == nil ? nil : unsettled,
            otherKey: hasRefused ? refusedReturns.otherKey : nil,
            otherLabel: hasRefused ? refusedReturns.otherLabel : nil,
            hasQueues: hasQueues ? true : nil
        ).json
    }

    init(json: [UInt8]) throws {
        let reply = try Reply(json: json)
        self.init(
            version: reply.version.cut(at: 64),
            clock: max(0, reply.clock),
            troubles: reply.troubles.prefix(Self.describedTroubles).map(\.bounded),
            moreTroubles: max(0, reply.moreTroubles),
            findings: reply.findings.prefix(16).map(\.bounded),
            unchecked: reply.unchecked?.cut(to: SharedFindings.gapLimit, at: 512) ?? [],
            members: reply.members?.cut(to: Self.nameLimit, at: 1_024),
            unsettled: reply.unsettled?.cut(to: Self.nameLimit, at: 1_024) ?? [],
            hasQueues: reply.hasQueues == true
        )
        refusedReturns.otherKey = reply.otherKey?.cut(to: RefusedReturns.limit, at: 1_024) ?? []
        refusedReturns.otherLabel = reply.otherLabel?.cut(to: RefusedReturns.limit, at: 1_024) ?? []
    }
}
