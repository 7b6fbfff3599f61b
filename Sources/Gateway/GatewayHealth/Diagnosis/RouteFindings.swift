// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist

/// Reports the living members that this node's lanes do not reach directly.
///
/// A lane knows that within seconds, while a large cluster probes the same link once in minutes.
extension SelfExamination.Result {
    /// Detours that a finding lists as its evidence.
    private static let shownDetours: Int = 8

    /// Whether a lane's route shows that a finding about a living member blames the wrong thing.
    ///
    /// Messages without a route do not wait for a disk, and a machine behind a detour is not off.
    func isRefuted(_ finding: FindingBody) -> Bool {
        guard let name = finding.member, finding.members == nil, let route = routes[name],
            roster.member(named: name)?.state == .alive
        else { return false }
        let causes: [MemberCause] = [.lossy, route == .unreachable ? .stuck : .unreachable]
        return causes.contains { $0.rawValue == finding.code }
    }

    /// Returns the findings about routes; `links` are those that may already name the cause.
    func routeFindings(beside links: [FindingBody]) -> [FindingBody] {
        let named: Set<String> = Set(links.flatMap { ($0.members ?? []) + [$0.member ?? ""] })
        // A finding about this node alone covers all its links.
        let coversAll: Bool = links.contains { $0.member == report.name && $0.members == nil }
        var (detours, unreachable): ([(to: String, relay: String)], [String]) = ([], [])
        for (name, route) in routes.sorted(by: { $0.key < $1.key })
        where roster.member(named: name)?.state == .alive {
            switch route {
            case .detour(let relay): detours.append((name, relay))
            case .unreachable: if !coversAll, !named.contains(name) { unreachable.append(name) }
            }
        }
        let isExplained: Bool = coversAll || detours.allSatisfy { named.contains($0.to) }
        return (detours.isEmpty ? [] : [finding(detours, isExplained ? .note : .warning)])
            + (unreachable.isEmpty ? [] : [finding(unreachable: unreachable)])
    }

    private func finding(_ detours: [(to: String, relay: String)], _ severity: Severity)
        -> FindingBody
    {
        let relays: [String] = Set(detours.map(\.relay)).sorted()
        return FindingBody(
            .detour,
            as: severity,
            of: report.name,
            "\(report.name) reaches \(detours.map(\.to).inWords) through \(relays.inWords), "
                + "because direct connections fail.",
            advice: "Repair the link; traffic then returns to it. If a firewall is meant to "
                + "separate these members, set --detours never.",
            evidence: detours.prefix(Self.shownDetours).map {
                "The lane to \($0.to) leads through \($0.relay)."
            }
        )
    }

    private func finding(unreachable names: [String]) -> FindingBody {
        FindingBody(
            .noRoute,
            of: report.name,
            "\(report.name) cannot connect to \(names.inWords), so messages and calls wait.",
            advice: "Check that TCP gets through to the gossip port, in both directions. A "
                + "detour needs a third member that reaches both, and with --detours auto, a "
                + "direct lane since both have started."
        )
    }
}
