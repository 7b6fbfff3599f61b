// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// The members that have missed a ping of this node, and what packets have said of them since.
///
/// A member that answers a ping directly is removed, so the table of a healthy cluster is empty.
struct SilentMembers {
    /// Members whose packets are watched at once; one more replaces the one that was pinged longest
    /// ago.
    static let limit = 64
    /// How often one probe is reported again because packets say something else.
    static let updates = 4

    struct Entry {
        /// Where the member says that it lives.
        let endpoint: Endpoint
        /// When the last two missed pings were noticed.
        var missedAt: Instant
        var missedBefore: Instant
        /// What the last packet has said, and when.
        var contact = MissedProbe.Contact.none
        var heardAt: Instant
        /// Whether another member lives at the address, so that its packets say nothing.
        var isShared = false
        /// The last reported probe, while packets may add to it.
        var reported: MissedProbe?
        var updates = 0

        /// What packets have said since the ping before the last.
        var recentContact: MissedProbe.Contact { heardAt >= missedBefore ? contact : .none }
    }

    private var entries: [MemberName: Entry] = [:]
    private var names: [Endpoint: MemberName] = [:]

    /// Whether packets may say something new; asked for each packet.
    var isWatching: Bool { !entries.isEmpty }
    var count: Int { entries.count }

    subscript(name: MemberName) -> Entry? { entries[name] }

    /// The watched member that lives at `endpoint`.
    func name(at endpoint: Endpoint) -> MemberName? { names[endpoint.unmapped] }

    /// The watched member that lives at `address`, if there is exactly one.
    func name(atAddress address: AddressBytes) -> MemberName? {
        let there = names.filter { $0.key.address == address }
        return there.count == 1 ? there.first?.value : nil
    }

    /// Watches a member that has missed a ping.
    mutating func miss(_ name: MemberName, at endpoint: Endpoint, now: Instant) {
        let endpoint = endpoint.unmapped
        if let entry = entries[name], entry.endpoint == endpoint {
            entries[name]?.missedBefore = entry.missedAt
            entries[name]?.missedAt = now
            return
        }
        remove(name)
        if entries.count >= Self.limit,
            let oldest = entries.min(by: { $0.value.missedAt < $1.value.missedAt })
        {
            remove(oldest.key)
        }
        if let former = names[endpoint] { remove(former) }
        entries[name] = Entry(endpoint: endpoint, missedAt: now, missedBefore: now, heardAt: now)
        names[endpoint] = name
    }

    /// Notes what a packet says of a watched member.
    ///
    /// - Returns: the last reported probe with the new contact, if that is news.
    mutating func hear(
        _ contact: MissedProbe.Contact,
        of name: MemberName,
        at now: Instant
    ) -> MissedProbe? {
        guard let entry = entries[name], !entry.isShared else { return nil }
        entries[name]?.heardAt = now
        entries[name]?.contact = contact
        guard var probe = entry.reported, probe.contact != contact, entry.updates < Self.updates
        else { return nil }
        probe.contact = contact
        probe.isUpdate = true
        entries[name]?.reported = probe
        entries[name]?.updates += 1
        return probe
    }

    /// Ignores what comes from the member's address, because another member lives there.
    mutating func share(_ name: MemberName) {
        entries[name]?.isShared = true
        entries[name]?.contact = .none
    }

    /// Notes that a missed probe is reported.
    ///
    /// - Returns: the probe with what packets have said.
    mutating func report(_ probe: MissedProbe, of name: MemberName) -> MissedProbe {
        var probe = probe
        probe.contact = entries[name]?.recentContact ?? .none
        entries[name]?.reported = probe
        if !probe.isUpdate { entries[name]?.updates = 0 }
        return probe
    }

    /// Stops adding to what was reported, because the member has contradicted it.
    mutating func refute(_ name: MemberName) { entries[name]?.reported = nil }

    /// Removes a member that has answered, has left or is forgotten.
    mutating func remove(_ name: MemberName) {
        guard let entry = entries.removeValue(forKey: name) else { return }
        if names[entry.endpoint] == name { names[entry.endpoint] = nil }
    }
}

/// The sources of the latest packets that could not be read because of their key or label.
///
/// A member may have sent such packets before it misses a ping. Sources that fall on the same place
/// replace each other, so that a flood of them costs neither memory nor time.
struct UnreadablePackets {
    private static let places = 64
    /// How long before a missed ping such a packet may have come, to explain it.
    private static let memory = Duration.seconds(10)

    private var latest: [(source: Endpoint, contact: MissedProbe.Contact, at: Instant)?] = []

    private static func place(of source: Endpoint) -> Int {
        Int(truncatingIfNeeded: UInt(bitPattern: source.hashValue) % UInt(places))
    }

    mutating func note(_ contact: MissedProbe.Contact, from source: Endpoint, at now: Instant) {
        if latest.isEmpty { latest = Array(repeating: nil, count: Self.places) }
        latest[Self.place(of: source)] = (source, contact, now)
    }

    /// What the last packet from `source` has said, unless it is too old.
    func contact(from source: Endpoint, at now: Instant) -> MissedProbe.Contact? {
        guard !latest.isEmpty, let last = latest[Self.place(of: source)], last.source == source,
            now - last.at <= Self.memory
        else { return nil }
        return last.contact
    }
}
