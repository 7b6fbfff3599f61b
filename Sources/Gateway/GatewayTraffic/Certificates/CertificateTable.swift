// SPDX-License-Identifier: Apache-2.0

import ACME
import TLS

/// What a gateway knows of the certificates that it orders; all times are seconds since 1970.
struct CertificateTable: Sendable {
    /// Why no order can begin yet.
    enum Delay: Equatable, Sendable {
        case noRoomForTag
        case clusterNotFound
        case settling
        case gateways([String])
    }

    /// What belongs to one host, beside its entry in `reports`.
    struct Host: Sendable {
        let wantedSince: Int64
        var certificate: HeldCertificate?
        /// That of a file which a reload has taken away; it serves until there is another.
        var former: ServerIdentity?
        /// The fingerprints of the offered certificates that were not taken, by gateway.
        var refused: [String: String] = [:]
        /// Whether the authority is being asked for advice, or the challenge is being tested.
        var isBusy: Bool = false
        var lastTest: Int64 = 0

        var shown: ServerIdentity? { certificate?.identity ?? former }
    }

    let name: String
    private(set) var settings: ACMESettings?
    private(set) var hosts: [String: Host] = [:]
    var reports: ReportExchange
    var peers = GatewayPeers()
    var account: CertificateStore.Account?
    /// Stands for the account in the answers to challenges.
    var thumbprint: String?
    /// Whether the cluster has a key; private keys do not travel without one.
    var isEncrypted: Bool = false
    var delay: Delay? = .settling
    /// The hosts whose files are out of date.
    var unsaved: Set<String> = []
    var storeFailure: OrderFailure?
    /// Whether the listeners lack a change of `identities`.
    var hasNewCertificates: Bool = false

    init(name: String, run: UInt64) {
        self.name = name
        reports = ReportExchange(run: run)
    }

    var identities: [ServerIdentity] {
        hosts.sorted { $0.key < $1.key }.compactMap(\.value.shown)
    }

    // MARK: Changes

    /// Takes new settings; `stored` has the files of the hosts that are wanted from now on.
    mutating func adopt(
        _ next: ACMESettings?,
        wanted: Set<String>,
        stored: [String: (stored: CertificateStore.Host, certificate: HeldCertificate?)],
        formerFiles: HostCertificates,
        at now: Int64
    ) {
        let isOtherAuthority = next?.directory != settings?.directory
        if isOtherAuthority || next?.secrets != settings?.secrets { peers.reset(at: now) }
        settings = next
        hasNewCertificates = true
        for host in hosts.keys where !wanted.contains(host) {
            hosts[host] = nil
            reports.change(host) { $0.isWanted = false }
        }
        for host in wanted {
            var history = isOtherAuthority ? OrderHistory() : reports.own[host]?.history
            if hosts[host] == nil {
                hosts[host] = Host(wantedSince: now, certificate: stored[host]?.certificate)
                hosts[host]?.former = formerFiles.shown(for: host, at: now)
                if let file = stored[host]?.stored, file.authority == next?.directory,
                    file.history.isPlausible(at: now)
                {
                    history = file.history
                }
            }
            hosts[host]?.refused = [:]
            let summary = current(host)?.summary
            reports.change(host) {
                $0.isWanted = true
                $0.certificate = summary
                $0.history = history ?? OrderHistory()
            }
        }
    }

    mutating func update(_ host: String, _ body: (inout Host) -> Void) {
        guard var state = hosts[host] else { return }
        body(&state)
        hosts[host] = state
    }

    mutating func changeHistory(of host: String, _ body: (inout OrderHistory) -> Void) {
        guard hosts[host] != nil else { return }
        if reports.change(host, { body(&$0.history) }) { unsaved.insert(host) }
    }

    /// Takes the latest history of any gateway, and returns the plan that follows.
    mutating func mergeHistory(of host: String, among sharing: [String]) -> HostPlan {
        let plan = plan(for: host, among: sharing)
        if case let history = plan.history, history != reports.own[host]?.history {
            changeHistory(of: host) { $0 = history }
        }
        return plan
    }

    mutating func install(_ certificate: HeldCertificate, for host: String, at now: Int64) {
        guard hosts[host] != nil else { return }
        hosts[host]?.certificate = certificate
        let summary = current(host)?.summary
        reports.change(host) { $0.certificate = summary }
        unsaved.insert(host)
        hasNewCertificates = true
        // A new gateway may get a certificate whose renewal fails already.
        if reports.own[host]?.history.failures != 0, renewal(of: host) ?? now > now {
            changeHistory(of: host) { $0.succeed(at: now) }
        }
    }

    // MARK: Reading

    /// The certificate, unless it is of another authority than the present one.
    func current(_ host: String) -> HeldCertificate? {
        hosts[host]?.certificate.flatMap { $0.record.authority == settings?.directory ? $0 : nil }
    }

    func renewal(of host: String) -> Int64? {
        current(host).map { $0.summary.renewal(within: $0.record.window) }
    }

    /// `sharing` is `peers.sharing`, which a loop over all hosts computes once.
    func plan(for host: String, among sharing: [String]) -> HostPlan {
        var entries: [String: HostEntry] = [:]
        for peer in sharing {
            guard let entry = reports.entry(for: host, at: peer) else { continue }
            let refused = hosts[host]?.refused[peer]
            if refused == nil || refused != entry.certificate?.fingerprint { entries[peer] = entry }
        }
        return HostPlan(at: name, own: reports.own[host] ?? HostEntry(host), peers: entries)
    }

    /// The hosts for which a gateway has a newer certificate than all others.
    func wanted(from peer: String, at now: Int64) -> [String] {
        let sharing = peers.sharing
        return hosts.keys.filter { host in
            let offered = reports.entry(for: host, at: peer)?.certificate
            return offered?.supersedes(reports.own[host]?.certificate) == true
                && plan(for: host, among: sharing).action(renewal: nil, at: now)
                    == .fetch(from: peer)
        }
    }

    /// What to answer to a challenge, or to a `ChallengeTest`.
    func answer(to token: String, at host: String) -> String? {
        if token.hasPrefix(ChallengeTest.tokenPrefix) {
            let run = UInt64(token.dropFirst(ChallengeTest.tokenPrefix.count), radix: 36) ?? 0
            let isKnown =
                run == reports.run || peers.reachable.contains { reports.run(of: $0) == run }
            return isKnown ? token : nil
        }
        if let answer = reports.answer(toToken: token, at: host) { return answer }
        guard hosts[host] != nil, let thumbprint = peers.thumbprint(ofAbsentOwnerOf: host) else {
            return nil
        }
        return Challenge(token: token, thumbprint: thumbprint).answer
    }

    func file(of host: String) -> CertificateStore.Host? {
        guard let state = hosts[host], let settings, let entry = reports.own[host] else {
            return nil
        }
        return CertificateStore.Host(
            authority: settings.directory,
            history: entry.history,
            certificate: state.certificate?.record
        )
    }
}
