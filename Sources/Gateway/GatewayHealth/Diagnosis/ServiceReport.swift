// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import PrometheusText
import ServiceRouting

/// What `GET /metrics` says of services; nothing while members may be missing.
extension ServiceCatalog {
    /// Services with series; members can announce any number of names.
    private static let seriesLimit: Int = 1_000

    func write(to writer: inout ExpositionWriter) {
        let missing: String = "Live members whose latest record of instances this node lacks."
        writer.begin(.gauge("pingd_service_records_missing", missing))
        if isComplete { writer.sample(UInt64(behind.count), LabelText([])) }
        let help = "Instances of each service, by health; only healthy is listed with 0."
        writer.begin(.gauge("pingd_service_instances", help))
        for service in services.prefix(isComplete ? Self.seriesLimit : 0) {
            // A zero would raise the alert for a service that is down.
            if service.healthy.isEmpty, mayHide(service.name) { continue }
            for health in ServiceInstance.Health.allCases {
                let count = service.instances.count { $0.health == health }
                guard count > 0 || health == .healthy else { continue }
                let labels = [("service", service.name.text), ("health", health.rawValue)]
                writer.sample(UInt64(count), LabelText(labels))
            }
        }
    }
}
