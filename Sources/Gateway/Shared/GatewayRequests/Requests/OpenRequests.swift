// SPDX-License-Identifier: Apache-2.0

package import Memberlist
import Synchronization

/// The requests and calls that have an end of their own, and that a stopping node waits for.
///
/// Until the stop they are only counted, which takes no lock. From then on each is listed, so
/// that the stop can tell where slow ones come in.
package final class OpenRequests: Sendable {
    package enum Kind: Sendable {
        /// May be taking effect, so that its client cannot repeat it after a cut.
        case change
        /// GET or HEAD, whose client can begin again after a cut.
        case read
    }

    /// Where a request has come in; a stop can pause each of these alone.
    package enum Source: Hashable, Sendable {
        /// The HTTP listener with this `Server.id`.
        case listener(ObjectIdentifier?)
        /// Other members' requests to the instances of this service.
        case service(String)
        /// Other members' calls of this method.
        case method(String)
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
            requests.later.withLock { $0.open[number] = nil }
        }
    }

    private struct Entry: Sendable {
        let kind: Kind
        let source: Source
        let start: ContinuousClock.Instant = .now
    }

    private struct Later: Sendable {
        var last: Int = 0
        var open: [Int: Entry] = [:]
    }

    private let isStopping = Atomic<Bool>(false)
    private let earlier = Atomic<Int>(0)
    private let later = Mutex(Later())

    package init() {}

    package func add(_ kind: Kind, from source: @autoclosure () -> Source) -> Ticket {
        // Counted first: the stop either sees the request, or the request sees the stop.
        earlier.add(1, ordering: .sequentiallyConsistent)
        guard isStopping.load(ordering: .sequentiallyConsistent) else {
            return Ticket(requests: self, number: nil)
        }
        defer { earlier.subtract(1, ordering: .sequentiallyConsistent) }
        let entry = Entry(kind: kind, source: source())
        let number: Int = later.withLock { later in
            later.last += 1
            later.open[later.last] = entry
            return later.last
        }
        return Ticket(requests: self, number: number)
    }

    /// Counts each call of `method` for as long as the node keeps the call's listener.
    ///
    /// A count in the call's task could begin after the stop has found nothing open. The stop would
    /// then close the API, which the call's worker needs.
    package func counting(_ method: @escaping CallMethod) -> CallMethod {
        { [self] call in
            let ticket: Ticket = add(.change, from: .method(call.method))
            let listener: CallListener = method(call)
            return { event in withExtendedLifetime(ticket) { listener(event) } }
        }
    }

    package func beginStop() { isStopping.store(true, ordering: .sequentiallyConsistent) }

    /// Whether a request from before the stop is open.
    package var hasEarlier: Bool { earlier.load(ordering: .sequentiallyConsistent) > 0 }

    package var count: Int { earlier.load(ordering: .relaxed) + later.withLock(\.open.count) }

    /// The sources of the requests that have come during the stop, and are still open.
    ///
    /// - `age`: for how long they have been open.
    package func sources(of kind: Kind? = nil, aged age: some RangeExpression<Duration>) -> Set<
        Source
    > {
        let now: ContinuousClock.Instant = .now
        return later.withLock { later in
            let found = later.open.values.lazy.filter {
                (kind ?? $0.kind) == $0.kind && age.contains(now - $0.start)
            }
            return Set(found.map(\.source))
        }
    }
}
