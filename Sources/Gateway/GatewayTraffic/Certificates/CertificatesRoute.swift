// SPDX-License-Identifier: Apache-2.0

import ACME
import Findings
import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
import Reactor
import TLS
import TextForms

/// `GET /certificates`: the certificate of each host that this node publishes.
package struct CertificatesRoute: Sendable {
    private let driver: CertificateDriver

    package init(_ driver: CertificateDriver) { self.driver = driver }

    package func add(to router: inout Router) {
        router.on(.get, "/certificates", for: .read, within: .node(), respond: list)
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let now = WallClock.seconds
        let given = driver.sites.given
        let table = driver.state.read(\.self)
        let sharing = table.peers.sharing
        let hosts = given.listeners.contains(where: \.isSecure) ? given.hosts.sorted() : []
        let body = CertificatesBody(
            certificates: hosts.map {
                table.row(of: $0, among: sharing, at: now) ?? given.row(of: $0, at: now)
            },
            gateways: driver.directory.gateways.keys.sorted()
        )
        return Response(json: body, capacity: 1_024)
    }
}

extension CertificateBody {
    fileprivate init(_ host: String, _ source: Source, _ identity: ServerIdentity?, at now: Int64) {
        let state: State? = identity.map { now < $0.validity.until ? .valid : .expired }
        self.init(host: host, source: source, state: state ?? .missing)
        issuer = identity.map { PrintableText.escaping($0.issuer) }
        fingerprint = identity?.fingerprint.hexadecimal
        expiresAt = identity.map { Self.text($0.validity.until) }
    }

    fileprivate static func text(_ time: Int64) -> String {
        Timestamp.rfc3339(unixMilliseconds: min(time, 1 << 40) * 1_000)
    }
}

extension PublicSettings {
    /// The row of a host whose certificate is not ordered.
    fileprivate func row(of host: String, at now: Int64) -> CertificateBody {
        let identity = certificates.shown(for: host, at: now)
        var row = CertificateBody(host, identity == nil ? .none : .file, identity, at: now)
        row.file = identity?.path
        if identity == nil {
            let obstacle = acme?.obstacle(for: host)
            row.error = obstacle?.reason
            row.advice =
                obstacle?.advice ?? "Set public-acme, or add a certificate's file to public-cert."
        }
        return row
    }
}

extension CertificateFacts {
    /// Adds what the settings alone show.
    mutating func add(filesOf settings: PublicSettings) {
        duplicates = settings.certificates.duplicates
        emptyFolders = settings.emptyCertificateFolders
        guard let acme = settings.acme else {
            guard settings.identity != nil else { return }
            plainHosts = settings.hosts.filter { !settings.requiresTLS($0) }.sorted()
            return
        }
        impossible = settings.hosts.filter { acme.obstacle(for: $0) != nil }.sorted()
            .filter { !settings.certificates.cover($0) }.map { settings.row(of: $0, at: 0) }
    }
}

extension CertificateTable {
    /// Seconds that a first order, and a renewal, may take before that is a finding.
    private static let firstOrderTime: Int64 = 60
    private static let renewalTime: Int64 = 3_600

    /// The hosts without a valid certificate.
    func uncovered(at now: Int64) -> [String] {
        hosts.filter { $1.shown?.validity.until ?? 0 <= now }.map(\.key)
    }

    func facts(at now: Int64) -> CertificateFacts {
        var facts = CertificateFacts()
        let sharing = peers.sharing
        facts.failing = hosts.keys.filter { renewal(of: $0) ?? 0 <= now }.sorted()
            .compactMap { row(of: $0, among: sharing, at: now) }.filter { $0.error != nil }
        facts.orderedExpiries = Set(hosts.values.compactMap(\.shown?.expiry))
        facts.storeFailure = storeFailure?.words
        for (peer, obstacle) in peers.obstacles {
            let isKnown = obstacle == .noKey || obstacle == .otherAuthority
            guard
                !isKnown || hosts.keys.contains(where: { reports.entry(for: $0, at: peer) != nil })
            else { continue }
            facts.unshared[peer] = obstacle
        }
        return facts
    }

    /// `nil` unless the host's certificate is ordered.
    fileprivate func row(of host: String, among sharing: [String], at now: Int64)
        -> CertificateBody?
    {
        guard let state = hosts[host] else { return nil }
        let plan = plan(for: host, among: sharing)
        let history = plan.history
        var row = CertificateBody(host, .acme, state.shown, at: now)
        row.gateways = plan.holders
        let action = plan.action(renewal: renewal(of: host), at: now)
        switch action {
        case .rest(let until):
            row.nextOrderAt = CertificateBody.text(until)
            return row
        case .pause(let until, _): row.nextOrderAt = CertificateBody.text(until)
        case .awaitOrder(let name), .order(let name), .fetch(let name): row.orderedBy = name
        }
        row.testFailure = history.testFailure
        let due = max(state.wantedSince, renewal(of: host) ?? 0)
        let time = row.isValid ? Self.renewalTime : Self.firstOrderTime
        // Each order begins as an interrupted one.
        if let failure = history.failure, failure.cause != .interrupted || row.orderedBy == nil {
            row.error = OrderFailure.printable(failure.words)
            row.failedBy = failure.gateway.map(OrderFailure.printable)
            row.advice = failure.cause.advice
            if failure.cause == .validation, peers.obstacles.values.contains(.otherSecret) {
                row.advice =
                    "Give all gateways of the host the same public-acme-secret-file, and reload."
            }
            row.failingSince = history.failingSince.map(CertificateBody.text)
        } else if now - due > time {
            (row.error, row.advice) = reason(ofWaitFor: action, at: now)
            row.failingSince = CertificateBody.text(due)
        }
        return row
    }

    private func reason(ofWaitFor action: HostPlan.Action, at now: Int64) -> (String, String) {
        switch (action, delay) {
        case (.order(by: name), .noRoomForTag?):
            ("the tags leave no room for pingd.acme", "Shorten the tags of \(name), and reload.")
        case (.order(by: name), .clusterNotFound?):
            (
                "this node has not found its cluster",
                "See pingctl status; after 10 min it orders alone."
            )
        case (.order(by: name), .gateways(let names)?):
            ("no answer of \(names.inWords)", "See pingctl doctor.")
        case (.order(by: name), _), (.pause, _), (.rest, _):
            ("the order waits within the authority's limits", "Wait; it begins by itself.")
        case (.order(let other), _), (.awaitOrder(let other), _), (.fetch(let other), _):
            (
                "the order of \(other) takes long",
                "See pingctl certificates --node \(ShellWord.quoted(other))."
            )
        }
    }
}

extension OrderFailure.Cause {
    /// The operator's next step.
    var advice: String {
        switch self {
        case .validation:
            "Check that all addresses of the host in DNS lead to port 80 of a gateway with "
                + "public-acme. A reload then orders again, up to four times an hour."
        case .rateLimited: "Wait; pingd orders again when the authority allows it."
        case .hostRefused: "Check the host's name and its CAA records, or use public-cert for it."
        case .account: "Check public-acme and public-acme-eab-file, and reload."
        case .unavailable:
            "Check the network, public-acme-directory and public-acme-ca; pingd keeps trying."
        case .malformed:
            "Check public-acme-directory, public-acme-profile and the clock, and reload."
        case .local: "Free the disk of the data directory, or correct its permissions."
        case .interrupted: "Find out why the gateways stop: pingctl history."
        }
    }
}
