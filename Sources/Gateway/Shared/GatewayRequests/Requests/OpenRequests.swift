// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// The requests and calls that have an end of their own, and that a stopping node waits for.
///
/// Until the stop they are only counted, which takes no lock. From then on each has a number, so
/// that the stop can wait for those that are open at one moment while new ones keep coming.
package final class OpenRequests: Sendable {
    package enum Kind: Sendable {
        /// May be taking effect, so that its client could not tell what a cut has left.
        case change
        /// Reads or moves bytes, perhaps for long; its client can begin again after a cut.
        case transfer
    }

    /// Who has brought a request, from the outside in: one may need the listeners of the next.
    package enum Source: CaseIterable, Sendable {
        case visitors, members, programs
    }

    /// Counts one request for as long as it exists.
    package struct Ticket: ~Copyable, Sendable {
        fileprivate let requests: OpenRequests
        /// `nil` for a request from before the stop.
        fileprivate let number: Int?

        deinit {
            guard let number else {
                requests.earlier.subtract(1, ordering: .sequentiallyConsistent)
                return
            }
            requests.later.withLock { later in
                guard let entry = later.open.removeValue(forKey: number) else { return }
                later.longest = max(later.longest, .now - entry.start)
            }
        }

        package func becomeTransfer() {
            if let number { requests.later.withLock { $0.open[number]?.kind = .transfer } }
        }
    }

    private struct Entry: Sendable {
        var kind: Kind
        let source: Source
        let start: ContinuousClock.Instant = .now
    }

    private struct Later: Sendable {
        var last: Int = 0
        var open: [Int: Entry] = [:]
        var longest: Duration = .zero
    }

    private let isStopping = Atomic<Bool>(false)
    private let earlier = Atomic<Int>(0)
    private let later = Mutex(Later())

    package init() {}

    package func add(_ kind: Kind, from source: Source) -> Ticket {
        // Counted first: the stop either sees the request, or the request sees the stop.
        earlier.add(1, ordering: .sequentiallyConsistent)
        guard isStopping.load(ordering: .sequentiallyConsistent) else {
            return Ticket(requests: self, number: nil)
        }
        defer { earlier.subtract(1, ordering: .sequentiallyConsistent) }
        let number: Int = later.withLock { later in
            later.last += 1
            later.open[later.last] = Entry(kind: kind, source: source)
            return later.last
        }
        return Ticket(requests: self, number: number)
    }

    /// Counts `work` until it returns.
    package func counting<Value, Failure>(
        _ kind: Kind,
        from source: Source,
        _ work: () async throws(Failure) -> Value
    )
        async throws(Failure) -> Value
    {
        let ticket: Ticket = add(kind, from: source)
        let value: Value = try await work()
        _ = consume ticket
        return value
    }

    package func beginStop() { isStopping.store(true, ordering: .sequentiallyConsistent) }

    /// Whether a request from before the stop is open.
    package var hasEarlier: Bool { earlier.load(ordering: .sequentiallyConsistent) > 0 }

    package var count: Int { earlier.load(ordering: .relaxed) + later.withLock(\.open.count) }

    /// The number of the newest request since the stop began; the first has 1.
    package var last: Int { later.withLock(\.last) }

    /// The time of the slowest request that has begun and ended since the stop began.
    package var longest: Duration { later.withLock(\.longest) }

    /// Whether a request with one of these numbers is open; `nil` stands for any kind or source.
    package func hasOpen(
        _ kind: Kind? = nil,
        from source: Source? = nil,
        among numbers: some RangeExpression<Int>
    ) -> Bool {
        later.withLock { later in
            later.open.contains { number, entry in
                numbers.contains(number) && (kind ?? entry.kind) == entry.kind
                    && (source ?? entry.source) == entry.source
            }
        }
    }
}
