// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// The members that a node's lanes do not reach directly.
package struct RouteFacts: Sendable {
    package enum Route: Equatable, Sendable {
        /// The lane leads through the member with this name.
        case detour(String)
        case unreachable
    }

    let node: String
    let routes: [String: Route]
    /// Whether the doctor has just tested the links; a route does not refute that.
    let linksAreTested: Bool

    package init(of node: String, _ routes: [String: Route], linksAreTested: Bool) {
        self.node = node
        self.routes = routes
        self.linksAreTested = linksAreTested
    }
}

/// Reports the living members that this node's lanes do not reach directly.
///
/// A lane knows that within seconds, while a large cluster probes the same link once in minutes.
struct RouteRules: Sendable {
    /// Detours that a finding lists as its evidence.
    private static let shownDetours: Int = 8

    let facts: RouteFacts
    /// The members of `facts.routes` that are alive, and have announced no stop.
    let serving: Set<String>

    /// Whether a lane's route shows that a finding about a living member blames the wrong thing.
    ///
    /// Messages without a route do not wait for a disk, and a machine behind a detour is not off.
    func isRefuted(_ finding: FindingBody) -> Bool {
        guard !facts.linksAreTested, let name = finding.member, finding.members == nil,
            let route = facts.routes[name], serving.contains(name)
        else { return false }
        return [.lossyLink, route == .unreachable ? .messagesStuck : .unreachable].contains(
            finding.kind
        )
    }

    /// Returns the findings about routes; `links` are those that may already name the cause.
    func findings(beside links: [FindingBody]) -> [FindingBody] {
        let named = Set<String>(links.flatMap { ($0.members ?? []) + [$0.member ?? ""] })
        // A finding about this node alone covers all its links.
        let coversAll: Bool = links.contains { $0.member == facts.node && $0.members == nil }
        var detours: [(to: String, relay: String)] = []
        var unreachable: [String] = []
        for (name, route) in facts.routes.sorted(by: { $0.key < $1.key })
        where serving.contains(name) {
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
            of: facts.node,
            "\(facts.node) reaches \(detours.map(\.to).inWords) through \(relays.inWords), "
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
            of: facts.node,
            "\(facts.node) cannot connect to \(names.inWords), so messages and calls wait.",
            advice: "Check that TCP gets through to the gossip port, in both directions. A "
                + "detour needs a third member that reaches both, and with --detours auto, a "
                + "direct lane since both have started."
        )
    }
}
