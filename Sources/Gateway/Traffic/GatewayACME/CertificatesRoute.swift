// SPDX-License-Identifier: Apache-2.0

import ACME
import Findings
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import TextForms

/// `GET /certificates` and `POST /certificates/{host}/renew`.
struct CertificatesRoute: Sendable {
    private let driver: CertificateDriver

    init(_ driver: CertificateDriver) { self.driver = driver }

    func add(to router: inout Router) {
        router.on(.get, "/certificates", for: .status, within: .node(), respond: list)
        router.on(.post, "/certificates/{host}/renew", for: .operate, within: .node(), respond: ask)
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let given = driver.sites.needs
        let certificates = driver.published()
        let now = certificates.table.now.wall
        let untrusted = driver.sites.untrustedHosts(at: now)
        let hosts = given.hasSecureListener ? given.hosts.sorted() : []
        let body = CertificatesBody(
            certificates: hosts.map { host in
                var row = certificates.row(of: host) ?? given.row(of: host, at: now)
                row.untrusted = untrusted.contains(host) ? true : nil
                return row
            },
            gateways: driver.directory.gateways.keys.sorted()
        )
        return Response(json: body, capacity: 1_024)
    }

    /// Asks the driver for an order; the response does not wait for it.
    private func ask(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        try request.requireNoMembers(of: "a renewal")
        let host = (request.parameters["host"] ?? "").lowercased()
        let body: CertificateRenewalBody? = driver.state.change { certificates in
            certificates.table.learn(about: host)
            guard let state = certificates.table.hosts[host], state.isOrdered else { return nil }
            var limits = state.limits(at: certificates.table)
            if case let apart = certificates.facts.unshared.keys.sorted(), !apart.isEmpty {
                limits.append(
                    "The certificate will not reach \(apart.inWords); renew there too, or see "
                        + "pingctl status for why."
                )
            }
            certificates.table.requestRenewal(of: host)
            return CertificateRenewalBody(
                host: host,
                replaces: state.current?.fingerprint,
                limits: limits
            )
        }
        guard let body else { throw refusal(of: host) }
        return Response(.accepted, json: body, capacity: 512)
    }

    private func refusal(of host: String) -> Problem {
        let given = driver.sites.needs
        guard given.hosts.contains(host) else {
            let others = given.acme == nil ? driver.directory.gateways.keys.sorted() : []
            return .unknownHost(host, gateways: others)
        }
        guard let acme = given.acme else {
            return .notOrdered(host, "this node has no public-acme")
        }
        let reason =
            acme.failure(for: host)?.reason ?? "a file of public-cert has its certificate"
        return .notOrdered(host, reason)
    }
}

extension Problem {
    static func unknownHost(_ host: String, gateways: [String]) -> Problem {
        let hint = gateways.isEmpty ? "" : " Ask a gateway: \(gateways.inWords)."
        return Problem(.notFound, .unknownHost, "This node does not publish \"\(host)\".\(hint)")
    }

    static func notOrdered(_ host: String, _ reason: String) -> Problem {
        Problem(.conflict, .notOrdered, "pingd orders nothing for \(host): \(reason).")
    }
}

extension HostState {
    /// What an order uses of the CA's limits, a sentence each.
    fileprivate func limits(at table: CertificateTable) -> [String] {
        let now = table.now.wall
        let isRecent = current.map { now - $0.record.obtained < 7 * 86_400 } ?? false
        let issued = max(history.certificates(inWeekBefore: now), isRecent ? 1 : 0)
        let failed = history.failedValidations(inHourBefore: now)
        var limits = [
            "This is certificate \(issued + 1) for the host within a week, as far as the gateways "
                + "know; Let's Encrypt gives 5.",
            "Its validations have failed \(failed) times within an hour; Let's Encrypt allows 5.",
        ]
        if current == nil {
            limits.append(
                "At Let's Encrypt, a first certificate is also one of 50 a week for its domain, "
                    + "and one of 300 orders in 3 hours."
            )
        }
        if history.refusedUntil > now {
            let time = CertificateBody.text(history.refusedUntil)
            limits.append("The CA has asked to wait until \(time), and may reject the order.")
        }
        return limits
    }
}
