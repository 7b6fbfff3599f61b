// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import TestSupport
import Testing

@Suite(.scoped) struct BalancerTests {
    private let four: [Balancer.Candidate] = ["a", "b", "c", "d"].map { Balancer.Candidate($0) }
    private let start: Instant = Instant.origin + .seconds(100)

    /// Sends 2,000 requests one by one, and counts those of each member.
    private func shares(
        _ balancer: inout Balancer,
        among candidates: [Balancer.Candidate],
        from start: Instant,
        time: (String) -> Duration = { _ in .microseconds(100) }
    ) -> [String: Int] {
        var (counts, now) = ([String: Int](), start)
        for _ in 0..<2_000 {
            guard let member = balancer.begin(among: candidates, at: now) else { break }
            counts[member, default: 0] += 1
            now += time(member)
            balancer.responded(member, after: time(member), at: now)
            balancer.end(at: member)
        }
        return counts
    }

    private func fail(_ member: String, times: Int, _ balancer: inout Balancer, at now: Instant) {
        for _ in 0..<times {
            _ = balancer.begin(among: [Balancer.Candidate(member)], at: now)
            balancer.failed(member, at: now)
            balancer.end(at: member)
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `instances of similar speed get similar shares`(_ seed: UInt64) {
        var balancer = Balancer(seed: seed)
        let counts = shares(&balancer, among: four, from: start) {
            .microseconds($0 == "a" ? 100 : 600)
        }
        #expect(counts.count == 4 && counts.values.allSatisfy { 400...600 ~= $0 })
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `a slow instance gets few requests, but is tried again`(_ seed: UInt64) {
        var balancer = Balancer(seed: seed)
        let counts = shares(&balancer, among: four, from: start) {
            .milliseconds($0 == "a" ? 100 : 10)
        }
        #expect(8...50 ~= counts["a", default: 0])
    }

    @Test func `an instance with an open request loses against idle ones`() {
        var balancer = Balancer(seed: 1)
        _ = balancer.begin(among: [four[0]], at: start)
        #expect(shares(&balancer, among: four, from: start)["a"] == nil)
    }

    @Test func `an instance rests after three failures, and longer after the next`() {
        var balancer = Balancer(seed: 1)
        func isUsed(after seconds: Double) -> Bool {
            var copy = balancer
            return shares(&copy, among: four, from: start + .seconds(seconds))["a"] != nil
        }
        fail("a", times: 2, &balancer, at: start)
        #expect(isUsed(after: 0))
        fail("a", times: 10, &balancer, at: start)
        #expect(!isUsed(after: 0.5) && isUsed(after: 1))
        fail("a", times: 1, &balancer, at: start + .seconds(1))
        #expect(!isUsed(after: 2.5) && isUsed(after: 3))
    }

    @Test func `a rest ends when the instance becomes healthy anew`() {
        var balancer = Balancer(seed: 1)
        fail("a", times: 1, &balancer, at: start)
        balancer.fellSilent("a", at: start)
        #expect(shares(&balancer, among: four, from: start + .seconds(3))["a"] == nil)
        let renewed = [Balancer.Candidate("a", since: 5)] + four.dropFirst()
        #expect(shares(&balancer, among: renewed, from: start + .seconds(3))["a"] != nil)
    }

    @Test func `a resting instance is better than none, and a tried one is not`() {
        var balancer = Balancer(seed: 1)
        fail("a", times: 3, &balancer, at: start)
        #expect(balancer.begin(among: four, except: ["b", "c", "d"], at: start) == "a")
        #expect(balancer.begin(among: four, except: ["a", "b", "c", "d"], at: start) == nil)
    }

    @Test func `a key takes the highest score, however busy, and then the next`() {
        var balancer = Balancer(seed: 1)
        let score: (String) -> UInt64 = { ["c": 9, "a": 5][$0] ?? 0 }
        for _ in 0..<5 { #expect(balancer.begin(among: four, score: score, at: start) == "c") }
        #expect(balancer.begin(among: four, except: ["c"], score: score, at: start) == "a")
    }

    @Test func `only instances without open requests are forgotten`() {
        var balancer = Balancer(seed: 1)
        _ = balancer.begin(among: [four[0]], at: start)
        balancer.forgetIdle(at: start + .seconds(61))
        #expect(!balancer.isEmpty)
        balancer.end(at: "a")
        balancer.forgetIdle(at: start + .seconds(61))
        #expect(balancer.isEmpty)
    }
}

@Suite(.scoped) struct RetryBudgetTests {
    private func allows(
        _ budget: inout RetryBudget,
        _ failure: AttemptFailure,
        isIdempotent: Bool = true,
        attempts: Int = 1,
        at now: Instant = .origin
    ) -> Bool {
        budget.refusal(after: failure, attempts: attempts, isIdempotent: isIdempotent, at: now)
            == nil
    }

    @Test func `a request that may have run is repeated only if its method allows it`() {
        var budget = RetryBudget(at: .origin)
        let all: [AttemptFailure] = [.notReached, .overloaded, .uncertain, .timedOut, .final]
        let ofPost = all.filter { allows(&budget, $0, isIdempotent: false) }
        let ofGet = all.filter { allows(&budget, $0) }
        #expect(ofPost == [.notReached, .overloaded])
        #expect(ofGet == [.notReached, .overloaded, .uncertain])
        #expect(!allows(&budget, .notReached, attempts: RetryBudget.attemptLimit))
    }

    @Test func `if every request fails, retries add a fifth`() {
        var budget = RetryBudget(at: .origin)
        let retries = (0..<10_000).count { _ in
            budget.earn()
            return allows(&budget, .uncertain)
        }
        #expect(retries == RetryBudget.reserve + 2_000)
        #expect(allows(&budget, .notReached))
    }

    @Test func `time restores the reserve, and no more`() {
        var budget = RetryBudget(at: .origin)
        while allows(&budget, .overloaded) {}
        let later = Instant.origin + .seconds(3_600)
        let retries = (0..<1_000).count { _ in allows(&budget, .overloaded, at: later) }
        #expect(retries == RetryBudget.reserve)
    }
}
