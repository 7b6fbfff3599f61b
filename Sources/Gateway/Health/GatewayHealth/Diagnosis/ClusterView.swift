// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import GatewayRequests
import JSONText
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
    var json: [UInt8] {
        var json = JSONWriter(capacity: 256 + 512 * troubles.count)
        json.openObject()
        json.member("version", version)
        json.member("clock", UInt64(max(0, clock)))
        json.key("troubles")
        json.openArray()
        for trouble in troubles.prefix(Self.describedTroubles) { trouble.write(to: &json) }
        json.closeArray()
        let more = moreTroubles + max(0, troubles.count - Self.describedTroubles)
        json.member("moreTroubles", more)
        json.key("findings")
        json.openArray()
        for finding in findings { json.write(finding) }
        json.closeArray()
        if !unchecked.isEmpty { json.member("unchecked", unchecked) }
        json.member("members", members)
        if members != nil { json.member("unsettled", unsettled) }
        if refusedReturns != RefusedReturns() {
            json.member("otherKey", refusedReturns.otherKey)
            json.member("otherLabel", refusedReturns.otherLabel)
        }
        if hasQueues { json.member("hasQueues", true) }
        json.closeObject()
        return json.bytes
    }

    /// Reads what another member has sent, and ignores what it does not know.
    init(json bytes: [UInt8]) throws(JSONError) {
        var json = JSONReader(bytes, maximumDepth: 8)
        self.init()
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "version": version = try json.text(atMost: 64)
            case "clock": clock = Int64(clamping: try json.number().unsigned ?? 0)
            case "moreTroubles": moreTroubles = Int(clamping: try json.number().unsigned ?? 0)
            case "troubles":
                troubles = try json.array(atMost: Self.describedTroubles) {
                    json throws(JSONError) in
                    try MemberTrouble(from: &json)
                }
            case "findings":
                findings = try json.array(atMost: 16) { json throws(JSONError) in
                    try FindingBody(from: &json)
                }
            case "unchecked":
                unchecked = try json.texts(atMost: SharedFindings.gapLimit, ofBytes: 512)
            case "hasQueues": hasQueues = try json.bool()
            case "members": members = try json.names()
            case "unsettled": unsettled = try json.names()
            case "otherKey": refusedReturns.otherKey = try json.names(atMost: RefusedReturns.limit)
            case "otherLabel":
                refusedReturns.otherLabel = try json.names(atMost: RefusedReturns.limit)
            default: try json.skip()
            }
        }
        try json.finish()
    }
}

extension MemberTrouble {
    /// Sentences of evidence that a view has for each member.
    private static let sentences = 4

    fileprivate func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("name", name)
        json.member("address", address)
        json.member("state", state.rawValue)
        json.member("since", UInt64(max(0, since)))
        json.member("cause", diagnosis?.cause.rawValue)
        json.member("reason", diagnosis?.reason)
        json.member("advice", diagnosis?.advice)
        json.member("evidence", Array(evidence.prefix(Self.sentences)))
        json.closeObject()
    }

    fileprivate init(from json: inout JSONReader) throws(JSONError) {
        self.init(name: "", address: "", state: .suspect, since: 0)
        var cause = MemberCause?.none
        var reason = ""
        var advice = ""
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "name": name = try json.text(atMost: 1_024)
            case "address": address = try json.text(atMost: 128)
            case "state": state = Member.State(rawValue: try json.text(atMost: 16)) ?? .suspect
            case "since": since = Int64(clamping: try json.number().unsigned ?? 0)
            case "cause": cause = MemberCause(rawValue: try json.text(atMost: 64))
            case "reason": reason = try json.text(atMost: 512)
            case "advice": advice = try json.text(atMost: 512)
            case "evidence": evidence = try json.texts(atMost: Self.sentences, ofBytes: 512)
            default: try json.skip()
            }
        }
        diagnosis = cause.map { Diagnosis($0, reason: reason, advice: advice) }
    }
}

extension JSONReader {
    fileprivate mutating func names(atMost limit: Int = ClusterView.nameLimit) throws(JSONError)
        -> [String]
    {
        try texts(atMost: limit, ofBytes: 1_024)
    }
}
