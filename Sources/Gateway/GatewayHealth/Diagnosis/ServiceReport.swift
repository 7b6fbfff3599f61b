// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import Memberlist
import PrometheusText
import ServiceRouting

/// The findings and metrics of services.
extension Service {
    /// What is wrong with the service; `nil` if nothing is.
    ///
    /// An instance whose member is in trouble has the finding of that member.
    fileprivate var finding: FindingBody? {
        let failing = instances.filter { $0.health == .failing }
        let shown = healthy.isEmpty ? instances : failing
        guard !shown.isEmpty else { return nil }
        let evidence = shown.prefix(Self.namedInstances).map { InstanceBody($0).sentence }
        let times = shown.map(\.sinceUnixMilliseconds)
        guard healthy.isEmpty else {
            let members = failing.map(\.member.name).inWords
            return FindingBody(
                .instanceFailing,
                .warning,
                since: times.min(),
                "The service \(name) fails its check at \(members).",
                advice: "Start or repair the application there; other instances get its requests.",
                evidence: evidence
            )
        }
        let healths = Set(instances.map(\.health))
        let isIntended = healths.isSubset(of: [.left, .draining, .starting])
        let isKnown = !healths.contains(.unknown)
        return FindingBody(
            .serviceDown,
            healths == [.left] ? .note : isIntended || !isKnown ? .warning : .error,
            since: times.max(),
            isKnown
                ? "The service \(name) has no healthy instance."
                : "No instance of the service \(name) is known to be healthy.",
            advice: "Start, repair or resume an instance; pingctl services \(name) lists them.",
            evidence: evidence
        )
    }
}

/// What `GET /status` and `GET /metrics` say of services; nothing while members may be missing.
extension ServiceCatalog {
    /// Findings, and services with series; members can announce any number of names.
    private static let findingLimit: Int = 50
    private static let seriesLimit: Int = 1_000

    var findings: [FindingBody] {
        guard isComplete else { return [] }
        return Array(services.compactMap(\.finding).bySeverity.prefix(Self.findingLimit))
    }

    func write(to writer: inout ExpositionWriter) {
        let help = "Instances of each service, by health; only healthy is listed with 0."
        writer.begin(.gauge("pingd_service_instances", help))
        for service in services.prefix(isComplete ? Self.seriesLimit : 0) {
            for health in ServiceInstance.Health.allCases {
                let count = service.instances.count { $0.health == health }
                guard count > 0 || health == .healthy else { continue }
                let labels = [("service", service.name.text), ("health", health.rawValue)]
                writer.sample(UInt64(count), LabelText(labels))
            }
        }
    }
}
