// SPDX-License-Identifier: Apache-2.0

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

/// The latest failed requests of each service, without their paths and clients.
package struct FailedRequests: Sendable {
    package struct Entry: Equatable, Sendable {
        /// Milliseconds since 1970.
        package let at: Int64
        /// The service, and the instance of the attempt if there was one.
        package let key: TrafficKey
        package let failure: RequestFailure
        /// The place of the site that the visitor has asked for.
        package var site: String?
        /// Whether another instance got the request afterwards.
        package var isRepeated: Bool = false

        package init(at: Int64, _ key: TrafficKey, _ failure: RequestFailure) {
            self.at = at
            self.key = key
            self.failure = failure
        }
    }

    package static let entriesOfService: Int = 10
    /// Entries in all; the service whose last failure is the oldest makes room.
    package static let limit: Int = 200
    /// Milliseconds for which a failure is shown.
    private static let memory: Int64 = 3_600_000

    /// The oldest first.
    private var entries: [ServiceName: [Entry]] = [:]

    package init() {}

    package mutating func add(_ entry: Entry) {
        let service = entry.key.service
        if entries[service] == nil, entries.count >= Self.limit / Self.entriesOfService,
            let oldest = entries.min(by: { $0.value.last?.at ?? 0 < $1.value.last?.at ?? 0 })
        {
            entries[oldest.key] = nil
        }
        if entries[service]?.count == Self.entriesOfService { entries[service]?.removeFirst() }
        entries[service, default: []].append(entry)
    }

    /// The failures of the last hour, the newest first.
    package func latest(at now: Int64) -> [Entry] {
        entries.values.flatMap { $0.reversed() }.filter { now - $0.at < Self.memory }
            .sorted { $0.at > $1.at }
    }
}
