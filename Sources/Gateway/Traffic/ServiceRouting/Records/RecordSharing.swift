// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Decides which records a node fetches, keeps and passes on; `RecordDriver` makes its calls.
///
/// A member's tags have 512 bytes, which is too little for a list of many instances. So gossip
/// carries only the version of that list, the member's *record*. A node fetches a version that it
/// lacks, and is silent otherwise. It may get the record from another node than its owner, so that
/// the owner does not have to answer the whole cluster. For example, when a member adds an instance
/// with tags, its tag names a new version, and each node fetches that once. Call `advance(to:)`
/// after each change.
package struct RecordSharing: Sendable {
    package struct Fetch: Equatable, Sendable {
        package let request: RecordRequest
        /// The member to call.
        package let source: String
    }

    package enum Output: Sendable {
        /// Each fetch must end with `receive`, within `callTimeout`.
        case fetch(Fetch)
        case reply(RecordReply, call: UInt64)
        case changed(member: String, CachedServiceRecord)
    }

    package static let callTimeout: Duration = .seconds(3)
    /// Bytes of memory for the records of all members, by `ServiceRecord.footprint`.
    package static let memoryLimit: Int = 128 << 20

    /// How long a call waits for a record that this node lacks.
    private static let holdTime: Duration = .seconds(1)
    /// Calls that wait; further ones get `missing` at once.
    private static let waitingLimit: Int = 4_096
    /// Fetches at once.
    private static let fetchLimit: Int = 32
    /// The same for records that calls wait for; with one limit, busy nodes would block each other.
    private static let urgentFetchLimit: Int = 256
    /// Members that serve no records, and are tried before the owner itself is asked.
    private static let unsupportedLimit: Int = 8
    /// Failed fetches after which a record is `late`.
    private static let lateAfter: Int = 3
    private static let backoff = Backoff(.milliseconds(50), atMost: .seconds(10))

    private struct Entry: Sendable {
        var announced: RecordVersion
        var isPresent: Bool = true
        var held = CachedServiceRecord()
    }

    /// The search for one record.
    private struct Search: Sendable {
        var fetch: Fetch?
        var notBefore: Instant = .origin
        var failures: Int = 0
        var misses: Int = 0
        var unsupported: Int = 0
    }

    private struct Waiter: Sendable {
        let call: UInt64
        let version: RecordVersion
        let deadline: Instant
    }

    package private(set) var nextDeadline: Instant?
    private let name: String
    private var freeBytes: Int
    private var own: ServiceRecord?
    private var sources = RecordSources()
    private var entries: [String: Entry] = [:]
    private var searches: [String: Search] = [:]
    private var waiters: [String: [Waiter]] = [:]
    private var waiting: Int = 0
    private var fetching: Int = 0
    private var outputs: [Output] = []

    package init(name: String, memory: Int = Self.memoryLimit) {
        self.name = name
        freeBytes = memory
    }

    // MARK: What gossip says

    /// Takes the live members with lanes, this node too, sorted by the bytes of their names.
    package mutating func setRing(_ names: [String]) { sources.ring = names }

    /// Replaces this node's record; do so before the tag names it.
    package mutating func publish(_ record: ServiceRecord) { own = record }

    /// Notes the version in another member's tag; `nil` if it has no stamp, or is forgotten.
    package mutating func hear(_ version: RecordVersion?, of member: String, isPresent: Bool = true)
    {
        if let former = entries[member]?.announced, version?.hasRun(of: former) != true {
            hold(CachedServiceRecord(), of: member)
            (entries[member], searches[member]) = (nil, nil)
        }
        guard let version else { return }
        var entry: Entry = entries[member] ?? Entry(announced: version)
        let isNews: Bool = entry.announced != version
        entry.announced = version
        entry.isPresent = isPresent
        entries[member] = entry
        if !isPresent || entry.held.record?.version.covers(version) == true {
            searches[member] = nil
        } else if isNews || searches[member] == nil && entry.held.fault != .malformed {
            searches[member, default: Search()].notBefore = .origin
        }
    }

    // MARK: Calls of other nodes

    /// Takes a call, which gets exactly one `reply`.
    package mutating func take(_ request: RecordRequest, call: UInt64, at now: Instant) {
        if let reply = reply(to: request) { return outputs.append(.reply(reply, call: call)) }
        guard waiting < Self.waitingLimit else {
            return outputs.append(.reply(.missing, call: call))
        }
        waiting += 1
        waiters[request.member, default: []]
            .append(Waiter(call: call, version: request.version, deadline: now + Self.holdTime))
    }

    /// `nil` if the record may still come.
    private func reply(to request: RecordRequest) -> RecordReply? {
        let entry: Entry? = entries[request.member]
        let record: ServiceRecord? = request.member == name ? own : entry?.held.record
        if let record, record.version.covers(request.version) { return .record(record) }
        guard request.member != name else { return .missing }
        let isRejected: Bool = entry?.held.fault == .malformed && searches[request.member] == nil
        return isRejected && entry?.announced == request.version ? .rejected : nil
    }

    private mutating func answerWaiters(for member: String, at now: Instant) {
        for waiter in waiters.removeValue(forKey: member) ?? [] {
            let reply: RecordReply? = reply(to: RecordRequest(of: member, waiter.version))
            if reply == nil, now < waiter.deadline {
                waiters[member, default: []].append(waiter)
            } else {
                waiting -= 1
                outputs.append(.reply(reply ?? .missing, call: waiter.call))
            }
        }
    }

    // MARK: Fetching

    package mutating func receive(_ reply: RecordReply, to fetch: Fetch, at now: Instant) {
        fetching -= 1
        let member: String = fetch.request.member
        guard searches[member]?.fetch == fetch, let entry = entries[member] else { return }
        searches[member]?.fetch = nil
        let isOwner: Bool = fetch.source == member
        switch reply {
        case .record(let record) where record.version.covers(fetch.request.version):
            accept(record, of: member, entry, at: now)
        case .malformed where isOwner, .rejected:
            hold(CachedServiceRecord(fault: .malformed), of: member)
            if entry.announced == fetch.request.version { searches[member] = nil }
        case .unsupported where !isOwner:
            sources.avoid(fetch.source, for: .seconds(3_600), at: now)
            searches[member]?.unsupported += 1
        case .missing:
            searches[member]?.misses += 1
            retry(member, entry, at: now)
        case .record, .malformed, .unsupported, .failed:
            sources.avoid(fetch.source, for: .seconds(30), at: now)
            retry(member, entry, at: now)
        }
        answerWaiters(for: member, at: now)
    }

    private mutating func accept(
        _ record: ServiceRecord,
        of member: String,
        _ entry: Entry,
        at now: Instant
    ) {
        let needed: Int = record.footprint - (entry.held.record?.footprint ?? 0)
        if needed > freeBytes {
            for absent in entries.filter({ !$1.isPresent }).keys.sorted() where needed > freeBytes {
                hold(CachedServiceRecord(), of: absent)
            }
        }
        guard needed <= freeBytes else {
            searches[member] = Search(notBefore: now + .seconds(60))
            return hold(CachedServiceRecord(fault: .noRoom), of: member)
        }
        hold(CachedServiceRecord(record), of: member)
        searches[member] = record.version.covers(entry.announced) ? nil : Search()
    }

    private mutating func retry(_ member: String, _ entry: Entry, at now: Instant) {
        guard var search = searches[member] else { return }
        search.notBefore = now + Self.backoff.pause(after: search.failures)
        search.failures = search.failures + 1
        search.unsupported = 0
        searches[member] = search
        guard search.failures >= Self.lateAfter else { return }
        hold(CachedServiceRecord(entry.held.record, fault: .late), of: member)
    }

    private mutating func hold(_ held: CachedServiceRecord, of member: String) {
        guard let former = entries[member]?.held, former != held else { return }
        freeBytes += (former.record?.footprint ?? 0) - (held.record?.footprint ?? 0)
        entries[member]?.held = held
        outputs.append(.changed(member: member, held))
    }

    /// Ends the waits and begins the fetches that are due, and returns all that is to be done.
    package mutating func advance(to now: Instant) -> [Output] {
        for member in waiters.filter({ $1[0].deadline <= now }).keys.sorted() {
            answerWaiters(for: member, at: now)
        }
        var next: Instant = waiters.values.reduce(.distantFuture) { min($0, $1[0].deadline) }
        var due: [(failures: Int, member: String)] = []
        // Refilling only at half the limit spares a node that joins a sort for each record.
        let refills: Bool = fetching <= Self.fetchLimit / 2
        for (member, search) in searches where search.fetch == nil {
            if search.notBefore > now {
                next = min(next, search.notBefore)
            } else if refills || waiters[member] != nil {
                due.append((search.failures, member))
            }
        }
        for (_, member) in due.sorted(by: <) { fetch(member, at: now) }
        nextDeadline = next == .distantFuture ? nil : next
        return exchange(&outputs, with: [])
    }

    private mutating func fetch(_ member: String, at now: Instant) {
        guard fetching < (waiters[member] == nil ? Self.fetchLimit : Self.urgentFetchLimit),
            let search = searches[member], let version = entries[member]?.announced
        else { return }
        let source: String =
            search.unsupported >= Self.unsupportedLimit
            ? member : sources.source(for: member, from: name, misses: search.misses, at: now)
        let fetch = Fetch(request: RecordRequest(of: member, version), source: source)
        searches[member]?.fetch = fetch
        fetching += 1
        outputs.append(.fetch(fetch))
    }
}
