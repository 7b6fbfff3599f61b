// SPDX-License-Identifier: Apache-2.0

import Gateway
import GatewayTraffic
import Logging
import Reactor
import TLS

/// Warns in the log of a certificate that expires or is unusable.
extension Daemon {
    /// How often the certificate is looked at; some are valid for less than a day.
    private static let certificateInterval: Duration = .seconds(600)

    /// Logs each unusable public certificate, and returns the problem of the first.
    func reportCertificates(of configuration: Configuration) -> String? {
        for problem in configuration.certificateProblems {
            logger.warning(
                "a public TLS certificate is unusable",
                metadata: ["reason": "\(problem)"]
            )
        }
        if case let hosts = configuration.published.hostsAwaitingCertificate, !hosts.isEmpty {
            // Their clients fail in the handshake until the file is corrected or removed.
            logger.warning(
                "hosts are redirected to HTTPS, though their certificate is unusable",
                metadata: ["hosts": "\(Self.names(hosts.sorted()))"]
            )
        }
        if case let paths = configuration.strayCertificateFiles, !paths.isEmpty {
            logger.info(
                "files of --public-cert are no site's certificate, and are skipped",
                metadata: ["files": "\(Self.names(paths))"]
            )
        }
        return configuration.certificateProblems.first
    }

    /// Warns once a day of a certificate whose renewal is overdue.
    func watchCertificate(of gateway: Gateway) -> Task<Void, Never> {
        Task {
            while !Task.isCancelled, gateway.identity ?? gateway.traffic?.published.identity != nil
            {
                let hasWarned: Bool = warnOfCertificate(of: gateway)
                try? await Task.sleep(for: hasWarned ? .seconds(86_400) : Self.certificateInterval)
            }
        }
    }

    /// Warns if the renewal of a certificate is overdue, and returns whether one is.
    @discardableResult
    func warnOfCertificate(of gateway: Gateway) -> Bool {
        let now = UnixTime.now.seconds
        let due: [ServerIdentity] =
            gateway.traffic?.published.certificates.all.filter { $0.renewal <= now } ?? []
        for identity in due {
            let metadata: Logger.Metadata = [
                "file": "\(identity.path)", "on": "\(CertificateError.day(identity.expiry))",
            ]
            if identity.expiry > now {
                logger.warning("a public TLS certificate expires soon", metadata: metadata)
            } else {
                logger.warning("a public TLS certificate has expired", metadata: metadata)
            }
        }
        guard let identity = gateway.identity, identity.renewal <= now else { return !due.isEmpty }
        let metadata: Logger.Metadata = ["on": "\(CertificateError.day(identity.expiry))"]
        if identity.expiry > now {
            logger.warning("the TLS certificate of the HTTP API expires soon", metadata: metadata)
        } else {
            logger.warning("the TLS certificate of the HTTP API has expired", metadata: metadata)
        }
        return true
    }
}
