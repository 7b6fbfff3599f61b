// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Lets the requests that reach a node during a call share the next one.
///
/// A request that finds no call of its `Key` open goes at once, so a single client waits for
/// nothing. The others wait until that call ends, they fill a call, or `holdTime` is over; so a
/// holder that hangs delays each request only once.
///
/// The functions return the parts of a call that begins; give its end to `endCall`.
struct SharedCalls<Key: Hashable & Sendable, Part: Sendable>: Sendable {
    /// The size of requests; a larger call would save no more work.
    struct Load: Sendable {
        var jobs: Int = 0
        var bytes: Int = 0

        fileprivate var isFull: Bool { jobs >= 256 || bytes >= 256 << 10 }
    }

    private struct Calls: Sendable {
        var open: Int = 0
        var next: [Part] = []
        var load = Load()
        var departure: Instant = .distantFuture
        /// Orders the calls that are due together.
        var number: Int = 0

        mutating func depart() -> [Part]? {
            guard !next.isEmpty else { return nil }
            open += 1
            load = Load()
            departure = .distantFuture
            return exchange(&next, with: [])
        }

        mutating func add(_ part: Part, of own: Load, by latest: Instant) -> [Part]? {
            guard open > 0, !own.isFull else {
                open += 1
                return [part]
            }
            next.append(part)
            load.jobs += max(1, own.jobs)
            load.bytes += own.bytes
            departure = min(departure, latest)
            return load.isFull ? depart() : nil
        }
    }

    private static var holdTime: Duration { .milliseconds(100) }

    private var byKey: [Key: Calls] = [:]
    private var lastNumber: Int = 0
    /// No request is overdue earlier.
    private(set) var nextDeadline: Instant = .distantFuture

    mutating func add(_ part: Part, of load: Load, to key: Key, at now: Instant) -> [Part]? {
        lastNumber += 1
        let latest: Instant = now + Self.holdTime
        let parts = byKey[key, default: Calls(number: lastNumber)].add(part, of: load, by: latest)
        if parts == nil { nextDeadline = min(nextDeadline, latest) }
        return parts
    }

    mutating func endCall(of key: Key) -> [Part]? {
        guard let index = byKey.index(forKey: key) else { return nil }
        byKey.values[index].open -= 1
        let parts: [Part]? = byKey.values[index].depart()
        if byKey.values[index].open == 0 { byKey.remove(at: index) }
        return parts
    }

    mutating func takeOverdue(at now: Instant) -> [(key: Key, parts: [Part])] {
        guard nextDeadline <= now else { return [] }
        let keys = byKey.filter { $1.departure <= now }.sorted { $0.value.number < $1.value.number }
            .map(\.key)
        let overdue = keys.compactMap { key in byKey[key]?.depart().map { (key, $0) } }
        nextDeadline = byKey.values.lazy.map(\.departure).min() ?? .distantFuture
        return overdue
    }
}
