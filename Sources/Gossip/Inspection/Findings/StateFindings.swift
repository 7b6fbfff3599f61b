// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Wire

/// What the programs' states show: Alertmanager's silences, and dskit's rings.
///
/// The findings name IDs, and never a silence's author, comment or matchers.
struct StateFindings {
    private let survey: ClusterSurvey
    private var silences: [(subject: String, sides: Disagreement)] = []
    private var entries: [(subject: String, sides: Disagreement)] = []
    private var foreign: [SeenInstance.Key] = []

    init(_ survey: ClusterSurvey, _ confirmed: [Disagreement.Subject: Disagreement]) {
        self.survey = survey
        for (subject, sides) in confirmed {
            switch subject {
            case .silence(let id): silences.append((id, sides))
            case .instance(let key): entries.append(("\(key.id) in \(key.ring)", sides))
            case .foreign(let key): foreign.append(key)
            case .split, .living, .suspect, .address: break
            }
        }
    }

    var all: [FindingBody] { differingSilences + stale + foreignInstances + differingRings }

    private var differingSilences: [FindingBody] {
        firstFindings(of: survey.grouped(silences)) { ids, sides in
            FindingBody(
                .silencesDiffer,
                "warning",
                "\(counted(ids.count, "silence is", "silences are")) missing or out of date at "
                    + "\(survey.names(of: sides.others)).",
                advice: "Check UDP between the members, and whether other programs have joined "
                    + "them. Until the silences spread, the members notify differently.",
                evidence: [
                    "\(ids.count == 1 ? "Its ID is" : "Their IDs are") \(listed(ids)).",
                    "Up to date at \(survey.names(of: sides.holders)), in two looks.",
                ]
            )
        }
    }

    private var differingRings: [FindingBody] {
        firstFindings(of: survey.grouped(entries)) { ids, sides in
            FindingBody(
                .ringsDiffer,
                "warning",
                "\(counted(ids.count, "instance is", "instances are")) missing or out of date in "
                    + "the rings of \(survey.names(of: sides.others)).",
                advice: "Check the network and the load of these members. Until the rings agree, "
                    + "they send requests to different instances.",
                evidence: [
                    "That concerns \(listed(ids)).",
                    "Up to date at \(survey.names(of: sides.holders)), in two looks.",
                ]
            )
        }
    }

    private var stale: [FindingBody] {
        let instances = survey.instances.filter { !$0.instance.hasLeft }
        let old = instances.filter(\.isStale)
        guard !old.isEmpty else { return [] }
        let members = RingMembers(survey)
        let isTelling = members.isTelling
        let isLost = { (seen: SeenInstance) in
            isTelling && members.member(of: seen.instance)?.isLiving != true
        }
        let clock = "Every heartbeat is old, so this machine's clock may be ahead."
        return firstFindings(of: old.filter(isLost)) { seen in
            FindingBody(
                .instanceLost,
                "error",
                "\(Self.heartbeat(of: seen)), and no living member has its name or address.",
                advice: "Start it again, or forget it on the program's ring page. Until then it "
                    + "counts as unhealthy.",
                evidence: [Self.holding(of: seen.instance)]
            )
        }
            + firstFindings(of: old.filter { !isLost($0) }) { seen in
                FindingBody(
                    .heartbeatOld,
                    "warning",
                    of: members.member(of: seen.instance)?.name,
                    "\(Self.heartbeat(of: seen)).",
                    advice: "Check the load and the clock of the instance. If the program has "
                        + "another heartbeat timeout, pass that to pingctl inspect.",
                    evidence: [Self.holding(of: seen.instance)]
                        + (old.count == instances.count ? [clock] : [])
                )
            }
    }

    private static func heartbeat(of seen: SeenInstance) -> String {
        let seconds = seen.age / 1_000
        let age =
            switch seconds {
            case ..<120: "\(seconds) s"
            case ..<7_200: "\(seconds / 60) min"
            case ..<172_800: "\(seconds / 3_600) h"
            default: "\(seconds / 86_400) days"
            }
        let instance = seen.instance
        return "\(instance.id) is \(instance.state) in the ring \(instance.ring), but its last "
            + "heartbeat is \(age) old"
    }

    private static func holding(of instance: RingInstance) -> String {
        "It has the address \(instance.address) and "
            + "\(counted(instance.tokens.count, "token", "tokens"))."
    }

    private var foreignInstances: [FindingBody] {
        let rings = Dictionary(grouping: foreign, by: \.ring).sorted { $0.key < $1.key }
        return firstFindings(of: rings) { ring, keys in
            FindingBody(
                .foreignInstances,
                "warning",
                "The ring \(ring) has \(counted(keys.count, "instance", "instances")) with a fresh "
                    + "heartbeat and no member, probably of another cluster.",
                advice: "Give each cluster a label of its own (-memberlist.cluster-label), then "
                    + "forget these instances.",
                evidence: ["No member has the name or the address of \(listed(keys.map(\.id)))."]
            )
        }
    }
}
