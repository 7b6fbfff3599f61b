// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@Suite(.scoped) struct BackoffTests {
    @Test func `pauses double up to the longest, and begin anew after a reset`() {
        var backoff = Backoff(.seconds(1), atMost: .seconds(5))
        let pauses = (0..<5).map { _ in backoff.next() }
        #expect(pauses == [1, 2, 4, 5, 5].map { .seconds($0) })
        #expect(pauses == (0..<5).map(backoff.pause(after:)))
        backoff.reset()
        #expect(backoff.next() == .seconds(1))
    }

    @Test func `no pause exceeds the longest, whatever the first and the number of tries`() {
        #expect(Backoff(.seconds(9), atMost: .seconds(5)).pause == .seconds(5))
        #expect(Backoff(.milliseconds(1), atMost: .seconds(5)).pause(after: .max) == .seconds(5))
    }
}
