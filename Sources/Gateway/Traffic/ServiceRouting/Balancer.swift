// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// Chooses the instance of one service for each request, from the results of this node's requests.
///
/// It takes the less busy of two at random (the power of two choices). Many nodes that all took the
/// least busy one would overrun it together.
package struct Balancer: Sendable {
    /// How long an instance without requests is remembered.
    private static let memory: Duration = .seconds(60)
    /// Draws that may meet an ejected instance before all instances are looked at.
    private static let draws: Int = 3

    private var records: [InstanceKey: InstanceRecord] = [:]
    private var random: SplitMix64

    package init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// Whether no instance is remembered.
    package var isEmpty: Bool { records.isEmpty }

    /// Chooses an instance, which is busy with one more request until `end(at:)`.
    ///
    /// Ejected instances are chosen only if no other is left. A sticky request has a `score` for
    /// each name.
    package mutating func begin(
        among candidates: Candidates,
        score: ((String) -> UInt64)? = nil,
        at now: Instant
    ) -> InstanceKey? {
        var chosen: Candidates.Instance?
        // The usual request takes the same time among any number of instances.
        for _ in 0..<Self.draws where chosen == nil && score == nil {
            chosen = lessBusy(ofTwoIn: candidates, at: now, takesEjected: false)
        }
        if chosen == nil {
            let usable: Candidates = candidates.preferring { !record(of: $0).isEjected(at: now) }
            chosen =
                score.map(usable.owner) ?? lessBusy(ofTwoIn: usable, at: now, takesEjected: true)
        }
        return begin(at: chosen, at: now)
    }

    /// Chooses the instance that a request wants, or another if that is gone.
    ///
    /// A visitor stays at an ejected instance unless its member is silent: another visitor's errors
    /// may have ejected it, and a move would cost the session.
    package mutating func begin(
        among candidates: Candidates,
        for affinity: Affinity?,
        at now: Instant
    ) -> InstanceKey? {
        switch affinity {
        case nil: return begin(among: candidates, at: now)
        case .owner(let key): return begin(among: candidates, score: key.score, at: now)
        case .address(let key):
            let wanted = candidates.preferring { !record(of: $0).isSilent(at: now) }.owner(
                by: key.score
            )
            return begin(at: wanted, at: now)
        case .instance(let digest):
            guard let wanted = candidates.all.first(where: { digest.matches($0.key) }),
                !record(of: wanted).isSilent(at: now)
                    || candidates.all.allSatisfy({ record(of: $0).isEjected(at: now) })
            else { return begin(among: candidates, at: now) }
            return begin(at: wanted, at: now)
        }
    }

    private mutating func begin(at chosen: Candidates.Instance?, at now: Instant) -> InstanceKey? {
        guard let chosen else { return nil }
        records[chosen.key, default: InstanceRecord()].begin(since: chosen.since, at: now)
        return chosen.key
    }

    /// Notes that the application has begun a response, `time` after the request.
    package mutating func responded(
        _ key: InstanceKey,
        status: Int,
        after time: Duration,
        at now: Instant
    ) {
        switch status {
        case 502...504:
            failed(key, at: now)
            erred(key, at: now)
        case 429, 500...: erred(key, at: now)
        default: records[key]?.succeed(after: time, at: now)
        }
    }

    /// Notes that an instance could not serve a request.
    package mutating func failed(_ key: InstanceKey, at now: Instant) {
        records[key]?.fail(at: now)
    }

    /// Ejects the instances of a member at once, because it does not answer.
    package mutating func fellSilent(_ member: String, at now: Instant) {
        for key in records.keys.filter({ $0.member == member }) {
            records[key]?.fallSilent(at: now)
        }
    }

    /// Notes that a request of `begin` has ended, in whatever way.
    package mutating func end(at key: InstanceKey) { records[key]?.open -= 1 }

    /// Forgets the instances that have had no request for a minute.
    package mutating func forgetIdle(at now: Instant) {
        records = records.filter { $0.value.open > 0 || now - $0.value.lastUse < Self.memory }
    }

    /// Ejects an instance whose responses are errors clearly more often than those of the others.
    ///
    /// That stops at half of the instances: one sticky client whose requests fail everywhere would
    /// otherwise drive all traffic to the last instance.
    private mutating func erred(_ key: InstanceKey, at now: Instant) {
        records[key]?.results.add(isError: true)
        guard let own = records[key], own.results.hasManyErrors, !own.isEjected(at: now) else {
            return
        }
        var others = ResultCounts()
        var ejected: Int = 0
        var serving: Int = 0
        for (other, record) in records where other != key {
            if record.isEjected(at: now) {
                ejected += 1
            } else if record.isInUse(at: now) {
                serving += 1
                others.include(record.results)
            }
        }
        guard ejected <= serving, own.results.isClearlyWorse(than: others) else { return }
        records[key]?.ejectAsOutlier(at: now)
    }

    private func record(of candidate: Candidates.Instance) -> InstanceRecord {
        var record: InstanceRecord = records[candidate.key] ?? InstanceRecord()
        record.renew(since: candidate.since)
        return record
    }

    private mutating func lessBusy(
        ofTwoIn candidates: Candidates,
        at now: Instant,
        takesEjected: Bool
    ) -> Candidates.Instance? {
        guard candidates.all.count > 1 else { return candidates.all.first }
        guard let (first, rival) = candidates.draw(&random) else { return nil }
        let one: InstanceRecord = record(of: first)
        guard takesEjected || !one.isEjected(at: now) else { return nil }
        guard let rival else { return first }
        let other: InstanceRecord = record(of: rival)
        // An instance that fails fast is never busy, and must not win by that.
        guard takesEjected || !other.isEjected(at: now), !other.results.isWorse(than: one.results)
        else { return first }
        return one.isBusier(than: other, at: now) ? rival : first
    }
}
