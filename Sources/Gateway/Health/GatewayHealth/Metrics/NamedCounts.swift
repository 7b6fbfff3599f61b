// SPDX-License-Identifier: Apache-2.0

package import Counting
package import GatewayRequests
import HTTPServer
package import Memberlist
import PrometheusText
import TLS

/// Everything that an API server and its node count.
package struct NamedCounts: Sendable {
    /// One for each part of the API server.
    package let sources: [@Sendable () -> Readings]

    package init(sources: [@Sendable () -> Readings]) { self.sources = sources }

    /// The present numbers; without a report those of the node are missing.
    ///
    /// - `isForReader`: whether the client may read payloads, and so the names of events.
    package func now(with report: NodeReport?, isForReader: Bool = false) -> Readings {
        let all: Readings = sources.reduce(Readings(report)) { $0 + $1() }
        return isForReader ? all : all.redacted
    }
}

extension ExpositionWriter {
    /// Writes the metrics that have a family.
    mutating func write(_ readings: Readings) {
        for metric in readings.declarations {
            guard let family = metric.family else { continue }
            let name = (family.swiftMetricsLabel == nil ? "pingd_" : "memberlist_") + family.name
            switch metric.kind {
            case .counter: begin(.counter(name, family.help).by(family.labels))
            case .gauge: begin(.gauge(name, family.help).by(family.labels))
            case .histogram:
                begin(MetricDescription(name, .histogram, family.help))
                if let histogram = readings.histograms[family.name] { sample(histogram) }
            }
            for (labels, value) in readings.samples(of: metric) {
                sample(value, LabelText(Array(zip(family.labels, labels))))
            }
        }
    }
}

/// The metrics of the certificate that has to be renewed first.
extension ServerIdentity {
    static let metrics: [Metric<ServerIdentity>] = [
        .gauge(
            "http_certificate_expiry_timestamp_seconds",
            "When the next TLS certificate of a listener expires, in Unix time.",
            named: .certificateExpiry
        ) { $0.expiry },
        .gauge(
            "http_certificate_renewal_timestamp_seconds",
            "When the next certificate to expire is overdue for renewal, in Unix time.",
            named: .certificateRenewal
        ) { $0.renewal },
    ]
}

extension CountName {
    static let certificateExpiry: Self = "http-certificate-expiry"
    static let certificateRenewal: Self = "http-certificate-renewal"
}

extension ServerReference {
    package var readings: Readings {
        Readings(ServerStatistics.metrics, of: statistics)
            + Readings(ServerIdentity.metrics, of: identity)
    }
}
