// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayCluster
import PrometheusText
import ServiceRouting

/// What `GET /metrics` says of services; nothing while members may be missing.
extension ServiceCatalog {
    /// Services with series; members can announce any number of names.
    private static let seriesLimit: Int = 1_000

    func write(to writer: inout ExpositionWriter) {
        let missing: String = "Live members whose latest list of instances is missing here."
        writer.begin(.gauge("pingd_service_records_missing", missing))
        if isComplete { writer.sample(UInt64(behind.count), LabelText([])) }
        let help = "Instances of each service; only healthy is listed with 0."
        writer.begin(.gauge("pingd_service_instances", help).by(["service", "health"]))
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

extension ExpositionWriter {
    mutating func write(_ expectations: [ServiceExpectation]) {
        let missing =
            "1 if a service has no instance after a crash, or while a site or forward "
            + "needs one."
        begin(.gauge("pingd_service_missing", missing).by(["service"]))
        for expected in expectations {
            sample(UInt64(expected.isMissing ? 1 : 0), LabelText([("service", expected.service)]))
        }
        let crashes = "Instances that have crashed or expired at this node in the last 10 min."
        begin(.gauge("pingd_service_crashes", crashes).by(["service"]))
        for expected in expectations {
            sample(UInt64(expected.crashes.count), LabelText([("service", expected.service)]))
        }
    }
}
