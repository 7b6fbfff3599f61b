// SPDX-License-Identifier: Apache-2.0

/// One gateway's attempt at one certificate; enters each fact of its `Order` into the table.
///
/// The driver calls `isUpheld`, `begin`, `start`, `receive` and `proceed` in that order, and ends
/// with `giveWay`, `finish` or `fail`. The attempt is over once the table has lost its claim: to a
/// reload, an operator's request, or another gateway's certificate.
///
/// A stored order is resumed until the CA calls it invalid or unknown, for a day at most, or for
/// the remaining time of the old certificate. Of the certificates that exist, one a week is given
/// up for its age.
package struct OrderAttempt: Sendable {
    /// Seconds for which a stored order is resumed.
    private static let resumeTime: Int64 = 86_400
    /// The same for one that the CA does not finish, while visitors lack a certificate.
    private static let stallTime: Int64 = 900
    /// Seconds that a gateway orders nothing for a host after a failure of its own.
    private static let localPause: Int64 = 300

    package let host: String
    private let claim: Int
    private var order: Order?
    /// The key of the certificate, in PEM.
    private var key: String = ""
    private var isValidating: Bool = false
    private var hasCountedCertificate: Bool = false

    init(_ host: String, claim: Int) {
        self.host = host
        self.claim = claim
    }

    package func isOver(in table: CertificateTable) -> Bool {
        table.hosts[host]?.claim?.id != claim
    }

    /// Whether the gateway may order, after its claim has reached all others and they have replied.
    ///
    /// Of two that claim at once, at least one sees the other's claim in the reply, and gives way.
    package func isUpheld(in table: inout CertificateTable) -> Bool {
        let now = table.now.wall
        let plan = table.learn(about: host)
        guard !isOver(in: table), let state = table.hosts[host] else { return false }
        let hasRival: Bool = state.isRequested ? plan.hasRecentRequest(at: now) : plan.rival != nil
        return plan.source(at: now) == nil && (state.claim?.passesOverRival == true || !hasRival)
            && plan.renewal ?? 0 <= now
            && (state.isRequested || state.history.nextOrder(isResumed: state.order != nil) <= now)
    }

    /// Gives the claim up for `seconds`, which differ at two gateways that have claimed at once.
    package func giveWay(for seconds: Int64, in table: inout CertificateTable) {
        change(&table) { state, now in
            state.claim = nil
            state.awaitedSince = nil
            state.nextClaim = now.steady + seconds
        }
    }

    package func begin(testFailure: String?, in table: inout CertificateTable) {
        change(&table) { state, now in
            state.history.begin(testFailure: testFailure, at: now.wall)
            state.isRequested = false
            state.nextTest = now.steady + CertificateTable.testInterval
        }
    }

    /// Returns the first step of the stored order, or else of a new one.
    ///
    /// `key` and its `signingRequest` are those of the stored order, if the host has one.
    package mutating func start(
        at directory: ACMEDirectory,
        key: String,
        signingRequest: [UInt8],
        profile: String?,
        in table: inout CertificateTable
    ) -> Order.Step? {
        let state = table.hosts[host]
        let replaced = state?.current.flatMap { $0.summary.isValid(at: table.now.wall) ? $0 : nil }
        let stored = state?.order.flatMap { $0.key == key ? $0 : nil }
        self.key = key
        hasCountedCertificate = stored?.isIssued == true
        order = Order(
            for: host,
            at: directory,
            signingRequest: signingRequest,
            replaces: replaced?.renewalIdentifier,
            profile: profile,
            resuming: stored?.url
        )
        return proceed(in: &table)
    }

    /// Like `Order.proceed`; `nil` if the attempt is over.
    package mutating func proceed(in table: inout CertificateTable) -> Order.Step? {
        let step = order?.proceed()
        return enter(step, into: &table)
    }

    /// Like `Order.receive`; `nil` if the attempt is over.
    ///
    /// `thumbprint` is that of the account which has signed the request.
    package mutating func receive(
        _ result: Result<ACMEResponse, OrderFailure>,
        thumbprint: String,
        in table: inout CertificateTable
    ) -> Order.Step? {
        let step = order?.receive(result)
        if case .publish(let token)? = step {
            let isFirst = !exchange(&isValidating, with: true)
            change(&table) { state, now in
                state.claim?.challenge = Challenge(token: token, thumbprint: thumbprint)
                if isFirst { state.history.beginValidation(at: now.wall) }
            }
        }
        return enter(step, into: &table)
    }

    private mutating func enter(_ step: Order.Step?, into table: inout CertificateTable)
        -> Order.Step?
    {
        guard !isOver(in: table) else { return nil }
        guard let url = order?.url else { return step }
        if table.hosts[host]?.claim?.reservesBudget == true {
            let now = table.now.wall
            table.account?.budget.spend(at: now)
            change(&table) { state, _ in state.claim?.reservesBudget = false }
        }
        if step == .commit {
            let isValidated = exchange(&isValidating, with: false)
            change(&table) { [key] state, now in
                if isValidated { state.history.cancelValidation(at: now.wall) }
                state.order = StoredOrder(url: url, key: key, since: now.wall)
            }
        }
        if order?.isIssued == true, !exchange(&hasCountedCertificate, with: true) {
            change(&table) { state, now in
                state.history.noteCertificate(at: now.wall)
                state.order?.isIssued = true
            }
        }
        return step
    }

    /// Refuses a certificate that ends with its issuer, if it is no better than the present one.
    package func checkIssuer(of issued: CertificateSummary, in table: CertificateTable)
        throws(OrderFailure)
    {
        let now = table.now.wall
        let due = table.hosts[host]?.current?.summary
        let needed = due.flatMap { $0.renewal(within: nil) <= now ? $0.until : nil } ?? now
        guard issued.until <= max(needed, now) else { return }
        let words =
            "the CA's own certificate has expired or expires soon; once the CA has a new one, run "
            + "pingctl certificates renew"
        throw OrderFailure(.malformed, words, remedy: .person)
    }

    /// Ends the attempt with its certificate; if that is of no use now, the caller must `fail`.
    package func finish(with certificate: HeldCertificate, in table: inout CertificateTable)
        throws(OrderFailure)
    {
        guard certificate.summary.isValid(at: table.now.wall) else {
            let words = "the certificate is not valid by this machine's clock"
            throw OrderFailure(.malformed, words, remedy: .clock)
        }
        change(&table) { state, now in
            let isEarly = state.current?.summary.isYoung(at: now.wall) == true
            state.history.succeed(isEarly: isEarly, youth: certificate.summary.youth, at: now.wall)
            state.history.isFirst = state.current == nil ? true : nil
            state.add(certificate.succeeding(state.current?.summary), at: now.wall)
            state.order = nil
            state.claim = nil
        }
    }

    package func fail(_ cause: OrderFailure, in table: inout CertificateTable) {
        var failure = cause
        failure.gateway = OrderFailure.printable(table.name)
        change(&table) { state, now in
            // If an outage hides the result of a validation, the gateway's own test stands for it.
            let hasLikelyFailed = failure.isAboutHost || state.history.testFailure != nil
            if isValidating, order?.hasAskedForValidation != true || !hasLikelyFailed {
                state.history.cancelValidation(at: now.wall)
            }
            state.history.fail(failure, expiry: state.current?.summary.until, at: now.wall)
            let isDropped = !mayResume(state, after: failure, at: now.wall)
            if isDropped { state.order = nil }
            // The end of an old order says nothing about a new one.
            if state.claim?.isHurried == true || isDropped && order?.isResumed == true {
                state.history.hurry(at: now.wall)
            } else if failure.cause == .local {
                // The other gateways have disks of their own.
                state.history.hurry(at: now.wall)
                state.nextClaim = now.steady + Self.localPause
            }
            state.claim = nil
        }
    }

    private func mayResume(_ state: HostState, after failure: OrderFailure, at now: Int64) -> Bool {
        guard let stored = state.order, order?.outlook != .over else { return false }
        if stored.isIssued, failure.remedy == .person { return false }
        // Giving up a second certificate would lead to a long pause.
        if failure.remedy == .clock || stored.isIssued && state.history.hasWastedSeveral(at: now) {
            return true
        }
        let remaining = (state.current?.summary.until ?? 0) - now
        let withoutCertificate = order?.outlook == .stalled ? Self.stallTime : Self.resumeTime
        return now - stored.since
            < (remaining > 0 ? min(Self.resumeTime, remaining) : withoutCertificate)
    }

    private func change(_ table: inout CertificateTable, _ body: (inout HostState, Moment) -> Void)
    {
        guard !isOver(in: table) else { return }
        let now = table.now
        table.update(host) { body(&$0, now) }
    }
}
