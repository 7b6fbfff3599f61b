// SPDX-License-Identifier: Apache-2.0

import ACME
import Findings
import GatewayAPI
import JSONText
import Reactor
import TLS
import TextForms

/// Describes the certificate of a host, for `GET /certificates` and for the findings.
extension CertificateBody {
    fileprivate init(_ host: String, _ source: Source, _ identity: ServerIdentity?, at now: Int64) {
        let state: State? = identity.map { now < $0.validity.until ? .valid : .expired }
        self.init(host: host, source: source, state: state ?? .missing)
        issuer = identity.map { PrintableText.escaping($0.issuer) }
        fingerprint = identity?.fingerprint.hexadecimal
        expiresAt = identity.map { Self.text($0.validity.until) }
    }

    static func text(_ time: Int64) -> String {
        Timestamp.rfc3339(unixMilliseconds: min(time, 1 << 40) * 1_000)
    }
}

extension CertificateNeeds {
    /// The row of a host whose certificate is not ordered.
    func row(of host: String, at now: Int64) -> CertificateBody {
        let identity = files.shown(for: host, at: now)
        var row = CertificateBody(host, identity == nil ? .none : .file, identity, at: now)
        row.file = identity?.path
        if identity == nil {
            let failure = acme?.failure(for: host)
            row.error = failure?.reason
            row.advice =
                failure?.advice
                ?? "Set public-acme, or add a certificate's file to public-cert."
        }
        return row
    }
}

extension CertificateFacts {
    /// Adds what the settings alone show.
    mutating func add(filesOf sites: any CertificateListeners) {
        let settings = sites.needs
        duplicates = settings.files.duplicates
        emptyFolders = settings.emptyFolders
        if !duplicates.isEmpty {
            let untrusted = sites.untrustedHosts(at: UnixTime.now.seconds)
            untrustedFiles = untrusted.filter(settings.files.cover).sorted()
        }
        guard let acme = settings.acme else { return plainHosts = settings.plainHosts.sorted() }
        impossible = settings.hosts.filter { acme.failure(for: $0) != nil }.sorted()
            .filter { !settings.files.cover($0) }.map { settings.row(of: $0, at: 0) }
    }
}

extension GatewayCertificates {
    /// Seconds that a first order, and a renewal, may take before that is a finding.
    private static let firstOrderTime: Int64 = 60
    private static let renewalTime: Int64 = 3_600

    var facts: CertificateFacts {
        let now = table.now.wall
        var facts = CertificateFacts()
        for (host, state) in table.hosts {
            let shown = served[host]
            let current = state.current
            let isDue = state.isOrdered && current?.renewal ?? 0 <= now
            let endsSoon = shown?.identity.renewal ?? .max <= now
            if isDue || endsSoon, let row = row(of: host), row.error != nil {
                facts.failing.append(row)
            }
            guard state.isOrdered else { continue }
            if shown?.identity.validity.contains(now) != true { facts.awaited.append(host) }
            // The certificate of a former CA is being replaced, and a failure of that is reported.
            if shown?.isTrusted == false, current != nil { facts.untrusted.append(host) }
        }
        facts.failing.sort { $0.host < $1.host }
        facts.untrusted.sort()
        if !facts.failing.isEmpty { facts.awaited = [] }
        facts.orderedExpiries = Set(served.values.map(\.identity.validity.until))
        facts.storeFailure = storeFailure?.words
        for (peer, failure) in peers.failures {
            let hasHost = table.hosts.contains {
                $1.isOrdered && table.reports.entry(for: $0, at: peer) != nil
            }
            if failure != .otherAuthority || hasHost { facts.unshared[peer] = failure }
        }
        return facts
    }

    /// `nil` for a host that gets no order, unless an ordered certificate beats its file.
    func row(of host: String) -> CertificateBody? {
        let shown = served[host]?.identity
        guard let state = table.hosts[host], state.isOrdered || shown != nil else { return nil }
        let now = table.now.wall
        var row = CertificateBody(host, .acme, shown, at: now)
        if state.isOrdered { describeOrders(of: state, in: &row) }
        let current = state.isOrdered ? state.current.flatMap(identity(of:)) : nil
        guard let shown, shown !== current, current != nil || !state.isOrdered else { return row }
        row.trialIssuer = current.map { PrintableText.escaping($0.issuer) }
        if row.error == nil, shown.renewal <= now {
            row.error = "the trusted certificate ends soon, and the one that follows is not trusted"
            row.advice =
                state.isOrdered
                ? "After a trial, remove public-acme-directory. For a CA of your own, add its root "
                    + "to the file of public-acme-ca. Then reload."
                : "Correct or remove the host's file in public-cert, and reload."
            row.failingSince = CertificateBody.text(shown.renewal)
        }
        return row
    }

