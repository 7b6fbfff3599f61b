// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTPClient

/// When connections are no longer used again, and when they are once more.
@Suite(.scoped) struct KeepAliveTrustTests {
    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    @Test func `a restart costs no trust, and three closes in a row do`() {
        var trust = KeepAliveTrust()
        for _ in 0..<100 { trust.noteReuse() }
        for _ in 0..<50 { trust.noteEarlyClose(ofConnectionFrom: at(0), at: at(1)) }
        trust.noteEarlyClose(ofConnectionFrom: at(2), at: at(2))
        #expect(trust.reuses)
        trust.noteEarlyClose(ofConnectionFrom: at(3), at: at(3))
        #expect(!trust.reuses)
    }

    @Test func `trust returns only after sixty connections in a row have lasted`() {
        var trust = KeepAliveTrust()
        for round in 0..<2 {
            trust.noteEarlyClose(ofConnectionFrom: at(round), at: at(round))
            for _ in 0..<59 { trust.notePassedTrial() }
            #expect(!trust.reuses)
        }
        trust.notePassedTrial()
        #expect(trust.reuses)
    }
}
