// SPDX-License-Identifier: Apache-2.0

import ACME
import Gateway
import GatewayACME
import GatewayRequests
import GatewayTraffic
import Logging
import ServiceRouting
import TLS

/// Warns in the log of what strangers can reach or read.
extension Daemon {
    /// How many names one warning lists.
    private static let listedNames: Int = 50

    /// Warns of applications that need no token, and again when further services become known.
    func watchExposure(of gateway: Gateway) -> Task<Void, Never> {
        Task {
            var named: Set<String>?
            var pause: Duration = .milliseconds(500)
            while !Task.isCancelled {
                if let (address, services) = gateway.exposure,
                    named?.isSuperset(of: services) != true
                {
                    named = Set(services)
                    logger.warning(
                        "every HTTP service and upstream of the cluster is exposed without a token",
                        metadata: [
                            "address": "\(address)",
                            "services":
                                "\(services.isEmpty ? "none known yet" : Self.names(services))",
                            "advice": "set --http-token-file, and use --publish for web sites",
                        ]
                    )
                }
                try? await Task.sleep(for: pause)
                // Most services become known in the first seconds.
                pause = min(pause * 1.5, .seconds(60))
            }
        }
    }

    /// Warns of missing certificates.
    func warnOfPublicFiles(in configuration: Configuration) {
        let hosts: [String] = configuration.hostsWithoutCertificate
        if let acme = configuration.published.acme {
            let failures = Dictionary(grouping: hosts) { acme.failure(for: $0) }
            for case (let failure?, let hosts) in failures {
                logger.warning(
                    "published hosts get no certificate",
                    metadata: [
                        "hosts": "\(Self.names(hosts))", "reason": "\(failure.reason)",
                        "advice": "\(failure.advice)",
                    ]
                )
            }
        } else if configuration.published.identity != nil, !hosts.isEmpty {
            logger.warning(
                "published hosts have no certificate",
                metadata: ["hosts": "\(Self.names(hosts))"]
            )
        }
    }

    /// Warns of tokens for deploys that could publish another program than their own.
    func warnOfDeployTokens(in configuration: Configuration) {
        let tokens: [BearerToken] = configuration.httpTokens ?? []
        let open: [String] = Set(tokens.flatMap(\.deployed)).sorted().filter {
            ServiceName($0).map(configuration.services.registrable.leavePortsOpen) == true
        }
        guard let first = open.first else { return }
        logger.warning(
            "a token for deploys may publish any port in the networks of --service-register",
            metadata: [
                "services": "\(Self.names(open))",
                "advice": "give each service its ports, like \(first)=127.0.0.1:20000-20999",
            ]
        )
    }

    static func names(_ all: [String]) -> String {
        let more: Int = all.count - listedNames
        return all.prefix(listedNames).joined(separator: ",")
            + (more > 0 ? " and \(more) more" : "")
    }
}
