// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// The failing requests that a node has proxied, and the flapping instances that it has seen.
package struct TrafficFacts: Sendable {
    /// Failures of the last minute.
    package struct Failures: Sendable {
        /// `web1/blue`; `nil` for what the clients of the service have got.
        package var instance: String?
        let failed: Int
        let requests: Int
        /// Error codes and statuses.
        let codes: [String]
        /// Sentences that explain the codes, the newest first.
        package var reasons: [String] = []
        /// Whether a response was malformed or broke off.
        package var hasBadResponse: Bool = false
        /// Whether all are of one client, which may provoke them.
        package var isOfOneClient: Bool = false
        /// Milliseconds since 1970.
        let since: Int64

        /// The time since the latest failure, and the like requests that have succeeded in it.
        package var calm: Duration = .zero
        package var successes: Int = 0
        /// Whether the service has a healthy instance now.
        package var isServiceUp: Bool = false

        /// The codes whose cause may still be there.
        fileprivate var presentCodes: [String] { codes.filter { !isOutdated($0) } }
        /// Whether the cause is gone, or the failures have given way to successes.
        fileprivate var isPast: Bool {
            presentCodes.isEmpty && !codes.isEmpty || successes > 0 && calm >= .seconds(5)
        }

        /// Whether the code says that the service has no instance, and it has one now.
        package func isOutdated(_ code: String) -> Bool {
            isServiceUp && TrafficRules.codesOfOutage.contains(code)
        }

        package init(_ failed: Int, of requests: Int, codes: [String], since: Int64) {
            self.failed = failed
            self.requests = requests
            self.codes = codes
            self.since = since
        }
    }

    /// `calm` is the time since the instance last failed or recovered.
    package typealias Flap = (
        service: String, member: String, instance: String, failures: Int, calm: Duration
    )

    package var unserved: [UnservedVisitors] = []
    /// By the name of the service.
    package var failures: [String: [Failures]] = [:]
    /// The sites whose visitors get those failures, by the name of the service.
    package var failingSites: [String: Set<String>] = [:]
    package var flaps: [Flap] = []
    /// Why own standbys fail their checks, by service.
    package var standbys: [String: String] = [:]
    /// The address of an own instance whose check fails, and why, by service.
    package var places: [String: String] = [:]
    /// A file of an own folder that is asked for and may not be read, by service.
    package var deniedFiles: [String: String] = [:]

    package init() {}
}

/// Words the findings about requests and flapping instances.
struct TrafficRules {
    /// Findings of each kind; a view carries only 16 findings to other members.
    private static let limit: Int = 6
    /// Counts and reasons in one finding; a view carries only eight sentences of evidence.
    private static let shownCounts: Int = 4
    private static let shownReasons: Int = 3
    /// The time without a change after which flapping is only a note.
    private static let calmTime: Duration = .seconds(30)

    fileprivate static let codesOfOutage: Set<String> = ["no-healthy-instance", "unknown-service"]

    let node: NodeFacts

    /// What the node tells other members: its own requests and instances.
    var own: [FindingBody] {
        let failing: [FindingBody] = node.traffic.failures.sorted { $0.key < $1.key }.map(failing)
        let flaps: [TrafficFacts.Flap] = node.traffic.flaps.filter { $0.member == node.name }
        let standbys = node.traffic.standbys.sorted { $0.key < $1.key }.map(standby)
        let files = node.traffic.deniedFiles.sorted { $0.key < $1.key }.map(denial)
        let visitors = VisitorRules(node)
        let kinds =
            ExpectationRules(node: node).kinds
            + [failing, visitors.hanging, visitors.refused, flaps.map(flapping), standbys, files]
        return kinds.flatMap(first)
    }

    /// The flapping instances of those members that have not reported any themselves.
    func others(beside reported: [FindingBody]) -> [FindingBody] {
        let told = Set<String?>(reported.filter { $0.kind == .instanceFlapping }.map(\.member))
        return first(node.traffic.flaps.filter { !told.contains($0.member) }.map(flapping))
    }

    private func first(_ all: [FindingBody]) -> [FindingBody] {
        let sorted: [FindingBody] = all.bySeverity
        var shown: [FindingBody] = Array(sorted.prefix(Self.limit))
        let rest: [String] = sorted.dropFirst(Self.limit).compactMap(\.subject)
        if !rest.isEmpty {
            shown[Self.limit - 1].omitted = rest.count
            shown[Self.limit - 1].evidence.append("Not shown: findings about \(rest.inWords).")
        }
        return shown
    }

