// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import ServiceRouting

/// Turns the counts of requests and flaps into facts.
extension TrafficFacts {
    /// `clock` is the time of the snapshot in milliseconds since 1970.
    init(_ seen: TrafficSnapshot, clock: Int64) {
        self.init()
        let failing = seen.table.tallies.filter { $1.watch.failingTime(at: seen.time) != nil }
        for (key, tally) in failing.sorted(by: { $0.key < $1.key }) {
            // An instance that is not healthy was taken out, or has a finding of its own.
            guard let time = tally.watch.failingTime(at: seen.time),
                key.instance == nil || seen.healthy.contains(key)
            else { continue }
            let minute: RequestStatistics = tally.lastMinute(at: seen.time)
            let latest: [RequestFailure] = tally.watch.latest
            var found = Failures(
                minute.failures,
                of: minute.requests,
                codes: Set(latest.map(\.code)).sorted(),
                since: clock - time.nanoseconds / 1_000_000
            )
            found.calm = tally.watch.calmTime(at: seen.time) ?? .zero
            found.successes = tally.watch.hasStreak(at: seen.time) ? 0 : tally.watch.successes
            found.isServiceUp = seen.healthy.contains { $0.service == key.service }
            found.reasons = latest.filter { !found.isOutdated($0.code) }
                .compactMap(\.reason?.sentence)
            found.hasBadResponse = latest.contains { $0.reason?.isInResponse == true }
            found.instance = key.instance.map(Self.label)
            failures[key.service.text, default: []].append(found)
        }
        flaps = seen.flaps.entries.sorted { $0.key < $1.key }.compactMap { key, entry in
            guard entry.isFlapping, let at = key.instance else { return nil }
            let calm: Duration = seen.time - entry.lastChange
            return (key.service.text, at.member, Self.label(at), entry.failures.count, calm)
        }
    }

    private static func label(_ instance: InstanceKey) -> String {
        instance.id.map { "\(instance.member)/\($0)" } ?? instance.member
    }
}
