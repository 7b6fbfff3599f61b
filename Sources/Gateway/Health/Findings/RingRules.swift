// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Judges the instances of dskit's rings by state and heartbeat
/// (docs/internals/other-transports.md §2.3).
struct RingRules: Sendable {
    private typealias Instance = RingFacts.Instance

    /// Tables keep an ended member for 30 s, so they would list the sender of a heartbeat this new.
    private static let recentSeconds: Int64 = 20

    let instances: [RingFacts.Instance]

    var findings: [FindingBody] { lost + late + notActive + foreign + withoutMember }

    private func rings(where matches: (Instance) -> Bool) -> [(key: String, value: [Instance])] {
        Dictionary(grouping: instances.filter(matches), by: \.ring).sorted { $0.key < $1.key }
    }

    // MARK: Heartbeats

    private var lost: [FindingBody] {
        firstFindings(of: instances.filter { $0.heartbeat.isStale && !$0.mayRun }) { instance in
            FindingBody(
                .instanceLost,
                about: instance.subject,
                "\(instance.staleness), and no live member has its name or address.",
                advice: "Start it again, or forget it on the program's ring page. Until then it "
                    + "counts as unhealthy.",
                evidence: [instance.holding]
            )
        }
    }

    private var late: [FindingBody] {
        let clock: [String] =
            instances.allSatisfy(\.heartbeat.isStale)
            ? ["Every heartbeat is old, so this machine's clock may be ahead."] : []
        return firstFindings(of: instances.filter { $0.heartbeat.isStale && $0.mayRun }) {
            FindingBody(
                .heartbeatOld,
                of: $0.livingMember,
                about: $0.subject,
                "\($0.staleness).",
                advice: "Check the load and the clock of the instance. If the program has "
                    + "another heartbeat timeout, pass that to pingctl inspect.",
                evidence: [$0.holding] + clock
            )
        }
    }

    // MARK: States

    /// An operator sets Cortex's READONLY, and an old heartbeat has a finding of its own.
    private var notActive: [FindingBody] {
        let affected: [(key: String, value: [Instance])] = rings {
            !$0.takesWrites && !$0.heartbeat.isStale && $0.state != "READONLY"
        }
        return firstFindings(of: affected) { ring, idle in
            let all: [Instance] = instances.filter { $0.ring == ring && $0.state != "READONLY" }
            let healthy: Int = all.count(where: \.takesWrites)
            return FindingBody(
                .instancesNotActive,
                // The replication factor is not on the wire, so the quorum is not known.
                as: healthy * 2 > all.count ? .warning : .error,
                about: ring,
                "In the ring \(ring), \(counted(idle.count, "instance is", "instances are")) not "
                    + "ACTIVE; \(healthy) of \(all.count) can take writes.",
                advice: "If no start or stop is under way, read the logs of these instances, and "
                    + "start those that have stopped.",
                evidence: idle.prefix(20).map { "\($0.id) is \($0.state)." }
            )
        }
    }

    // MARK: Instances without a member

    /// Whether an instance without a member is shown to run; `nil` for any other instance.
    private static func runsElsewhere(_ instance: Instance) -> Bool? {
        guard case .missingTwice(let hasAdvanced) = instance.member else { return nil }
        return hasAdvanced || instance.takesWrites && instance.heartbeat.age <= recentSeconds
    }

    private var foreign: [FindingBody] {
        firstFindings(of: rings { Self.runsElsewhere($0) == true }) { ring, found in
            FindingBody(
                .foreignInstances,
                about: ring,
                "The ring \(ring) has \(counted(found.count, "instance", "instances")) with a "
                    + "fresh heartbeat and no member, probably of another cluster.",
                advice: "Give each cluster a label of its own (-memberlist.cluster-label), then "
                    + "forget these instances.",
                evidence: ["No member has the name or the address of \(listed(found.map(\.id)))."]
            )
        }
    }

    private var withoutMember: [FindingBody] {
        firstFindings(of: instances.filter { Self.runsElsewhere($0) == false }) { instance in
            FindingBody(
                .instanceWithoutMember,
                about: instance.subject,
                "\(instance.staleness), and no member has its name or address; it has probably "
                    + "stopped.",
                advice: "Check whether it runs. If it has stopped, start it again; if it runs, "
                    + "check which cluster it has joined.",
                evidence: [instance.holding, "No heartbeat came between two polls."]
            )
        }
    }
}

extension RingFacts.Instance {
    fileprivate var livingMember: String? {
        if case .living(let name) = member { name } else { nil }
    }
    fileprivate var subject: String { "\(ring)/\(id)" }
    fileprivate var mayRun: Bool { livingMember != nil || member == .unknown }

    fileprivate var staleness: String {
        let age = roughly(.seconds(heartbeat.age))
        return "\(id) is \(state) in the ring \(ring), but its last heartbeat is \(age) old"
    }

    fileprivate var holding: String {
        "It has the address \(address) and \(counted(tokens, "token", "tokens"))."
    }
}
