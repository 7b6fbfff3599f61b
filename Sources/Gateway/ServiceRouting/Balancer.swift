// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Chooses the instance of one service for each request, from what this node's requests have met.
///
/// It takes the less busy of two at random. Many nodes that all took the least busy one would
/// overrun it together.
package struct Balancer: Sendable {
    /// A healthy instance.
    package struct Candidate: Equatable, Sendable {
        package let member: String
        /// When the instance became healthy; another value ends its rest.
        package let since: Int64

        package init(_ member: String, since: Int64 = 0) {
            self.member = member
            self.since = since
        }
    }

    /// Failures in a row after which an instance rests.
    package static let failuresToRest: Int = 3
    /// The first rest; each further one without a success between is twice as long.
    package static let firstRest: Duration = .seconds(1)
    package static let longestRest: Duration = .seconds(30)
    /// How long an instance without requests is remembered.
    private static let memory: Duration = .seconds(60)

    private var records: [String: InstanceRecord] = [:]
    private var random: SplitMix64

    package init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// Whether no instance is remembered.
    package var isEmpty: Bool { records.isEmpty }

    /// Chooses an instance, which is busy with one more request until `end(at:)`.
    ///
    /// Resting instances are chosen only if no other is left.
    ///
    /// - Parameters:
    ///   - candidates: the healthy instances.
    ///   - tried: members that have had this request.
    ///   - score: for a request with a key, the score of a member; the highest wins.
    ///   - now: the present time.
    /// - Returns: the member; `nil` if all were tried.
    package mutating func begin(
        among candidates: [Candidate],
        except tried: [String] = [],
        score: ((String) -> UInt64)? = nil,
        at now: Instant
    ) -> String? {
        var chosen: Candidate?
        // The usual request takes the same time among any number of instances.
        if score == nil, tried.isEmpty {
            chosen = lessBusy(ofTwoIn: candidates, at: now, ifAwake: true)
        }
        if chosen == nil {
            let untried = candidates.filter { !tried.contains($0.member) }
            let awake = untried.filter { !record(of: $0).rests(at: now) }
            let usable = awake.isEmpty ? untried : awake
            if let score {
                chosen = usable.map { ($0, score($0.member)) }.max { $0.1 < $1.1 }?.0
            } else {
                chosen = lessBusy(ofTwoIn: usable, at: now, ifAwake: false)
            }
        }
        guard let chosen else { return nil }
        records[chosen.member, default: InstanceRecord()].begin(since: chosen.since, at: now)
        return chosen.member
    }

    /// Notes that the application has begun a response, `time` after the request.
    package mutating func responded(_ member: String, after time: Duration, at now: Instant) {
        records[member]?.succeed(after: time, at: now)
    }

    /// Notes that a request has failed at the instance.
    package mutating func failed(_ member: String, at now: Instant) {
        records[member]?.fail(at: now)
    }

    /// Lets an instance rest at once, because its member does not answer.
    package mutating func fellSilent(_ member: String, at now: Instant) {
        records[member]?.fallSilent(at: now)
    }

    /// Notes that a request of `begin` has ended, in whatever way.
    package mutating func end(at member: String) { records[member]?.open -= 1 }

    /// Forgets the instances that have had no request for a minute.
    package mutating func forgetIdle(at now: Instant) {
        records = records.filter { $0.value.open > 0 || now - $0.value.lastUse < Self.memory }
    }

    private func record(of candidate: Candidate) -> InstanceRecord {
        var record = records[candidate.member] ?? InstanceRecord()
        record.renew(since: candidate.since)
        return record
    }

    /// With `ifAwake`, returns `nil` if one of the two rests.
    private mutating func lessBusy(
        ofTwoIn candidates: [Candidate],
        at now: Instant,
        ifAwake: Bool
    ) -> Candidate? {
        guard candidates.count > 1 else { return candidates.first }
        let index = random.index(below: candidates.count)
        let offset = 1 + random.index(below: candidates.count - 1)
        let (first, second) = (candidates[index], candidates[(index + offset) % candidates.count])
        let (one, other) = (record(of: first), record(of: second))
        if ifAwake, one.rests(at: now) || other.rests(at: now) { return nil }
        return one.isBusier(than: other, at: now) ? second : first
    }
}

/// What the requests of this node have met at one instance.
private struct InstanceRecord: Sendable {
    /// How long response times count; after that a slow instance gets another chance.
    private static let timeMemory: Duration = .seconds(2)
    /// Response times count only if they differ by this factor, and by `leastGap`.
    ///
    /// Otherwise the instance beside this node would get all requests that come one by one.
    private static let leastFactor: Int64 = 3
    private static let leastGap: Int64 = 2_000_000
    /// The rest of a silent member is that of an instance which has rested so often before.
    private static let restsOfSilence: Int = 2

    var open: Int = 0
    private(set) var lastUse: Instant = .origin
    private var since: Int64 = 0
    private var failures: Int = 0
    private var rests: Int = 0
    private var restEnd: Instant = .origin
    /// The last response times in nanoseconds; the least counts, so one slow request does not.
    private var times: SIMD4<Int64> = .zero
    private var lastResponse: Instant = .origin

    func rests(at now: Instant) -> Bool { now < restEnd }

    /// Forgets the failures of an instance that has become healthy anew.
    mutating func renew(since: Int64) {
        guard since != self.since else { return }
        (self.since, failures, rests, restEnd, times) = (since, 0, 0, .origin, .zero)
    }

    mutating func begin(since: Int64, at now: Instant) {
        renew(since: since)
        open += 1
        lastUse = now
    }

    mutating func succeed(after time: Duration, at now: Instant) {
        (failures, rests, restEnd) = (0, 0, .origin)
        times = SIMD4(time.nanoseconds, times.x, times.y, times.z)
        lastResponse = now
    }

    mutating func fail(at now: Instant) {
        // Requests that were under way when the rest began must not prolong it.
        guard !rests(at: now) else { return }
        failures += 1
        guard failures >= Balancer.failuresToRest else { return }
        restEnd = now + min(Balancer.firstRest * (1 << min(rests, 8)), Balancer.longestRest)
        rests += 1
    }

    mutating func fallSilent(at now: Instant) {
        failures = Balancer.failuresToRest
        rests = max(rests, Self.restsOfSilence)
        fail(at: now)
    }

    func isBusier(than other: InstanceRecord, at now: Instant) -> Bool {
        let (own, others) = (time(at: now), other.time(at: now))
        let (less, more) = (min(own, others), max(own, others))
        guard less > 0, more / less >= Self.leastFactor, more - less >= Self.leastGap else {
            return open > other.open
        }
        return Double(open + 1) * Double(own) > Double(other.open + 1) * Double(others)
    }

    /// The usual response time in nanoseconds; 0 if it is not known.
    private func time(at now: Instant) -> Int64 {
        now - lastResponse < Self.timeMemory ? times.min() : 0
    }
}
