// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// What a node expects of one service, and what has become of its own instances of it.
package struct ServiceExpectation: Sendable {
    package let service: String
    /// The published sites, and the addresses of the forwards, that have no instance to go to.
    package var sites: [String] = []
    package var forwards: [String] = []
    /// Whether there are instances, but for TCP where HTTP is needed, or the other way round.
    package var hasOtherKind: Bool = false
    /// Whether the service has announced one of those sites itself.
    package var isAnnounced: Bool = false
    /// Whether the settings have named it only seconds ago.
    package var isNew: Bool = false
    /// The id of an own instance that has crashed or expired, and has no healthy successor.
    package var lostInstance: String?
    /// Whether no member has an instance after that loss.
    package var isEmptied: Bool = false
    /// How long ago each crash or failed start of the last ten minutes was, the latest last.
    package var crashes: [Duration] = []

    package init(_ service: String) { self.service = service }

    fileprivate var lacksInstance: Bool { !sites.isEmpty || !forwards.isEmpty }
    package var isMissing: Bool { isEmptied || lacksInstance && !isNew }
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
        return [
            all.compactMap(missing), all.compactMap(lost), all.compactMap(crashing),
        ] + node.sites.kinds(at: node.name)
    }

    var unchecked: [String] {
        let awaited = node.expectations.filter { $0.lacksInstance && $0.isNew }.map(\.service)
        let waiting = "\(node.name) still waits for a first instance of \(awaited.inWords)."
        return (awaited.isEmpty ? [] : [waiting]) + node.sites.unchecked
    }

    private func missing(_ expected: ServiceExpectation) -> FindingBody? {
        guard expected.lacksInstance, !expected.isNew else { return nil }
        let isSite = !expected.sites.isEmpty
        let setting = isSite ? "publish or site" : "forward"
        let victims =
            isSite
            ? "Clients of \(expected.sites.sorted().inWords) at \(node.name) get 503"
            : "Connections to \(expected.forwards.sorted().inWords) at \(node.name) fail"
        let kind = !expected.hasOtherKind ? "" : isSite ? " for HTTP" : " with tcp://"
        return FindingBody(
            .serviceMissing,
            of: node.name,
            about: expected.service,
            "\(victims): no member has an instance of the service \(expected.service)\(kind).",
            advice: expected.isAnnounced
                ? "Start one. To end its sites, type: pingctl services retire \(expected.service)"
                : "Start one, or correct the setting \(setting) of \(node.name) and reload it."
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
                + "it has crashed, or its registration was not renewed or is no longer allowed.",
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
            "The service \(expected.service) has crashed or failed to start "
                + "\(expected.crashes.count) times at \(node.name) in the last 10 min.",
            advice: "Read the application's log on \(node.name).",
            evidence: ["The last crash was \(roughly(calm)) ago."]
        )
    }
}
