// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Decides what one gateway does next for the certificate of one host.
///
/// A renewal is due when the CA suggests it to any gateway, or after two thirds of the
/// certificate's lifetime, which ends with its issuer's at the latest. A gateway that finds a
/// renewed certificate due immediately has a clock that is ahead, and leaves the host to the others
/// for up to 72 hours. docs/internals/formats.md#one-order has the steps of an order.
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

    /// The earliest time at which any holder wants the certificate replaced; `nil` without one.
    package var renewal: Int64? {
        peers.values.reduce(own.renewal) { earliest, peer in
            guard peer.certificate?.fingerprint == own.certificate?.fingerprint else {
                return earliest
            }
            return earliest.map { min($0, peer.renewal ?? .max) }
        }
    }

    package func action(at now: Int64) -> Action {
        if let source = source(at: now) { return .fetch(from: source) }
        if own.orderingSince != nil { return .awaitOrder(of: name) }
        if let renewal, now < renewal { return .rest(until: renewal) }
        if let rival { return .awaitOrder(of: rival) }
        let history = history
        // A gateway that has finalized an order keeps the turn, or two certificates would come.
        let resuming =
            peers.filter { $1.hasOrder == true }.keys + (own.hasOrder == true ? [name] : [])
        // Otherwise the next gateway tries after a failure, since the cause may be at the first.
        let names = (resuming.isEmpty ? peers.keys + [name] : resuming).sorted()
        let ranking = Ownership(of: own.host).ranking(names.count, of: names)
        let owner = names[ranking[history.failures % names.count]]
        let next = history.nextOrder(isResumed: !resuming.isEmpty)
        return now < next ? .pause(until: next, owner: owner) : .order(by: owner)
    }

    /// Another gateway that claims the right to order.
    var rival: String? { peers.filter { $1.orderingSince != nil }.keys.min() }

    /// When another gateway last began an order for an operator's request.
    var rivalRequest: Int64? {
        peers.values.filter { $0.isRequested == true }.compactMap(\.orderingSince).max()
    }

    /// Whether that order is so young that a further request is only a repetition.
    func hasRecentRequest(at now: Int64) -> Bool {
        rivalRequest.map { now - $0 < HostState.Claim.repetitionTime } ?? false
    }

    /// The gateway with the newest valid certificate, unless that is the deciding one.
    func source(at now: Int64) -> String? {
        var best: (name: String?, certificate: CertificateSummary?) = (nil, own.certificate)
        for (name, entry) in peers.sorted(by: { $0.key < $1.key }) {
            guard let offered = entry.certificate, offered.supersedes(best.certificate),
                offered.isValid(at: now)
            else { continue }
            best = (name, offered)
        }
        return best.name
    }
}
