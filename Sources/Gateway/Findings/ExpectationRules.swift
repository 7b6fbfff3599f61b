// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// What a node expects of one service, and what has become of its own instances of it.
package struct ServiceExpectation: Sendable {
    package let service: String
    /// The published sites, and the addresses of the forwards, that have no instance to go to.
    package var sites: [String] = []
    package var forwards: [String] = []
    /// Whether there are instances, but for TCP where HTTP is needed, or the other way round.
    package var hasOtherKind: Bool = false
    /// Whether the settings have named it only seconds ago.
    package var isNew: Bool = false
    /// The id of an own instance that has crashed or expired, and has no successor.
    package var lostInstance: String?
    /// Whether no member has an instance after that loss.
    package var isEmptied: Bool = false
    /// How long ago each of the losses of the last ten minutes was, the latest last.
    package var crashes: [Duration] = []

    package init(_ service: String) { self.service = service }

    fileprivate var lacksInstance: Bool { !sites.isEmpty || !forwards.isEmpty }
    package var isMissing: Bool { isEmptied || lacksInstance && !isNew }
}

/// How the other gateways keep the visitors of a node's sites at their instances.
package struct StickinessFacts: Sendable {
    /// By service: a gateway that has another stickiness than the node.
    package var differences: [String: (member: String, kind: String)] = [:]
    /// The members of releases without stickiness, if the node has sticky sites.
    package var earlierMembers: [String] = []

    package init() {}
}

/// Finds the services that should have an instance and have none, and those that keep crashing.
struct ExpectationRules {
    /// Crashes in ten minutes that are a finding.
    private static let crashLimit: Int = 3
    /// The time without a crash after which that is only a note.
    private static let calmTime: Duration = .seconds(120)

    let node: NodeFacts

    /// The findings of each kind.
    var kinds: [[FindingBody]] {
        let all = node.expectations
        let unsticky = node.stickiness.differences.sorted { $0.key < $1.key }.map(unsticky)
        return [all.compactMap(missing), all.compactMap(lost), all.compactMap(crashing), unsticky]
    }

    var unchecked: [String] {
        let awaited = node.expectations.filter { $0.lacksInstance && $0.isNew }.map(\.service)
        var gaps: [String] = []
        if !awaited.isEmpty {
            gaps.append("\(node.name) still waits for a first instance of \(awaited.inWords).")
        }
        if case let earlier = node.stickiness.earlierMembers, !earlier.isEmpty {
            gaps.append(
                "Sticky visitors may change their instance: \(earlier.inWords) may publish the "
                    + "same sites with a release before 0.5.0, which has no --service-sticky."
            )
        }
        return gaps
    }

    private func unsticky(_ service: String, _ other: (member: String, kind: String)) -> FindingBody
    {
        FindingBody(
            .stickinessDiffers,
            of: node.name,
            about: service,
            "Visitors of the service \(service) change their instance: \(other.member) keeps them "
                + "by \(other.kind), and \(node.name) does not.",
            advice: "Give both gateways the same service-sticky, and reload them."
        )
    }

    private func missing(_ expected: ServiceExpectation) -> FindingBody? {
        guard expected.lacksInstance, !expected.isNew else { return nil }
        let isSite = !expected.sites.isEmpty
        let setting = isSite ? "publish" : "forward"
        let victims =
            isSite
            ? "Visitors of \(expected.sites.sorted().inWords) at \(node.name) get 503"
            : "Connections to \(expected.forwards.sorted().inWords) at \(node.name) fail"
        let kind = !expected.hasOtherKind ? "" : isSite ? " for HTTP" : " with tcp://"
        return FindingBody(
            .serviceMissing,
            of: node.name,
            about: expected.service,
            "\(victims): no member has an instance of the service \(expected.service)\(kind).",
            advice: "Start one, or correct the setting \(setting) of \(node.name) and reload it."
        )
    }

    private func lost(_ expected: ServiceExpectation) -> FindingBody? {
        guard let id = expected.lostInstance else { return nil }
        let last = expected.isEmptied ? "last " : ""
        return FindingBody(
            .instanceExpired,
            as: expected.isEmptied ? .error : .warning,
            of: node.name,
            about: expected.service,
            "The service \(expected.service) has lost its \(last)instance \(id) at \(node.name): "
                + "it has crashed, or its registration was not renewed.",
            advice: "Read its log, and start it again. If it is no longer needed, type on "
                + "\(node.name): pingctl services retire \(expected.service)"
        )
    }

    private func crashing(_ expected: ServiceExpectation) -> FindingBody? {
        guard expected.crashes.count >= Self.crashLimit, let calm = expected.crashes.last else {
            return nil
        }
        return FindingBody(
            .serviceCrashing,
            as: calm < Self.calmTime ? .warning : .note,
            of: node.name,
            about: expected.service,
            "The service \(expected.service) has crashed \(expected.crashes.count) times at "
                + "\(node.name) in the last 10 min.",
            advice: "Read the application's log on \(node.name).",
            evidence: ["The last crash was \(roughly(calm)) ago."]
        )
    }
}
