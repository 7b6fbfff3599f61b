// SPDX-License-Identifier: Apache-2.0

import Findings

/// The other live gateways that have `--public-acme`, and whether this one can rely on each.
///
/// All times are seconds of the steady clock.
struct GatewayPeers: Sendable {
    typealias Failure = CertificateFacts.SharingFailure

    private struct Peer: Sendable {
        /// `nil` for a gateway that has called before its tag was known.
        var tag: String?
        /// Since when an answer is missing; `nil` after one.
        var awaitedSince: Int64?
        let firstSeen: Int64
        var failure: Failure?
        var lastExchange: Int64 = 0
        var isCalled: Bool = false
        /// Stands for its account in the answers to challenges.
        var thumbprint: String?
    }

    /// Most other gateways.
    private static let limit: Int = 64
    /// How long orders wait for a gateway that is alive and does not answer.
    private static let answerTime: Int64 = 30
    private static let exchangeInterval: Int64 = 60
    /// How long the gateways must have been the same, since those that start together join in turn.
    private static let settlingTime: Int64 = 3

    /// How long challenges are answered for a gateway that may be beyond a partition.
    private static let absenceTime: Int64 = 86_400

    private var peers: [String: Peer] = [:]
    private var absent: [String: (thumbprint: String, since: Int64)] = [:]
    private var changed: Int64 = 0

    /// Takes the tags of the live gateways, and returns the names of those that are gone.
    ///
    /// No challenge is answered for those that have `left`: their accounts may be in other hands.
    mutating func follow(_ tags: [String: String], left: Set<String>, at now: Int64) -> [String] {
        let gone = peers.filter {
            tags[$0] == nil && ($1.tag != nil || now - $1.firstSeen > Self.answerTime)
        }
        for (name, peer) in gone {
            peers[name] = nil
            if absent.count < Self.limit { absent[name] = peer.thumbprint.map { ($0, now) } }
        }
        absent = absent.filter {
            tags[$0] == nil && !left.contains($0) && now - $1.since < Self.absenceTime
        }
        for (name, tag) in tags.sorted(by: <) where peers[name]?.tag != tag {
            if let peer = peers[name], peer.tag == nil {
                peers[name]?.tag = tag
            } else if peers[name] != nil || peers.count < Self.limit {
                peers[name] = Peer(tag: tag, awaitedSince: now, firstSeen: now)
                changed = now
            }
        }
        for (name, peer) in peers where now - (peer.awaitedSince ?? now) >= Self.answerTime {
            peers[name]?.failure = .silent
        }
        return Array(gone.keys)
    }

    /// Notes a message of a gateway; returns `false` if there are too many.
    mutating func heard(
        from name: String,
        thumbprint: String?,
        failure: Failure?,
        at now: Int64
    )
        -> Bool
    {
        guard peers[name] != nil || peers.count < Self.limit else { return false }
        peers[name, default: Peer(firstSeen: now)].awaitedSince = nil
        peers[name]?.failure = failure
        peers[name]?.thumbprint = thumbprint
        return true
    }

    mutating func failed(toReach name: String, at now: Int64) {
        let since = peers[name]?.awaitedSince
        peers[name]?.awaitedSince = since ?? now
    }

    /// Begins the exchanges that are due; `hasNews` says for whom this gateway has or wants some.
    mutating func beginExchanges(at now: Int64, hasNews: (String) -> Bool) -> [String] {
        let due = peers.filter { name, peer in
            let pause = now - peer.lastExchange
            guard !peer.isCalled else { return false }
            if peer.failure == .silent || peer.failure == .otherSecret {
                return pause >= 10
            }
            if peer.awaitedSince != nil { return pause >= 1 }
            return pause >= Self.exchangeInterval || hasNews(name)
        }
        for name in due.keys {
            peers[name]?.isCalled = true
            peers[name]?.lastExchange = now
        }
        return Array(due.keys)
    }

    mutating func endExchange(with name: String) { peers[name]?.isCalled = false }

    /// Asks all gateways again, after a change of the secret or the CA.
    ///
    /// It forgets the absent ones, because a new secret may be meant to lock one out.
    mutating func reset(at now: Int64) {
        absent = [:]
        peers = peers.mapValues { Peer(tag: $0.tag, awaitedSince: now, firstSeen: $0.firstSeen) }
    }

    /// The accounts of the gateways that cannot tell their challenges, by name.
    var absentThumbprints: [String: String] {
        let silent = peers.filter { $1.failure == .silent }.compactMapValues(\.thumbprint)
        return absent.mapValues(\.thumbprint).merging(silent) { $1 }
    }

    var isEmpty: Bool { peers.isEmpty }
    var failures: [String: Failure] { peers.compactMapValues(\.failure) }
    var sharing: [String] { peers.filter { $1.failure == nil }.map(\.key) }

    /// The gateways that can answer this one's challenges.
    var reachable: [String] {
        peers.filter { $1.failure != .silent && $1.failure != .otherSecret }.map(\.key)
    }

    /// The gateways whose answer is still awaited.
    var awaited: [String] {
        peers.filter { $1.awaitedSince != nil && $1.failure != .silent }.map(\.key).sorted()
    }

    func isSettled(at now: Int64) -> Bool { now - changed >= Self.settlingTime }
}
