// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Names one instance of a service in the cluster.
package struct InstanceKey: Hashable, Sendable {
    package let member: String
    /// `nil` if the member chooses the instance.
    package let id: InstanceID?
    /// The hash of both.
    package let digest: Int
    /// Where a `Balancer` has its record of the instance; no part of the key's value.
    package internal(set) var slot: Int = .max

    package init(_ member: String, _ id: InstanceID? = nil) {
        self.member = member
        self.id = id
        digest = member.hashValue ^ id.hashValue
    }

    package static func == (one: InstanceKey, other: InstanceKey) -> Bool {
        one.digest == other.digest && one.member == other.member && one.id == other.id
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(digest) }
}

/// The instances of one service that may get requests, prepared for the draws of a `Balancer`.
package struct Candidates: Sendable {
    package struct Instance: Equatable, Sendable {
        package fileprivate(set) var key: InstanceKey
        let weight: Int
        /// When the instance became healthy; another value ends its ejection.
        let since: Int64

        package init(
            _ key: InstanceKey,
            weight: Int = ServiceOffer.standardWeight,
            since: Int64 = 0
        ) {
            self.key = key
            self.weight = max(1, weight)
            self.since = since
        }

        package init(_ offer: ServiceOffer, at member: String) {
            self.init(
                InstanceKey(member, offer.id),
                weight: offer.weight,
                since: offer.sinceUnixSeconds
            )
        }
    }

    /// The heaviest first.
    package private(set) var all: [Instance]
    /// The instances whose checks time out.
    package private(set) var stalled: Set<InstanceKey> = []
    /// The ranges of `all` with equal weights, each with the sum of all weights up to its end.
    private var groups: [(range: Range<Int>, total: Int)] = []

    package init(_ instances: [Instance]) {
        all = instances.sorted { $0.weight > $1.weight }
        var start: Int = 0
        var total: Int = 0
        for index in all.indices {
            total += all[index].weight
            guard index + 1 == all.count || all[index + 1].weight != all[index].weight else {
                continue
            }
            groups.append((start..<index + 1, total))
            start = index + 1
        }
    }

    /// Takes the healthy HTTP or TCP instances, or the busy ones if none is healthy.
    package init(offers: [(member: String, offer: ServiceOffer)], isTCP: Bool = false) {
        func instances(_ state: ServiceState) -> [Instance] {
            offers.filter { $1.state == state && ($1.scheme == .tcp) == isTCP }.map {
                Instance($1, at: $0)
            }
        }
        let healthy: [Instance] = instances(.healthy)
        let busy: [Instance] = instances(.failing(.busy))
        self.init(healthy.isEmpty ? busy : healthy)
        stalled = Set((busy + instances(.failing(.timeout))).map(\.key))
    }

    package var isEmpty: Bool { all.isEmpty }

    mutating func assignSlots(_ slot: (InstanceKey) -> Int) {
        for index in all.indices { all[index].key.slot = slot(all[index].key) }
    }

    /// Returns the matching instances, or all if none matches.
    package func preferring(_ matches: (Instance) -> Bool) -> Candidates {
        let preferred: [Instance] = all.filter(matches)
        return preferred.isEmpty ? self : Candidates(preferred)
    }

    package func without(_ tried: [InstanceKey]) -> Candidates {
        Candidates(all.filter { !tried.contains($0.key) })
    }

    /// Draws the index of an instance by weight, and of a rival of the same weight if there is one.
    ///
    /// A rival of another weight would shift the shares: an idle canary wins every comparison.
    func draw(_ random: inout SplitMix64) -> (first: Int, rival: Int?)? {
        guard let total = groups.last?.total else { return nil }
        let ticket: Int = random.index(below: total)
        guard let range = groups.first(where: { ticket < $0.total })?.range else { return nil }
        let index: Int = random.index(below: range.count)
        guard range.count > 1 else { return (range.lowerBound, nil) }
        let other: Int = (index + 1 + random.index(below: range.count - 1)) % range.count
        return (range.lowerBound + index, range.lowerBound + other)
    }

    /// Finds the instance of a sticky request by rendezvous hashing, first the member.
    ///
    /// So a key stays at its member when a deploy gives the instances there new ids.
    func owner(by score: (String) -> UInt64) -> Instance? {
        var weights: [String: Int] = [:]
        for instance in all { weights[instance.key.member, default: 0] += instance.weight }
        let member: String? = weights.map { ($0.key, Bid(score: score($0.key), weight: $0.value)) }
            .max { $0.1 < $1.1 }?.0
        return all.filter { $0.key.member == member }
            .map { ($0, Bid(score: score("/" + ($0.key.id?.text ?? "")), weight: $0.weight)) }
            .max { $0.1 < $1.1 }?.0
    }
}

/// A score of rendezvous hashing that wins in proportion to its weight.
private struct Bid: Comparable {
    let score: UInt64
    let weight: Int

    static func < (one: Bid, other: Bid) -> Bool {
        one.weight == other.weight ? one.score < other.score : one.rank < other.rank
    }

    /// The logarithm of the score as a fraction, divided by the weight.
    ///
    /// The series of 2 artanh gives the same result on every machine, unlike a library's `log`.
    private var rank: Double {
        let fraction: Double = (Double(score) + 1) / 0x1p64
        let mantissa: Double = fraction.significand / 2
        let base: Double = (mantissa - 1) / (mantissa + 1)
        var sum: Double = 0
        var power: Double = base
        for divisor in stride(from: 1.0, through: 15, by: 2) {
            sum += power / divisor
            power *= base * base
        }
        return (2 * sum + Double(fraction.exponent + 1) * 0.693_147_180_559_945) / Double(weight)
    }
}
