// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor

/// What a service has to know of its host name.
package struct NameFacts: Equatable, Sendable {
    /// The address of each server, by its slot; see `AddressSlots`.
    package var servers: [Int: SocketAddress] = [:]
    package var hasExcess: Bool = false
    /// Whether no lookup has had an answer for some seconds, so that `servers` may be outdated.
    package var isUnconfirmed: Bool = false
}

/// The lookups of one host name: what they have found, and when the next one may begin.
///
/// A record's TTL counts for nothing: Docker gives 600 s to an address that may last for a second.
struct NameLookups: Sendable {
    struct Ended: Sendable {
        let start: Instant
        let end: Instant
        let failure: HostLookup.Failure?
    }

    /// The time between two lookups in the long run.
    static let interval: Duration = .milliseconds(200)
    /// How long a connection waits for a lookup, if it may take the known addresses instead.
    static let patience: Duration = .milliseconds(500)
    /// A resolver that takes longer is not Docker's, whose addresses change hands within a second.
    private static let nearTime: Duration = .milliseconds(25)
    /// So many such lookups in a row are no accident of a busy machine.
    private static let distantLookups: Int = 3
    /// Lookups that may follow each other at once.
    private static let burst: Int = 5
    /// How long the resolver may be silent before the operator is told.
    private static let silenceTime: Duration = .seconds(5)

    private let isOneHost: Bool
    private(set) var slots = AddressSlots()
    private var rotation = AnswerRotation()
    /// The start of the lookup that is under way.
    private(set) var running: Instant?
    private(set) var last: Ended?
    /// The start of the first lookup since the resolver's last answer.
    private var silentSince: Instant?
    /// The latest lookups that have found addresses after more than `nearTime`.
    private var lateLookups: Int = 0
    /// When the lookups so far would have ended at one in each `interval`.
    private var paidUntil: Instant?

    init(of host: String) { isOneHost = host == "localhost" || host.hasSuffix(".localhost") }

    /// The earliest start of the next lookup.
    func nextStart(from now: Instant) -> Instant {
        max(now, paidUntil.map { $0 - Self.interval * (Self.burst - 1) } ?? now)
    }

    mutating func begin(at now: Instant) {
        running = now
        silentSince = silentSince ?? now
        paidUntil = max(paidUntil ?? now, now) + Self.interval
    }

    /// A name that is gone loses its addresses; a resolver that fails leaves them as they are.
    mutating func end(with result: Resolver.Answer, isGone: Bool, at now: Instant) {
        guard let start = running.take() else { return }
        switch result {
        case .success(let found):
            last = Ended(start: start, end: now, failure: nil)
            lateLookups = now - start > Self.nearTime ? lateLookups + 1 : 0
            slots.assign(rotation.steady(found, at: now), isOneHost: isOneHost)
        case .failure(let failure):
            last = Ended(start: start, end: now, failure: failure)
            guard isGone else { return }
            slots.assign(rotation.steady([], at: now))
        }
        silentSince = nil
    }

    mutating func noteRefusal(in slot: Int?) { rotation.distrust(slots.addresses(in: slot)) }

    /// Whether it is of no use to wait for a lookup.
    func isSlow(at now: Instant) -> Bool {
        if lateLookups >= Self.distantLookups { return true }
        if let running, running + Self.patience <= now { return true }
        return last.map { $0.failure != nil || $0.start + Self.patience <= $0.end } == true
    }

    func facts(at now: Instant) -> NameFacts {
        NameFacts(
            servers: slots.servers,
            hasExcess: slots.hasExcess,
            isUnconfirmed: silentSince.map { $0 + Self.silenceTime <= now } == true
        )
    }
}

/// Decides whether a new connection may go to the addresses that a name had at its last lookup.
///
/// A container that ends leaves its address to the next one, which may be another application at
/// the same port. So a connection needs a lookup of its own, or the last one if the rate allows no
/// other. That lookup must have begun after the server last refused or closed a connection.
///
/// That rule alone would stop a server that is well while the resolver is silent. So the addresses
/// then stay in use, for as long as the server is seen to be the same: it has refused no
/// connection, and after a close it has accepted a probe at once.
struct AddressTrust: Sendable {
    enum Verdict: Equatable, Sendable {
        case granted
        /// Granted by an earlier lookup; another one should begin.
        case provisional
        case needsLookup
        /// With the resolver's message.
        case denied(String)
    }

    /// Can go from each case to each other one.
    private enum Server: Sendable {
        case listens
        /// The server has closed a connection, and may have ended.
        case hasClosed
        case refuses
    }

    private var server: Server = .listens
    /// The time of the last refusal or close.
    private var doubtedAt: Instant = .origin

    mutating func noteConnection() { server = .listens }

    mutating func noteClose(at now: Instant) {
        if server == .listens { server = .hasClosed }
        doubtedAt = now
    }

    mutating func noteRefusal(at now: Instant) {
        server = .refuses
        doubtedAt = now
    }

    /// Whether a close is explained by neither a lookup nor a connection.
    func needsProbe(_ lookups: NameLookups) -> Bool {
        server == .hasClosed
            && lookups.last.map { $0.failure == nil && doubtedAt <= $0.start } != true
    }

    /// - `askedAt`: since when the connection has waited for this verdict.
    func judge(
        _ lookups: NameLookups,
        hasAddresses: Bool,
        isCheck: Bool,
        askedAt: Instant,
        at now: Instant
    ) -> Verdict {
        let isTrusted: Bool = hasAddresses && server == .listens
        if isTrusted, isCheck { return .granted }
        let age: Duration = lookups.nextStart(from: now) > now ? NameLookups.interval : .zero
        let recent: NameLookups.Ended? = lookups.last.flatMap {
            doubtedAt <= $0.start && askedAt <= $0.end + age ? $0 : nil
        }
        if let recent, recent.failure == nil {
            return hasAddresses ? .granted : .denied("it has lost this address")
        }
        if isTrusted, lookups.isSlow(at: now) { return .provisional }
        // After a close, the probe is still to decide.
        guard let failure = recent?.failure, !hasAddresses || server == .refuses else {
            return .needsLookup
        }
        return .denied(failure.description)
    }
}
