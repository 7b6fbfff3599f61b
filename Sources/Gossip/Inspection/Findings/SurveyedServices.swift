// SPDX-License-Identifier: Apache-2.0

import Findings
import JSONText
import MemberTraits
import Reactor
import ServiceRouting
import Wire

/// Turns the tags of members, and the services in them, into facts.
extension ClusterSurvey {
    /// A table does not say since when a member has its state, so that counts from now.
    var memberFacts: MemberIndex {
        let now: Int64 = latest
        let all: [MemberFacts] = members.map { entry in
            let member: ListedMember = entry.member
            let state: MemberFacts.State =
                switch member.state {
                case .alive: .alive
                case .suspect: .suspect
                case .dead: .dead
                case .left: .left
                }
            let address: String = member.address?.description ?? ""
            var facts = MemberFacts(member.name.text, at: address, state, since: now)
            facts.tags = MemberTags(member.fields ?? [:])
            facts.program = { member.program }
            guard state == .dead || state == .suspect else { return facts }
            facts.isUnconfirmed = entry.livingIn > 0
            let witnesses = tables.witnesses(of: member.name) { $0.state == member.state }
            facts.evidence = ["It is \(state) for \(names(of: witnesses))."]
            return facts
        }
        var index = MemberIndex(all)
        for name in index.replaced { index[name] = nil }
        return index
    }

    var services: Collected<[ServiceFacts]> {
        var instances: [ServiceName: [ServiceFacts.Instance]] = [:]
        let now: Int64 = latest
        for member in members.map(\.member) {
            for offer in member.serviceTag.map(ServiceTag.offers) ?? [] {
                instances[offer.name, default: []].append(member.instance(offer, seenAt: now))
            }
        }
        let mayHaveMore: Bool = members.contains { $0.member.stamp?.listsAll == false }
        return .known(
            instances.sorted { $0.key < $1.key }.map {
                var facts = ServiceFacts($0.key.text, $0.value)
                facts.mayHaveMore = mayHaveMore
                return facts
            }
        )
    }

    /// The members whose tag is only a summary of their instances.
    var missingRecords: MissingRecords {
        var missing = MissingRecords()
        missing.notFetched = members.map(\.member).filter { $0.stamp != nil }.map(\.name.text)
        return missing
    }
}

extension ListedMember {
    /// The tags, or the fields of metadata that is a JSON object; a value that is no string stays
    /// JSON.
    package var fields: [String: String]? { tags ?? (try? Self.fields(of: metadata)) }

    private static func fields(of metadata: [UInt8]) throws(JSONError) -> [String: String] {
        var reader = JSONReader(metadata)
        var fields = [String: String]()
        try reader.enterObject()
        while let key = try reader.nextKey() {
            let range = try reader.skip()
            let value = reader.compact(range)
            var text = JSONReader(value)
            fields[key] = (try? text.string()) ?? String(decoding: value, as: UTF8.self)
        }
        try reader.finish()
        return fields
    }

    fileprivate var serviceTag: String? { fields?[ServiceTag.name] }

    fileprivate var stamp: RecordStamp? {
        state == .alive ? serviceTag.flatMap(RecordStamp.init(in:)) : nil
    }

    /// A table does not say since when a member is absent, so that counts from `now`.
    fileprivate func instance(_ offer: ServiceOffer, seenAt now: Int64) -> ServiceFacts.Instance {
        let judged: (health: ServiceFacts.Health, reason: String?) =
            switch (state, offer.state) {
            case (.suspect, _): (.absent, "The member does not answer.")
            case (.dead, _): (.absent, "The member is dead.")
            case (.left, _): (.left, "The member has left.")
            case (.alive, .healthy): (.healthy, nil)
            case (.alive, .failing): (.failing, offer.state.reason)
            case (.alive, .starting), (.alive, .draining): (.paused, offer.state.reason)
            case (.alive, .unknown): (.unknown, offer.state.reason)
            }
        var instance = ServiceFacts.Instance(
            at: name.text,
            judged.health,
            since: state == .alive ? offer.sinceUnixSeconds * 1_000 : now,
            evidence: "\(name): \(judged.reason ?? "The instance is healthy.")"
        )
        instance.isStarting = state == .alive && offer.state == .starting
        return instance
    }
}
