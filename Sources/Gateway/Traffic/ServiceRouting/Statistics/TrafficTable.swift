// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Names a service as a whole, or one of its instances.
package struct TrafficKey: Hashable, Comparable, Sendable {
    package let service: ServiceName
    package let instance: InstanceKey?

    package init(_ service: ServiceName, _ instance: InstanceKey? = nil) {
        self.service = service
        self.instance = instance
    }

    package static func < (one: Self, other: Self) -> Bool {
        guard one.service == other.service else { return one.service < other.service }
        return (one.instance?.member ?? "", one.instance?.id?.text ?? "")
            < (other.instance?.member ?? "", other.instance?.id?.text ?? "")
    }
}

/// Names a published site: a host, perhaps with a prefix, and its service.
package struct SiteKey: Hashable, Comparable, Sendable {
    package let place: String
    package let service: ServiceName

    package init(_ place: String, _ service: ServiceName) {
        self.place = place
        self.service = service
    }

    package static func < (one: Self, other: Self) -> Bool {
        (one.place, one.service) < (other.place, other.service)
    }
}

/// One node's tallies of requests, at most `limit`.
package struct TrafficTable: Sendable {
    /// Where the table has a tally, for as long as no other comes or goes.
    package struct Bookmark: Sendable {
        fileprivate let index: [TrafficKey: RequestTally].Index
        fileprivate let layout: UInt64
    }

    package static let limit: Int = 2_500
    /// The rest is kept for services, so that many instances cannot hide a failing service.
    package static let instanceLimit: Int = 2_000
    /// How long the tally of what is gone stays, so that Prometheus gets its last counts.
    private static let retention: Duration = .seconds(120)

    package private(set) var tallies: [TrafficKey: RequestTally] = [:]
    /// Results for which no tally was free.
    package private(set) var uncounted: Int = 0
    private var lastUncounted: Instant?
    /// Grows with each change that may move the tallies.
    private var layout: UInt64 = 0

    package init() {}

    /// Returns whether requests begin to count as failing with this one.
    ///
    /// `bookmark` belongs to `key`, and saves the search for it the next time.
    package mutating func add(
        _ result: RequestResult,
        to key: borrowing TrafficKey,
        _ bookmark: inout Bookmark?,
        at now: Instant
    ) -> Bool {
        if bookmark?.layout != layout { bookmark = find(key) }
        guard let index = bookmark?.index else {
            uncounted += 1
            lastUncounted = now
            return false
        }
        return tallies.values[index].add(result, at: now)
    }

    /// Makes the tally if it is missing; `nil` at the limit.
    private mutating func find(_ key: TrafficKey) -> Bookmark? {
        let limit: Int = key.instance == nil ? Self.limit : Self.instanceLimit
        if tallies.count < limit, tallies.index(forKey: key) == nil {
            tallies[key] = RequestTally()
            layout += 1
        }
        return tallies.index(forKey: key).map { Bookmark(index: $0, layout: layout) }
    }

    /// Whether all results of the last minute were counted.
    package func isComplete(at now: Instant) -> Bool {
        lastUncounted.map { now - $0 > .seconds(60) } ?? true
    }

    /// Keeps the failures of a former process from counting against the next one.
    package mutating func forgetFailures(of key: TrafficKey) {
        guard let index = tallies.index(forKey: key) else { return }
        tallies.values[index].forgetFailures()
    }

    /// Removes idle tallies; those that are `listed` stay unless their room is needed.
    package mutating func prune(keeping listed: Set<TrafficKey>, at now: Instant) {
        let hasRoom: Bool = isComplete(at: now)
        layout += 1
        tallies = tallies.filter {
            now - $0.value.lastUse < Self.retention || hasRoom && listed.contains($0.key)
        }
    }
}

/// What a node knows of its requests at one moment, for metrics and findings.
package struct TrafficSnapshot: Sendable {
    package var table = TrafficTable()
    package var flaps = FlapTable()
    package var sites: [SiteKey: RequestTally] = [:]
    /// The visitors that have failed before they could name a site.
    package var strangers = VisitorWatch()
    /// The healthy instances of the services in `table`.
    package var healthy: Set<TrafficKey> = []
    package var time: Instant = .origin

    package init() {}
}