    private func describeOrders(of state: HostState, in row: inout CertificateBody) {
        let now = table.now
        let plan = table.plan(for: row.host)
        let history = plan.history
        row.gateways = plan.holders
        row.orderedFingerprint = state.current?.fingerprint
        let action = plan.action(at: now.wall)
        switch action {
        case .rest(let until):
            row.nextOrderAt = CertificateBody.text(until)
            return
        case .pause(let until, _): row.nextOrderAt = CertificateBody.text(until)
        case .awaitOrder(let name), .order(let name), .fetch(let name): row.orderedBy = name
        }
        row.testFailure = history.testFailure
        let due = max(now.wall - (now.steady - state.wantedSince), plan.renewal ?? 0)
        let time = row.isValid ? Self.renewalTime : Self.firstOrderTime
        // Each order begins as an interrupted one.
        if let failure = history.failure, failure.cause != .interrupted || row.orderedBy == nil {
            row.error = OrderFailure.printable(failure.words)
            row.failedBy = failure.gateway.map(OrderFailure.printable)
            row.advice = failure.advice
            if failure.cause == .validation, peers.failures.values.contains(.otherSecret) {
                row.advice =
                    "Give all gateways of the host the same public-acme-secret-file, and reload."
            }
            row.failingSince = history.failingSince.map(CertificateBody.text)
        } else if now.wall - due > time {
            (row.error, row.advice) = reason(ofWaitFor: action)
            row.failingSince = CertificateBody.text(due)
        }
    }

    private func reason(ofWaitFor action: HostPlan.Action) -> (String, String) {
        let name = table.name
        return switch (action, delay) {
        case (.order(by: name), .noRoomForTag?):
            ("the tags leave no room for pingd.acme", "Shorten the tags of \(name), and reload.")
        case (.order(by: name), .clusterNotFound?):
            (
                "this node has not found its cluster",
                "See pingctl status; after 10 min it orders alone."
            )
        case (.order(by: name), .gateways(let names)?):
            ("no response from \(names.inWords)", "See pingctl doctor.")
        case (.order(by: name), _), (.pause, _), (.rest, _):
            ("the order waits within the CA's limits", "Wait; it begins by itself.")
        case (.awaitOrder(of: name), _):
            ("the CA has not finished the order", "Wait; pingd keeps asking for it.")
        case (.order(let other), _), (.awaitOrder(let other), _), (.fetch(let other), _):
            (
                "the order of \(other) takes long",
                "See pingctl certificates --node \(ShellWord.quoted(other))."
            )
        }
    }
}

extension OrderFailure {
    /// The operator's next step.
    var advice: String {
        switch (remedy, cause) {
        case (.address?, _): "Correct the email address in public-acme, and reload."
        case (.binding?, _): "Put the CA's binding into public-acme-eab-file, and reload."
        case (.directory?, _): "Correct public-acme-directory, and reload."
        case (.profile?, _): "Correct or remove public-acme-profile, and reload."
        case (.clock?, _): "Set this machine's clock; the certificate is then taken."
        case (.person?, _):
            "This does not end by itself: a person must do what the CA says. Then reload."
        case (nil, .validation):
            "Check that all addresses of the host in DNS lead to port 80 of a gateway with "
                + "public-acme. A reload then orders again, up to four times an hour."
        case (nil, .rateLimited): "Wait; pingd orders again when the CA allows it."
        case (nil, .hostRefused):
            "Check the host's name and its CAA records, or use public-cert for it."
        case (nil, .account): "Check public-acme and public-acme-eab-file, and reload."
        case (nil, .unavailable):
            "Check the network, public-acme-directory and public-acme-ca; pingd keeps trying."
        case (nil, .malformed): "Check public-acme-directory and public-acme-profile, and reload."
        case (nil, .local): "Check the disk of the data directory, its room and its permissions."
        case (nil, .interrupted): "Find out why the gateways stop: pingctl history."
        }
    }
}
