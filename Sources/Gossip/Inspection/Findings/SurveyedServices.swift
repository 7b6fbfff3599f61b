// SPDX-License-Identifier: Apache-2.0

import Findings
import JSONText
import ServiceRouting
import Wire

/// Turns the services in the tags of pingd members into facts.
extension ClusterSurvey {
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
    /// The value of `ServiceTag`, in Serf's tags or in a JSON object.
    fileprivate var serviceTag: String? {
        if let tags { return tags[ServiceTag.name] }
        var reader = JSONReader(metadata)
        do throws(JSONError) {
            try reader.enterObject()
            while let key = try reader.nextKey() {
                if key == ServiceTag.name { return try reader.string() }
                try reader.skip()
            }
            return nil
        } catch {
            return nil
        }
    }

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
        return ServiceFacts.Instance(
            at: name.text,
            judged.health,
            since: state == .alive ? offer.sinceUnixSeconds * 1_000 : now,
            evidence: "\(name): \(judged.reason ?? "The instance is healthy.")"
        )
    }
}
