// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Finds sources that send too many malformed messages, and names them for a while.
///
/// Each source has `burst` tokens. A malformed message takes one, and every `recovery` gives one
/// back; a source without tokens is in quarantine for `term`. A message of another protocol takes
/// only a part of a token: members may share their address with a health check. A source is an IPv4
/// address, or the first half of an IPv6 address, because one user often has all addresses behind
/// it.
///
/// At most `capacity` sources are remembered; a new one replaces one that is not in quarantine. The
/// driver decides what quarantine means: the source of a packet is easily forged. So a node
/// always reads what comes from a member's address, and drops other quarantined packets before it
/// decrypts them. A peer becomes a member over a stream, whose source is proven, and streams are
/// counted apart from packets. Forged packets can thus neither silence a member nor keep one out.
package struct Quarantine: Sendable {
    /// Malformed messages at once that a source may send.
    package static let burst = 64
    /// How long it takes to forget one of them.
    package static let recovery = Duration.seconds(1)
    /// How long a source stays in quarantine.
    package static let term = Duration.seconds(30)
    /// Sources remembered at once.
    package static let capacity = 1_024
    /// How many records are tried for one to replace: enough that a few sources in quarantine do
    /// not keep others out, and so few that a flood of forged sources costs little.
    private static let attempts = 8
    /// The tokens of a source, in parts.
    private static let allParts = burst * Weight.malformed.rawValue

    /// What a message takes from its source, in parts of a token.
    package enum Weight: Int {
        /// The first bytes showed that the message is not of memberlist, such as an HTTP request.
        case foreign = 1
        /// The message had to be decoded, decrypted or waited for.
        case malformed = 16
    }

    private struct Record {
        /// Parts of tokens.
        var left: Int
        /// The time up to which recovered tokens are counted.
        var since: Instant
        /// Later than `since` only while the source is in quarantine.
        var until: Instant
    }

    private var records: [AddressBytes: Record] = [:]
    /// The keys of `records`, in no set order.
    private var places: [AddressBytes] = []
    /// The last place tried by `admit`.
    private var hand = 0
    /// Sources in quarantine, those included whose term has ended unnoticed.
    private var inside = 0

    package init() {}

    package var isEmpty: Bool { records.isEmpty }
    package var count: Int { records.count }

    /// The number of sources in quarantine.
    package func quarantined(at now: Instant) -> Int {
        inside == 0 ? 0 : records.values.count { $0.until > now }
    }

    /// Whether `source` is in quarantine.
    package func holds(_ source: AddressBytes, at now: Instant) -> Bool {
        guard inside > 0, let record = records[Self.key(source)] else { return false }
        return record.until > now
    }

    /// Counts a malformed message.
    ///
    /// - Returns: whether `source` is in quarantine from now on.
    package mutating func note(
        _ source: AddressBytes,
        _ weight: Weight = .malformed,
        at now: Instant
    ) -> Bool {
        let key = Self.key(source)
        guard var record = records[key] ?? admit(key, at: now) else { return false }
        if record.until > now { return false }
        if record.until > record.since { end(&record) }
        let recovered = (now - record.since).nanoseconds / Self.recovery.nanoseconds
        if recovered > 0 {
            let missing = Self.allParts - record.left
            let parts = min(Self.burst, Int(recovered)) * Weight.malformed.rawValue
            record.left += min(missing, parts)
            record.since = now
        }
        record.left -= weight.rawValue
        let isTooMuch = record.left <= 0
        if isTooMuch {
            record.left = 0
            record.since = now
            record.until = now + Self.term
            inside += 1
        }
        records[key] = record
        return isTooMuch
    }

    /// Forgets one source.
    package mutating func release(_ source: AddressBytes) {
        guard !records.isEmpty else { return }
        let key = Self.key(source)
        guard let record = records.removeValue(forKey: key) else { return }
        if record.until > record.since { inside -= 1 }
        if let place = places.firstIndex(of: key) {
            places.swapAt(place, places.count - 1)
            places.removeLast()
        }
    }

    /// Forgets all sources.
    package mutating func releaseAll() { self = Quarantine() }

    /// Ends the quarantine of a source, which gets half of its tokens back.
    private mutating func end(_ record: inout Record) {
        inside -= 1
        record.left = Self.allParts / 2
        record.since = record.until
    }

    /// A record for a new source; `nil` if all places are taken by sources in quarantine.
    private mutating func admit(_ key: AddressBytes, at now: Instant) -> Record? {
        let record = Record(left: Self.allParts, since: now, until: now)
        guard places.count >= Self.capacity else {
            places.append(key)
            return record
        }
        for _ in 0..<Self.attempts {
            hand = (hand + 1) % places.count
            guard let other = records[places[hand]], other.until <= now else { continue }
            if other.until > other.since { inside -= 1 }
            records[places[hand]] = nil
            places[hand] = key
            return record
        }
        return nil
    }

    /// The part of an address that counts as one source.
    private static func key(_ address: AddressBytes) -> AddressBytes {
        let plain = address.unmapped
        guard let (high, _) = plain.ipv6Halves else { return plain }
        return AddressBytes(ipv6High: high, low: 0)
    }

    /// Traps if something does not hold that must hold between any two calls.
    package func checkInvariants() {
        precondition(places.count == records.count, "\(places.count) of \(records.count) placed")
        precondition(records.count <= Self.capacity, "\(records.count) sources")
        let ended = records.values.count { $0.until > $0.since }
        precondition(ended == inside, "\(inside) in quarantine, \(ended) counted")
    }
}
