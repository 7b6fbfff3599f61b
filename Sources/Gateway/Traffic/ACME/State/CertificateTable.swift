// SPDX-License-Identifier: Apache-2.0

/// A reading of both clocks, in seconds.
package struct Moment: Equatable, Sendable {
    /// The times with which no sum overflows.
    package static let times: Range<Int64> = 0..<1 << 40

    /// Since 1970, as in certificates and in all that is stored or shared; it may step.
    package let wall: Int64
    /// Since any origin in the past; it never steps.
    package let steady: Int64

    package init(wall: Int64, steady: Int64) {
        self.wall = wall
        self.steady = steady
    }
}

/// What a gateway knows of the certificates that it orders.
///
/// `Round` finds the work that is due, and `OrderAttempt` enters the steps of each order.
package struct CertificateTable: Sendable {
    package let name: String
    package private(set) var now: Moment
    /// The URL of the directory of the present CA.
    package private(set) var authority: String = ""
    package private(set) var hosts: [String: HostState] = [:]
    /// By the URL of the directory.
    private var accounts: [String: Account] = [:]
    /// The own entries follow from `hosts`.
    package var reports: CertificateReports
    /// The live gateways that have the same CA, and share their certificates with this one.
    package var sharing: [String] = []
    /// The hosts whose files are out of date.
    package var unsaved: Set<String> = []
    /// Numbers the claims.
    var claims: Int = 0

    /// `run` is different for each process.
    package init(name: String, run: UInt64, at now: Moment) {
        self.name = name
        self.now = now
        reports = CertificateReports(run: run)
    }

    /// Sets the time for all that follows.
    package mutating func advance(to next: Moment) {
        let step = (next.wall - now.wall) - (next.steady - now.steady)
        now = next
        // The two clocks begin their seconds at different moments.
        guard abs(step) > 1 else { return }
        for url in accounts.keys { accounts[url]?.budget.follow(step: step, at: next.wall) }
        if step < 0 { for host in hosts.keys { update(host) { _ in } } }
    }

    /// Changes a host, and with it the host's entry and file.
    package mutating func update(_ host: String, _ body: (inout HostState) -> Void) {
        guard var state = hosts[host] else { return }
        let former = state.file
        body(&state)
        state.distrustFuture(at: now.wall)
        hosts[host] = state
        if state.file != former { unsaved.insert(host) }
        if state.isOrdered || reports.own[host] != nil { reports.change(host, state.describe) }
    }

    // MARK: Settings and files

    /// Takes the settings of the start or a reload, and returns the hosts whose files to `restore`.
    ///
    /// The `covered` hosts have a certificate in a file, and get no order.
    package mutating func adopt(
        authority next: String,
        ordered: Set<String>,
        covered: Set<String>,
        isReload: Bool = true
    )
        -> [String]
    {
        // The copies may be about the former CA.
        if next != authority { reports.forgetAll() }
        authority = next
        for host in hosts.keys where !ordered.contains(host) && !covered.contains(host) {
            update(host) {
                $0.isOrdered = false
                $0.claim = nil
            }
            hosts[host] = nil
        }
        var added: [String] = []
        for host in ordered.union(covered).sorted() where isReload || hosts[host] == nil {
            if hosts[host] == nil {
                hosts[host] = HostState(at: next, wantedSince: now.steady)
                hosts[host]?.isOrdered = false
                added.append(host)
            }
            update(host) { [now] in $0.adopt(next, isOrdered: ordered.contains(host), at: now) }
        }
        return added
    }

    /// Takes a host's file, with those of its certificates that are usable.
    package mutating func restore(_ host: String, from file: StoredHost?, _ held: [HeldCertificate])
    {
        let wasSaved = !unsaved.contains(host)
        update(host) { [now] state in
            state.isRestored = true
            if let file { state.restore(file, certificates: held, at: now.wall) }
        }
        if wasSaved { unsaved.remove(host) }
    }

    package func file(of host: String) -> StoredHost? { hosts[host]?.file }

    /// The account at the present CA.
    package var account: Account? {
        get { accounts[authority] }
        set { accounts[authority] = newValue }
    }

    package func account(at url: String) -> Account? { accounts[url] }

    package mutating func restore(accounts stored: [String: Account]) {
        for (url, account) in stored {
            accounts[url] = account
            accounts[url]?.budget.follow(step: 0, at: now.wall)
        }
    }

    /// Takes what `AccountSetup` has found at a CA, which may no longer be the present one.
    package mutating func store(_ found: Account, at url: String) {
        var account = found
        account.budget = accounts[url]?.budget ?? found.budget
        accounts[url] = account
    }

    package var accountsFile: StoredAccounts? {
        account.map { StoredAccounts(accounts, present: $0) }
    }

    // MARK: Other gateways

    package func plan(for host: String) -> HostPlan {
        var entries: [String: HostEntry] = [:]
        for peer in sharing {
            guard let entry = reports.entry(for: host, at: peer) else { continue }
            let refused = hosts[host]?.refused[peer]
            if refused == nil || refused != entry.certificate?.fingerprint { entries[peer] = entry }
        }
        return HostPlan(at: name, own: reports.own[host] ?? HostEntry(host), peers: entries)
    }

    /// Takes the latest history of any gateway and its news of a renewal; returns the plan then.
    @discardableResult
    package mutating func learn(about host: String) -> HostPlan {
        let plan = plan(for: host)
        guard let state = hosts[host], state.isOrdered else { return plan }
        if plan.rivalRequest.map(state.givesWay) == true {
            // The operator wants a key that was made after the request.
            update(host) { state in
                state.claim = nil
                state.order = nil
            }
            return learn(about: host)
        }
        let due = plan.renewal.flatMap { $0 <= now.wall ? $0 : nil }
        let isNewlyDue = due != nil && state.current?.renewal ?? 0 > now.wall
        let history = plan.history
        guard isNewlyDue || history.supersedes(state.history) else { return plan }
        update(host) { state in
            state.history = history
            state.awaitedSince = nil
            if isNewlyDue { state.current?.record.dueAt = due }
        }
        return self.plan(for: host)
    }

    /// The hosts for which a gateway has a newer certificate than all others.
    package func wanted(from peer: String) -> [String] {
        hosts.keys.filter { host in
            let offered = reports.entry(for: host, at: peer)?.certificate
            return offered?.supersedes(reports.own[host]?.certificate) == true
                && hosts[host]?.isOrdered == true
                && plan(for: host).action(at: now.wall) == .fetch(from: peer)
        }
    }

    /// Takes the certificate of another gateway, unless it is no better than the present one.
    package mutating func receive(_ certificate: HeldCertificate, for host: String)
        throws(OrderFailure)
    {
        let present = hosts[host]?.current
        guard certificate.summary.supersedes(present?.summary) else { return }
        guard certificate.summary.isValid(at: now.wall) else {
            throw OrderFailure(.malformed, "it is not valid now")
        }
        // The roots of test CAs are in no list, so only a loss of trust is refused.
        if let present, present.summary.isValid(at: now.wall), present.isTrusted,
            !certificate.isTrusted
        {
            throw OrderFailure(.malformed, "it is not trusted, and the present one is")
        }
        update(host) { [now] state in
            state.add(certificate, at: now.wall)
            state.order = nil
            state.claim = nil
            state.isRequested = false
            // A new gateway may get a certificate whose renewal fails already.
            if state.history.failures != 0, certificate.renewal > now.wall {
                state.history.recover(at: now.wall)
            }
        }
    }

    // MARK: The operator

    /// Has this gateway order a certificate with a new key now, whatever pauses there are.
    package mutating func requestRenewal(of host: String) {
        learn(about: host)
        update(host) { [now] state in
            state.history.clear(at: now.wall)
            let due = min(state.current?.renewal ?? 0, now.wall)
            state.current?.record.dueAt = due
            // A repeated request must not waste the certificate of the first.
            if let claim = state.claim,
                now.steady - claim.since.steady < HostState.Claim.repetitionTime,
                state.order?.since ?? .max >= claim.since.wall
            {
                state.claim?.isHurried = true
                return
            }
            state.order = nil
            state.claim = nil
            state.nextClaim = 0
            state.isRequested = true
        }
    }
}

extension HostState {
    fileprivate func givesWay(toRequestAt time: Int64) -> Bool {
        guard let claim else { return order != nil }
        return claim.isRequested
            ? time - claim.since.wall >= Claim.repetitionTime : !claim.passesOverRival
    }

    fileprivate mutating func adopt(_ authority: String, isOrdered next: Bool, at now: Moment) {
        if next != isOrdered || authority != self.authority { wantedSince = now.steady }
        turn(to: authority)
        isOrdered = next
        refused = [:]
        if !isOrdered { claim = nil }
        // The operator may have mended the cause of a failure.
        history.hurry(at: now.wall)
        claim?.isHurried = true
        nextClaim = 0
    }
}
