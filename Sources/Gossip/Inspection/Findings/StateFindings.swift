// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import TextForms
import Wire

/// Where the programs' states differ: Alertmanager's silences, and dskit's rings.
///
/// The findings name IDs, and never a silence's author, comment or matchers.
struct StateFindings {
    private let survey: ClusterSurvey
    private var silences: [(subject: String, sides: Disagreement)] = []
    private var entries: [(subject: String, sides: Disagreement)] = []
    private var partitions: [(subject: String, sides: Disagreement)] = []

    init(_ survey: ClusterSurvey, _ confirmed: [Disagreement.Subject: Disagreement]) {
        self.survey = survey
        for (subject, sides) in confirmed {
            switch subject {
            case .silence(let id): silences.append((id, sides))
            case .instance(let key): entries.append(("\(key.id) in \(key.ring)", sides))
            case .partition(let key): partitions.append((Self.words(for: key), sides))
            case .split, .living, .suspect, .address, .foreign: break
            }
        }
    }

    var all: [FindingBody] { differingSilences + differingRings + differingPartitions }

    private var differingSilences: [FindingBody] {
        firstFindings(of: survey.grouped(silences)) { ids, sides in
            FindingBody(
                .silencesDiffer,
                "\(counted(ids.count, "silence is", "silences are")) missing or out of date at "
                    + "\(survey.names(of: sides.others)).",
                advice: "Check UDP between the members, and whether other programs have joined "
                    + "them. Until the silences spread, the members notify differently.",
                evidence: [
                    "\(ids.count == 1 ? "Its ID is" : "Their IDs are") \(listed(ids)).",
                    "Up to date at \(survey.names(of: sides.holders)), in two polls.",
                ]
            )
        }
    }

    private var differingRings: [FindingBody] {
        firstFindings(of: survey.grouped(entries)) { ids, sides in
            FindingBody(
                .ringsDiffer,
                "\(counted(ids.count, "instance is", "instances are")) missing or out of date in "
                    + "the rings of \(survey.names(of: sides.others)).",
                advice: "Check the network and the load of these members. Until the rings agree, "
                    + "they send requests to different instances.",
                evidence: [
                    "That concerns \(listed(ids)).",
                    "Up to date at \(survey.names(of: sides.holders)), in two polls.",
                ]
            )
        }
    }

    private var differingPartitions: [FindingBody] {
        firstFindings(of: survey.grouped(partitions)) { subjects, sides in
            FindingBody(
                .ringsDiffer,
                "The partition rings of \(survey.names(of: sides.others)) differ from those of "
                    + "\(survey.names(of: sides.holders)).",
                advice: "Check the network and the load of these members. Until the rings agree, "
                    + "they use different partitions or owners.",
                evidence: ["That concerns \(listed(subjects)), in two polls."]
            )
        }
    }

    private static func words(for key: PartitionEntry.Key) -> String {
        switch key.subject {
        case .partition(let id): "partition \(id) in \(key.ring)"
        case .owner(let id): "the owner \(id) in \(key.ring)"
        }
    }
}
