// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Decides what one gateway does next for the certificate of one host.
package struct HostPlan: Sendable {
    package enum Action: Equatable, Sendable {
        /// The certificate is good until this time.
        case rest(until: Int64)
        /// This gateway has a newer certificate.
        case fetch(from: String)
        /// This gateway is at work, which may be the deciding one.
        case awaitOrder(of: String)
        /// After failures, `owner` may order again at this time.
        case pause(until: Int64, owner: String)
        /// It is this gateway's turn, which may be the deciding one.
        case order(by: String)
    }

    /// Seconds after which a gateway that still seems to order is passed over.
    private static let orderLimit: Int64 = 1_800

    private let name: String
    private let own: HostEntry
    private let peers: [String: HostEntry]

    /// `peers` are the entries of the live gateways that share their certificate for the host.
    package init(at name: String, own: HostEntry, peers: [String: HostEntry]) {
        self.name = name
        self.own = own
        self.peers = peers
    }

    /// The latest history that any of the gateways has.
    package var history: OrderHistory {
        peers.values.reduce(own.history) { $1.history.supersedes($0) ? $1.history : $0 }
    }

    /// The gateways that have the deciding one's certificate.
    package var holders: [String] {
        guard let fingerprint = own.certificate?.fingerprint else { return [] }
        return (peers.filter { $1.certificate?.fingerprint == fingerprint }.keys + [name]).sorted()
    }

    /// `renewal` is when the present certificate is to be replaced.
    package func action(renewal: Int64?, at now: Int64) -> Action {
        if let source = source(at: now) { return .fetch(from: source) }
        if own.orderingSince != nil { return .awaitOrder(of: name) }
        if let renewal, now < renewal { return .rest(until: renewal) }
        if let rival = rival(at: now) { return .awaitOrder(of: rival) }
        let history = history
        // After a failure the next gateway tries, since the cause may be at the first.
        let names = (peers.keys + [name]).sorted()
        let ranking = Ownership(of: own.host).ranking(names.count, of: names)
        let owner = names[ranking[history.failures % names.count]]
        return now < history.nextOrder
            ? .pause(until: history.nextOrder, owner: owner) : .order(by: owner)
    }

    /// Whether a gateway may order, after its claim has reached all others and they have replied.
    ///
    /// Of two that claim at once, at least one sees the other's claim in the reply, and gives up.
    package func upholdsClaim(at now: Int64) -> Bool {
        source(at: now) == nil && rival(at: now) == nil && history.nextOrder <= now
    }

    private func rival(at now: Int64) -> String? {
        peers.filter { $1.orderingSince.map { now - $0 < Self.orderLimit } == true }.keys.min()
    }

    private func source(at now: Int64) -> String? {
        var best: (name: String?, certificate: CertificateSummary?) = (nil, own.certificate)
        for (name, entry) in peers.sorted(by: { $0.key < $1.key }) {
            guard let offered = entry.certificate, offered.until > now,
                offered.supersedes(best.certificate)
            else { continue }
            best = (name, offered)
        }
        return best.name
    }
}
