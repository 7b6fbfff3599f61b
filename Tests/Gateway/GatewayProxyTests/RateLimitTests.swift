// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor
import TestSupport
import Testing

@testable import GatewayTraffic

/// The limit of requests for each client, on a given clock.
@Suite(.scoped) struct RateLimitTests {
    private let limit = RateLimit(10, per: .seconds(60))

    private func client(_ number: Int, under rule: Int = 1) -> RateLimiter.Counter {
        .init(.ipv6(high: 0x2001 << 48 | UInt64(number), low: 1, port: 0, scope: 0), under: rule)
    }

    @Test func `a client has its burst, and then one request in each interval`() {
        let limiter = RateLimiter()
        func take(at seconds: Int) -> Duration? {
            limiter.take(client(1), of: limit, at: .origin + .seconds(seconds))
        }
        #expect((0..<100).count { _ in take(at: 0) == nil } == 10)
        #expect(take(at: 1) == .seconds(5))
        #expect(take(at: 6) == nil && take(at: 6) == .seconds(6))
        #expect((0..<100).count { _ in take(at: 1_000) == nil } == 10)
    }

    @Test func `one household has one count under each rule`() throws {
        let (limiter, one) = (RateLimiter(), RateLimit(1, per: .seconds(60)))
        func passes(_ host: String, under rule: Int = 1) -> Bool {
            let counter = RateLimiter.Counter(SocketAddress(literal: host, port: 7), under: rule)
            return limiter.take(counter, of: one, at: .origin) == nil
        }
        #expect(passes("2001:db8::1") && !passes("2001:db8::2") && passes("2001:db8:0:1::1"))
        #expect(passes("192.0.2.1") && !passes("::ffff:192.0.2.1") && passes("192.0.2.2"))
        #expect(passes("192.0.2.1", under: 2))
    }

    @Test func `a flood of addresses resets no count, and all of them pass`() {
        let limiter = RateLimiter(clients: 1_024)
        for _ in 0..<10 { limiter.take(client(0), of: limit, at: .origin) }
        for _ in 0..<7 { limiter.take(client(1), of: limit, at: .origin) }
        #expect((2..<20_000).allSatisfy { limiter.take(client($0), of: limit, at: .origin) == nil })
        #expect(limiter.take(client(0), of: limit, at: .origin) == .seconds(6))
        #expect((0..<10).count { _ in limiter.take(client(1), of: limit, at: .origin) == nil } == 3)
    }

    @Test func `new clients share one count while the table has only limited ones`() {
        let (limiter, one) = (RateLimiter(clients: 8), RateLimit(1, per: .seconds(60)))
        #expect((0..<100).count { limiter.take(client($0), of: one, at: .origin) == nil } == 9)
        #expect(limiter.take(client(0), of: one, at: .origin) != nil)
        #expect(limiter.take(client(99), of: one, at: .origin + .seconds(60)) == nil)
    }

    @Test(arguments: [
        ("10/m", "10/1m"), ("5/15m post, PUT", "5/15m POST PUT"), ("1/d GET", "1/24h GET HEAD"),
        ("10", nil), ("0/m", nil), ("10/ms", nil), ("10/2d", nil), ("10r/m", nil),
        ("10/m PSOT", nil),
        ("-1/m", nil), ("10/", nil),
    ])
    func `a limit is a count, a period and known methods`(text: String, read: String?) {
        #expect(RateLimit(text)?.text == read)
    }

    @Test func `a method counts in any case`() throws {
        let limit = try #require(RateLimit("1/m POST"))
        #expect(limit.covers(.post) && limit.covers(HTTPMethod("pOsT")) && !limit.covers(.get))
    }
}
