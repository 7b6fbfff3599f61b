// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import TestSupport
import Testing

/// When the visitors of a site count as not served, on a virtual clock.
@Suite(.scoped) struct VisitorWatchTests {
    private struct Site {
        var tally = RequestTally(isOfSite: true)
        var now = Instant.origin

        var collapses: [VisitorWatch.Collapse] { tally.visitors.collapses(at: now) }
        var reasons: [VisitorWatch.Reason] { collapses.map(\.reason) }

        /// The status 0 stands for a visitor who gives up.
        mutating func answer(
            _ status: Int,
            to visitor: Int,
            after seconds: Int64 = 0,
            _ change: (inout Visit) -> Void = { _ in }
        ) {
            var result = RequestResult(
                status: status,
                failure: status >= 500 ? RequestFailure("status \(status)") : nil,
                nanoseconds: status == 0 ? nil : seconds * 1_000_000_000
            )
            (result.visit.visitor, result.visit.hasGivenUp) = (UInt64(visitor), status == 0)
            change(&result.visit)
            _ = tally.add(result, at: now)
            now += .seconds(1)
        }
    }

    private func served(after seconds: Int64 = 0) -> Site {
        var site = Site()
        for visitor in 1...20 { site.answer(200, to: visitor, after: seconds) }
        return site
    }

    @Test func `many earlier errors do not hide that a site hangs now`() {
        var site = served()
        for visitor in 21...120 { site.answer(500, to: visitor) }
        for visitor in 121...129 { site.answer(0, to: visitor) }
        #expect(site.reasons == [.gaveUp])
    }

    @Test func `400 for everyone counts until visitors are served again`() {
        var site = served()
        for visitor in 21...40 { site.answer(400, to: visitor) }
        #expect(site.reasons == [.badRequest])
        for visitor in 41...60 { site.answer(200, to: visitor) }
        #expect(site.reasons.isEmpty)
    }

    @Test(arguments: [301, 302, 401, 403, 404, 410, 429])
    func `a status that may be meant is never a collapse`(status: Int) {
        var site = served()
        for step in 1...500 { site.answer(status, to: step) }
        #expect(site.reasons.isEmpty && site.tally.failingTime(at: site.now) == nil)
    }

    @Test func `forms with mistakes are no collapse`() {
        var site = served()
        for step in 1...500 { site.answer(400, to: step) { $0.isChange = true } }
        #expect(site.reasons.isEmpty)
    }

    @Test(arguments: [(1, false, true), (1, true, false), (2, false, false)])
    func `a loop is one client's alone, unless that may be a balancer`(
        visitors: Int,
        mayBeBalancer: Bool,
        isOfOne: Bool
    ) {
        var site = Site()
        for step in 0..<6 {
            site.answer(301, to: 1 + step % visitors) {
                ($0.isLoop, $0.mayBeBalancer) = (true, mayBeBalancer)
            }
        }
        #expect(site.reasons == [.loop] && site.collapses.map(\.isOfOneClient) == [isOfOne])
    }

    @Test func `one stranger does not outweigh a visitor, whatever his rate`() {
        var site = served()
        for step in 0..<1_000 {
            site.answer(step % 100 == 0 ? 200 : 400, to: step % 100 == 0 ? 1 : 99)
            #expect(site.reasons.isEmpty)
        }
    }

    @Test(arguments: [0, 6])
    func `pages that hang count beside one that works, however slow they were`(seconds: Int64) {
        var site = served(after: seconds)
        for visitor in 21...60 {
            site.answer(visitor % 5 == 0 ? 200 : 0, to: visitor)
            if visitor > 35 { #expect(site.reasons == [.gaveUp]) }
        }
        site.now += .seconds(60)
        #expect(site.reasons.isEmpty)
    }

    @Test(arguments: [5, 50, 600])
    func `a trouble has no gap between rare visitors`(gap: Int) {
        var site = Site()
        site.answer(200, to: 1)
        for visitor in 2...30 {
            site.now += .seconds(gap)
            if visitor > 10 { #expect(site.reasons == [.badRequest], "before visitor \(visitor)") }
            site.answer(400, to: visitor)
        }
    }

    @Test func `a robot's errors are its own, and a stray one of another counts briefly`() {
        var site = served()
        for _ in 0..<10 { site.answer(500, to: 99) }
        #expect(site.tally.watch.isOfOneClient)
        site.answer(500, to: 1)
        for _ in 0..<10 { site.answer(500, to: 99) }
        #expect(!site.tally.watch.isOfOneClient)
        for _ in 0..<40 { site.answer(500, to: 99) }
        #expect(site.tally.watch.isOfOneClient)
    }

    @Test func `the errors of a balancer count, until another address is served`() {
        var site = Site()
        for _ in 0..<10 { site.answer(500, to: 99) { $0.mayBeBalancer = true } }
        #expect(!site.tally.watch.isOfOneClient)
        site.answer(200, to: 1)
        #expect(site.tally.watch.isOfOneClient)
    }
}
