// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import TestSupport
import Testing

/// When a service that does not respond counts as hanging.
@Suite(.scoped) struct HangWatchTests {
    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    private func wait(
        _ numbers: ClosedRange<UInt64>,
        from start: Int,
        to end: Int,
        _ watch: inout HangWatch
    ) {
        for second in start + 3...end {
            for number in numbers { watch.waits(number, since: at(start), at: at(second)) }
        }
    }

    @Test func `three waiting requests are a doubt, and three clients that give up are certain`() {
        var watch = HangWatch()
        wait(1...2, from: 0, to: 20, &watch)
        #expect(watch.silence(at: at(20)) == nil)
        wait(3...3, from: 17, to: 20, &watch)
        #expect(watch.silence(at: at(20))?.isCertain == false)
        for _ in 0..<3 { watch.abandoned() }
        #expect(watch.silence(at: at(20))?.isCertain == true)
        #expect(watch.silence(at: at(61)) == nil && watch.isIdle(at: at(61)))
    }

    @Test func `requests that wait beside others with responses are no silence`() {
        var watch = HangWatch()
        for second in 3...60 {
            for number in 1...5 as ClosedRange<UInt64> {
                watch.waits(number, since: at(0), at: at(second))
            }
            #expect(watch.silence(at: at(second)) == nil)
            if second % 5 == 0 { watch.responded(after: .milliseconds(5), at: at(second)) }
        }
    }

    @Test func `a service of long polls hangs only after twice their time`() {
        var watch = HangWatch()
        watch.responded(after: .seconds(25), at: at(25))
        wait(1...5, from: 25, to: 74, &watch)
        #expect(watch.silence(at: at(74)) == nil)
        wait(1...5, from: 25, to: 75, &watch)
        #expect(watch.silence(at: at(75))?.waited == 5)
    }
}