    private func failing(_ service: String, _ all: [TrafficFacts.Failures]) -> FindingBody {
        let instances: [String] = all.compactMap(\.instance)
        let isOutage: Bool = all.contains {
            $0.instance == nil && $0.failed >= 10 && $0.failed > $0.requests / 2
        }
        let isDown: Bool =
            all.contains { !Self.codesOfOutage.isDisjoint(with: $0.presentCodes) }
            || node.expectations.contains { $0.service == service && $0.isMissing }
        let isPast: Bool = all.allSatisfy(\.isPast)
        let isOfOneClient: Bool = all.allSatisfy(\.isOfOneClient)
        let isRepaired: Bool = isPast && all.allSatisfy(\.presentCodes.isEmpty)
        let sites: [String] = node.traffic.failingSites[service]?.sorted() ?? []
        let isOwn: Bool =
            !instances.isEmpty && instances.allSatisfy { $0.part(before: "/") == node.name }
        let requests: String =
            "Requests" + (isOfOneClient ? " of one address" : "")
            + (sites.isEmpty ? "" : " for \(sites.inWords)")
            + (isOwn ? "" : " through \(node.name)")
        let place: String = instances.isEmpty ? "" : " at \(instances.inWords)"
        let tense: String =
            isPast
            ? "failed\(place) until \(roughly(all.map(\.calm).min() ?? .zero)) ago" : "fail\(place)"
        var seen: Set<String> = []
        let reasons: [String] = all.flatMap(\.reasons).filter { seen.insert($0).inserted }
        let shown: ArraySlice<String> = reasons.prefix(Self.shownReasons)
        // The sum says nothing new if one instance has had all requests.
        let parts: [TrafficFacts.Failures] = all.filter { sum in
            sum.instance != nil
                || !all.contains {
                    $0.instance != nil && ($0.failed, $0.requests) == (sum.failed, sum.requests)
                }
        }
        let counts: [String] = parts.prefix(Self.shownCounts + Self.shownReasons - shown.count).map
        {
            let count: String =
                $0.failed == 0
                ? "the last one failed \(roughly($0.calm)) ago"
                : "\($0.failed) of \($0.requests) failed in the last minute"
            return "\($0.instance ?? "In all"): \(count) (\($0.codes.joined(separator: ", ")))."
        }
        return FindingBody(
            .requestsFailing,
            // While the service is down, `service-down` or `service-missing` is the error.
            as: isOfOneClient || isRepaired
                ? .note : isOutage && !isDown && !isPast ? .error : .warning,
            of: node.name,
            about: service,
            since: all.map(\.since).min(),
            "\(requests) to the service \(service) \(tense).",
            advice: advice(for: all, service),
            evidence: counts + shown
        )
    }

    private func advice(for all: [TrafficFacts.Failures], _ service: String) -> String {
        let codes = Set<String>(all.flatMap(\.presentCodes))
        func has(_ wanted: String...) -> Bool { !codes.isDisjoint(with: wanted) }
        return if all.allSatisfy(\.isPast), codes.isEmpty {
            "Nothing is left to do: the service has a healthy instance now."
        } else if all.allSatisfy(\.isPast) {
            "The latest requests have succeeded. If the errors come back, read the application's "
                + "log, and compare the instances: pingctl services \(service)."
        } else if has("proxy-not-allowed") {
            "Check --service-allow at the instance's node, or stop the client."
        } else if has("unknown-service") {
            "Start an instance, or correct the name in --publish or --forward."
        } else if has("no-healthy-instance") {
            "Start, repair or resume an instance. To list them: pingctl services \(service)."
        } else if has("overloaded", "upstream-overloaded") {
            "Too many requests are open. Add instances, or raise --proxy-streams or "
                + "--service-connections."
        } else if all.contains(where: \.hasBadResponse) {
            "The application may take its response for a good one. Ask it directly with "
                + "curl -i, and fix what is malformed or missing."
        } else if has("upstream-unreachable") {
            "Check that the application runs and listens. To see its address: pingctl services "
                + "\(service)."
        } else if has("upstream-timeout", "timeout") {
            "Find out what the application waits for. If it needs the time, raise "
                + "--proxy-timeout at \(node.name) and at the instance's node."
        } else if has("unreachable", "call-lost", "member-not-alive", "no-lane") {
            "Check the instance's node and the link to it: pingctl doctor."
        } else {
            "Read the application's log. To see which requests fail: pingctl requests --failed."
        }
    }

    private func standby(_ service: String, _ reason: String) -> FindingBody {
        FindingBody(
            .standbyFailing,
            of: node.name,
            about: service,
            "The drained instance of \(service) at \(node.name) could not take over. \(reason)",
            advice: "Start or repair it, or remove it from the service."
        )
    }

    private func denial(_ service: String, _ file: String) -> FindingBody {
        FindingBody(
            .fileUnreadable,
            of: node.name,
            about: service,
            "Clients of \(service) get 403 for a file that pingd at \(node.name) may not read.",
            advice: "Let pingd's user read it and the folders above it, or move it elsewhere.",
            evidence: ["The latest is \(file)."]
        )
    }

    private func flapping(_ flap: TrafficFacts.Flap) -> FindingBody {
        FindingBody(
            .instanceFlapping,
            as: flap.calm < Self.calmTime ? .warning : .note,
            of: flap.member,
            about: flap.service,
            "The service \(flap.service) at \(flap.instance) went from healthy to failing "
                + "\(flap.failures) times in the last 10 min.",
            advice: "Look for crashes or overload in the application's log. Drain an instance "
                + "before you restart it."
        )
    }
}
