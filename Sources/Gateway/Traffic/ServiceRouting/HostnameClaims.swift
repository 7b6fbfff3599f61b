// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Which service has announced each hostname first, as gateways keep it and tell each other.
///
/// A claim outlasts the instances that have announced it, and ends only when its service is
/// retired. Tables can be merged in any order and any number of times, so a gateway that was away
/// neither misses a claim nor brings a retired one back. No clock has to be right for that: a
/// gateway adds no claim to a hostname that has one, and a retirement counts by its round.
package struct HostnameClaims: Equatable, Sendable {
    package struct Claim: Hashable, Sendable {
        package let host: String
        package let service: ServiceName

        package init(_ host: String, by service: ServiceName) {
            (self.host, self.service) = (host, service)
        }
    }

    /// Can go from live to retired, and from there to live in the next round.
    private struct State: Equatable, Sendable {
        var round: UInt32 = 0
        var isRetired: Bool = false
        /// When a gateway has made or retired the claim, in milliseconds since 1970.
        var time: Int64

        /// Of two gateways' times for one state, the earlier counts.
        func replaces(_ other: State) -> Bool {
            (round, isRetired ? 1 : 0, other.time) > (other.round, other.isRetired ? 1 : 0, time)
        }
    }

    /// The hostnames of all services; as for each one, those retired within a week count too.
    ///
    /// So no client can cause more orders of certificates by retiring its service again and again.
    package static let limit: Int = 250
    private static let week: Int64 = 7 * 86_400_000
    /// Claims that are kept; the oldest retired ones go first.
    private static let storedLimit: Int = 1_000

    private var states: [Claim: State] = [:]

    package init() {}

    package var isEmpty: Bool { states.isEmpty }

    /// The claim that holds for each hostname, the oldest first.
    package var owners: [Claim] {
        var hosts: Set<String> = []
        let all: [Claim] = sorted.filter { !$0.state.isRetired }.map(\.claim)
        return Array(all.filter { hosts.insert($0.host).inserted }.prefix(Self.limit))
    }

    /// The last claim to each hostname that has no owner now.
    package var formerOwners: [Claim] {
        var hosts = Set<String>(owners.map(\.host))
        return sorted.reversed().map(\.claim).filter { hosts.insert($0.host).inserted }
    }

    private var sorted: [(claim: Claim, state: State)] {
        states.map { ($0, $1) }.sorted {
            ($0.state.time, $0.claim.service, $0.claim.host)
                < ($1.state.time, $1.claim.service, $1.claim.host)
        }
    }

    /// Gives each hostname that has no owner to the first of these claims that the limits allow.
    package mutating func add(_ announced: [Claim], at now: Int64) {
        var owned = Set<String>(owners.map(\.host))
        var counted = Set<Claim>(states.filter { !$1.isRetired || now - $1.time < Self.week }.keys)
        var counts: [ServiceName: Int] = Dictionary(counted.map { ($0.service, 1) }) { $0 + $1 }
        for claim in announced where !owned.contains(claim.host) {
            if !counted.contains(claim) {
                guard counted.count < Self.limit,
                    counts[claim.service, default: 0] < ServiceOffer.hostnameLimit
                else { continue }
                counted.insert(claim)
                counts[claim.service, default: 0] += 1
            }
            owned.insert(claim.host)
            guard states[claim]?.isRetired != false else { continue }
            states[claim] = State(round: states[claim].map { $0.round &+ 1 } ?? 0, time: now)
        }
        trim()
    }

    /// Ends the claims of a service, except those that it still announces; returns their hostnames.
    package mutating func retire(_ service: ServiceName, except kept: Set<Claim>, at now: Int64)
        -> [String]
    {
        let ended = states.filter { $0.service == service && !$1.isRetired && !kept.contains($0) }
        for (claim, state) in ended {
            states[claim] = State(round: state.round, isRetired: true, time: now)
        }
        return ended.keys.map(\.host).sorted()
    }

    package mutating func merge(_ other: HostnameClaims) {
        states.merge(other.states) { own, theirs in theirs.replaces(own) ? theirs : own }
        trim()
    }

    private mutating func trim() {
        guard states.count > Self.storedLimit else { return }
        let all = sorted
        let ranked = all.filter { !$0.state.isRetired } + all.reversed().filter(\.state.isRetired)
        states = Dictionary(uniqueKeysWithValues: ranked.prefix(Self.storedLimit).map { ($0, $1) })
    }

    // MARK: Text

    /// Lines like `claim blog.example.com blog 0 1799413662000`; `retired` begins the others.
    package var lines: [String] {
        sorted.map {
            "\($1.isRetired ? "retired" : "claim") \($0.host) \($0.service) \($1.round) \($1.time)"
        }
    }

    /// Skips all other lines.
    package init(text: String) {
        for line in text.textLines {
            let words: [String] = line.parts(separatedBy: " ", atMost: 6)
            guard words.count >= 5, ["claim", "retired"].contains(words[0]),
                ServiceOffer.isHostname(words[1]), let service = ServiceName(words[2]),
                let round = UInt32(words[3]), let time = Int64(words[4]), time >= 0
            else { continue }
            states[Claim(words[1], by: service)] =
                State(round: round, isRetired: words[0] == "retired", time: time)
        }
        trim()
    }
}
