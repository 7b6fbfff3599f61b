// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTPServer

@Suite(.scoped) struct SlowReadersTests {
    @Test func `above the limit, those that have read least lately are evicted`() {
        var readers = SlowReaders(limit: 800)
        func note(_ bytes: Int, for number: UInt64, at second: Int) -> [UInt64] {
            let time = Instant.origin + .seconds(second)
            return readers.note(bytes, for: SessionID(number: number), lastWrite: time).map(
                \.number
            )
        }
        for number in 1...8 { #expect(note(100, for: UInt64(number), at: number) == []) }
        #expect(note(100, for: 1, at: 9) == [])
        #expect(note(0, for: 2, at: 9) == [])
        #expect(note(200, for: 9, at: 10) == [3, 4])
    }
}
