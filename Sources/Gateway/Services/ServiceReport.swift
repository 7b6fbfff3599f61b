// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import PrometheusText
import ServiceRouting
import TextForms

/// Puts the state of an application into words.
extension ServiceState {
    /// Why the instance gets no requests; `nil` if it is healthy.
    var reason: String? {
        switch self {
        case .healthy: nil
        case .starting: "The first check has not ended."
        case .draining: "The instance was taken out."
        case .unknown: "The member announces a state that this pingd does not know."
        case .failing(.refused): "The application does not accept connections."
        case .failing(.timeout): "The application does not answer its check in time."
        case .failing(.status(let code)): "The check gets the status \(code)."
        case .failing(.broken): "The check gets no complete HTTP response."
        }
    }
}

extension InstanceBody {
    init(_ instance: ServiceInstance) {
        let reason: String? =
            switch instance.member.state {
            case .alive: instance.offer.state.reason
            case .suspect: "The member does not answer."
            case .dead: "The member is dead."
            case .left: "The member has left."
            }
        self.init(
            member: instance.member.name,
            health: instance.health.rawValue,
            since: Timestamp.rfc3339(unixMilliseconds: instance.sinceUnixMilliseconds),
            reason: reason,
            scheme: instance.offer.scheme.rawValue,
            address: instance.address
        )
    }

    /// The member and the reason, as one sentence of a list.
    var sentence: String { "\(member): \(reason ?? "The instance is healthy.")" }
}

extension ServiceInstance {
    /// When `health` began.
    var sinceUnixMilliseconds: Int64 {
        member.state == .alive ? offer.sinceUnixSeconds * 1_000 : member.sinceUnixMilliseconds
    }

    /// `endpoint` as `host:port`.
    var address: String? { endpoint.map { HostPort.text(host: $0.host, port: $0.port) } }
}

extension ServiceBody {
    init(_ service: Service) {
        self.init(
            name: service.name.text,
            healthy: service.healthy.count,
            instances: service.instances.map { InstanceBody($0) }
        )
    }
}

extension Service {
    /// Instances that an error or a finding names.
    static let namedInstances: Int = 20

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
