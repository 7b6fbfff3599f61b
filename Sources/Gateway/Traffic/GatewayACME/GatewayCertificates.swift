// SPDX-License-Identifier: Apache-2.0

import ACME
import TLS
import TextForms

/// The `CertificateTable` of a gateway, with what the core cannot hold: OpenSSL's objects, and the
/// members.
struct GatewayCertificates: Sendable {
    /// Why no order can begin yet.
    enum Delay: Equatable, Sendable {
        case noRoomForTag
        case clusterNotFound
        case settling
        case gateways([String])
    }

    /// A certificate for the listeners.
    struct Served: Sendable {
        let identity: ServerIdentity
        let isTrusted: Bool

        /// Higher is better.
        fileprivate func rank(at now: Int64) -> Int {
            (identity.validity.contains(now) ? 2 : 0) + (isTrusted ? 1 : 0)
        }
    }

    var table: CertificateTable
    private(set) var settings: ACMESettings?
    var peers = GatewayPeers() { didSet { table.sharing = peers.sharing } }
    /// Stands for the account in the answers to challenges.
    private(set) var thumbprint: String?
    var delay: Delay? = .settling
    var storeFailure: OrderFailure?
    /// What the listeners have beside the files, by host.
    private(set) var served: [String: Served] = [:]

    private var orderedHosts: Set<String> = []
    /// Those of the table's certificates, by fingerprint.
    private var identities: [String: ServerIdentity] = [:]
    /// The certificates of `--public-cert`.
    private var files = HostCertificates()
    /// The files that a reload has taken away, by host; each serves until there is one as good.
    private var formerFiles: [String: Served] = [:]
    /// The keys of the account that were found usable.
    private var checkedKeys: [String?] = []

    init(_ table: CertificateTable) { self.table = table }

    /// Takes new settings, and returns the hosts whose files to read.
    mutating func adopt(_ published: CertificateNeeds) -> [String] {
        let next = published.acme
        let now = table.now
        if next?.directory != settings?.directory || next?.secrets != settings?.secrets {
            peers.reset(at: now.steady)
        }
        settings = next
        orderedHosts = published.orderedHosts
        let isTrusted: (ServerIdentity) -> Bool = { next?.roots.vouches(for: $0) == true }
        let earlier = exchange(&formerFiles, with: [:])
        for host in orderedHosts {
            let identity = (file(for: host) ?? earlier[host])?.identity
            formerFiles[host] = identity.map { Served(identity: $0, isTrusted: isTrusted($0)) }
        }
        files = published.files
        let covered = published.hosts.filter { next != nil && next?.failure(for: $0) == nil }
        let added = table.adopt(
            authority: next?.directory ?? "",
            ordered: orderedHosts,
            covered: covered.subtracting(orderedHosts),
            isReload: published.isReload
        )
        for host in table.hosts.keys {
            table.update(host) { [identities] state in
                state.judge { identities[$0.fingerprint].map(isTrusted) == true }
            }
        }
        return added
    }

    /// Keeps OpenSSL's part of a certificate that the table is about to get.
    mutating func keep(_ certificate: LoadedCertificate) -> HeldCertificate {
        identities[certificate.held.fingerprint] = certificate.identity
        return certificate.held
    }

    func identity(of held: HeldCertificate) -> ServerIdentity? { identities[held.fingerprint] }

    /// Gives the account at the present CA the keys that it lacks.
    mutating func prepareAccount() {
        guard settings != nil, checkedKeys != [table.account?.key, table.account?.spareKey],
            let key = table.account.flatMap({ SigningKey($0.key) }) ?? SigningKey()
        else { return }
        var account =
            table.account.flatMap { $0.key == key.text ? $0 : nil } ?? Account(key: key.text)
        account.spareKey = (account.spareKey.flatMap(SigningKey.init) ?? SigningKey())?.text
        table.account = account
        checkedKeys = [account.key, account.spareKey]
        thumbprint = AccountKey(key).thumbprint
    }

    // MARK: What visitors get

    /// Chooses the best certificate of each host; returns whether `served` is different now.
    mutating func chooseCertificates() -> Bool {
        let now = table.now.wall
        let former = exchange(&served, with: [:])
        var needed: [String: ServerIdentity] = [:]
        for (host, state) in table.hosts {
            for held in state.certificates { needed[held.fingerprint] = identity(of: held) }
            let best: Served? = state.best(at: now).flatMap { held in
                identity(of: held).map { Served(identity: $0, isTrusted: held.isTrusted) }
            }
            let rank = best?.rank(at: now) ?? -1
            if !state.isOrdered {
                if best?.isTrusted == true, rank > file(for: host)?.rank(at: now) ?? -1 {
                    served[host] = best
                }
                continue
            }
            if rank >= formerFiles[host]?.rank(at: now) ?? .max { formerFiles[host] = nil }
            served[host] = formerFiles[host] ?? best
        }
        identities = needed
        return served.count != former.count
            || served.contains { host, one in
                one.identity !== former[host]?.identity || one.isTrusted != former[host]?.isTrusted
            }
    }

    var servedCertificates: HostCertificates {
        let all = served.sorted { $0.key < $1.key }.map(\.value)
        return HostCertificates(
            all.map(\.identity),
            untrusted: all.filter { !$0.isTrusted }.map(\.identity)
        )
    }

    private func file(for host: String) -> Served? {
        files.shown(for: host, at: table.now.wall).map {
            Served(identity: $0, isTrusted: files.isTrusted($0))
        }
    }

    var challengeSnapshot: ChallengeSnapshot {
        let reports = table.reports
        return ChallengeSnapshot(
            challenges: reports.challenges,
            runs: [reports.run] + peers.reachable.compactMap(reports.run(of:)),
            hosts: orderedHosts,
            absentThumbprints: peers.absentThumbprints
        )
    }
}

/// All that the answer to a challenge needs; its making does not depend on the number of hosts.
struct ChallengeSnapshot: Sendable {
    /// Of each gateway, by host.
    var challenges: [[String: Challenge]] = []
    /// The processes of the gateways.
    var runs: [UInt64] = []
    var hosts: Set<String> = []
    /// The accounts of the gateways that cannot tell their challenges, by name.
    var absentThumbprints: [String: String] = [:]

    /// What to answer to a challenge, or to a `ChallengeTest`.
    func answer(to token: String, at host: String) -> String? {
        if token.hasPrefix(ChallengeTest.tokenPrefix) {
            let run = UInt64(token.dropFirst(ChallengeTest.tokenPrefix.count), radix: 36) ?? 0
            return runs.contains(run) ? token : nil
        }
        if let known = challenges.compactMap({ $0[host] }).first(where: { $0.token == token }) {
            return known.answer
        }
        // The CA may reach this gateway with the challenge of another side of a partition.
        let names = absentThumbprints.keys.sorted()
        guard hosts.contains(host), let owner = Ownership(of: host).ranking(1, of: names).first
        else { return nil }
        return absentThumbprints[names[owner]].map {
            Challenge(token: token, thumbprint: $0).answer
        }
    }
}
