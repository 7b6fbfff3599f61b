// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import Synchronization
import TextForms

/// How many requests one client may make: `count` at once, and as many again in each `period`.
package struct RateLimit: Equatable, Sendable {
    private static let counts: ClosedRange<Int> = 1...1_000_000
    private static let periods: ClosedRange<Duration> = .seconds(1) ... .seconds(86_400)

    let count: Int
    let period: Duration
    /// Empty for all methods.
    private(set) var methods: [HTTPMethod] = []
    /// The time after which one more request is allowed, in nanoseconds.
    fileprivate let interval: Int64

    init(_ count: Int, per period: Duration) {
        (self.count, self.period) = (count, period)
        interval = period.nanoseconds / Int64(count)
    }

    /// Reads `10/m` or `5/10m`, and then any methods; `nil` for another text.
    package init?(_ text: String) {
        let words: [String] = text.split { " ,".contains($0) }.map(String.init)
        guard let sides = words.first?.parts(separatedBy: "/"), sides.count == 2,
            let count = Int(digits: sides[0]), Self.counts.contains(count),
            let period = Duration(text: (sides[1].first?.isNumber == true ? "" : "1") + sides[1]),
            Self.periods.contains(period)
        else { return nil }
        self.init(count, per: period)
        let names = Set<String>(words.dropFirst().map { $0.uppercased() })
        // A mistyped method would limit nothing. An application answers HEAD as it does GET.
        methods = names.union(names.contains("GET") ? ["HEAD"] : []).sorted().map(HTTPMethod.init)
        guard methods.allSatisfy({ $0.number != nil }) else { return nil }
    }

    var text: String { (["\(count)/\(period.text)"] + methods.map(\.name)).joined(separator: " ") }

    /// Django takes `post` for POST.
    func covers(_ method: HTTPMethod) -> Bool {
        guard !methods.isEmpty else { return true }
        guard case .other(let name) = method else { return methods.contains(method) }
        return methods.contains(HTTPMethod(name.uppercased()))
    }
}

/// Counts the requests of clients against their `RateLimit`s, in a table of fixed size.
///
/// An entry holds the time at which its client may make a whole burst again. Each request moves
/// that time by one interval, and is refused if it would then be more than a period away (the
/// generic cell rate algorithm).
///
/// A client has one of the eight entries of its set. A new client takes the entry of the one with
/// the fewest requests, but never that of a client that has reached its limit. So a flood of
/// addresses resets no limited client. If all eight are limited, new clients share one count.
final class RateLimiter: Sendable {
    /// The requests that count together: those of one network under one rule.
    struct Counter: Hashable, Sendable {
        fileprivate let rule: Int
        fileprivate let key: Int

        /// `rule` is a hash; clients whose address is not known share a count.
        init(_ client: SocketAddress?, under rule: Int) {
            // Its seed is random, so no client can choose the set that it falls into.
            var hasher = Hasher()
            hasher.combine(rule)
            hasher.combine(client?.household)
            (self.rule, key) = (rule, hasher.finalize())
        }
    }

    private struct Entry: Sendable {
        var key: Int = 0
        /// In nanoseconds of the monotonic clock; the entry is free from then on.
        var refill: Int64 = .min
        /// The requests that counted after the last one; `limited` from the limit to the refill.
        var weight: Int32 = 0
    }

    private struct State: Sendable {
        /// Empty until the first request.
        var entries: [Entry] = []
        /// The shared count of each rule.
        var overflow: [Int: Entry] = [:]
    }

    private static let setSize: Int = 8
    private static let limited: Int32 = .max

    private let sets: Int
    private let state = Mutex(State())

    /// Each client takes 24 bytes.
    init(clients: Int = 65_536) { sets = clients / Self.setSize }

    /// Counts a request unless it is refused; returns how long its client must wait then.
    @discardableResult
    func take(_ counter: Counter, of limit: RateLimit, at now: Instant) -> Duration? {
        change(counter, at: now.nanoseconds) { entry in
            if let wait = Self.wait(of: entry, limit, at: now) { return wait }
            entry.refill = max(entry.refill, now.nanoseconds) + limit.interval
            if Self.wait(of: entry, limit, at: now) != nil { entry.weight = Self.limited }
            let requests: Int64 = (entry.refill - now.nanoseconds) / limit.interval
            if entry.weight != Self.limited { entry.weight = Int32(clamping: requests) }
            return nil
        }
    }

    /// The same, without counting.
    func wait(of counter: Counter, _ limit: RateLimit, at now: Instant) -> Duration? {
        change(counter, at: now.nanoseconds) { Self.wait(of: $0, limit, at: now) }
    }

    private static func wait(of entry: Entry, _ limit: RateLimit, at now: Instant) -> Duration? {
        let latest: Int64 = now.nanoseconds + limit.interval * Int64(limit.count - 1)
        return entry.refill > latest ? .nanoseconds(entry.refill - latest) : nil
    }

    private func change(_ counter: Counter, at now: Int64, _ body: (inout Entry) -> Duration?)
        -> Duration?
    {
        state.withLock { state in
            if state.entries.isEmpty {
                state.entries = Array(repeating: Entry(), count: sets * Self.setSize)
            }
            let first = Int(counter.key.magnitude % UInt(sets)) * Self.setSize
            var lightest: (index: Int, weight: Int32) = (first, Self.limited)
            for index in first..<first + Self.setSize {
                let entry: Entry = state.entries[index]
                let isUsed: Bool = entry.refill > now
                if isUsed, entry.key == counter.key { return body(&state.entries[index]) }
                let weight: Int32 = isUsed ? entry.weight : -1
                if weight < lightest.weight { lightest = (index, weight) }
            }
            guard lightest.weight != Self.limited else {
                return body(&state.overflow[counter.rule, default: Entry()])
            }
            var entry = Entry(key: counter.key)
            let wait: Duration? = body(&entry)
            if entry.refill > now { state.entries[lightest.index] = entry }
            return wait
        }
    }
}

extension Response {
    static func tooManyRequests(retryAfter wait: Duration) -> Response {
        var response: Response = .bare(.tooManyRequests)
        let seconds: Int64 = (wait.nanoseconds + 999_999_999) / 1_000_000_000
        response.fields.append("Retry-After", "\(seconds)")
        return response
    }
}
