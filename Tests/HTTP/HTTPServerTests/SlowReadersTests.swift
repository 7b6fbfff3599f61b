// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import TestSupport
import Testing

@testable import HTTPServer

@Suite(.scoped) struct SlowReadersTests {
    @Test func `above the limit, those that have read least lately are evicted`() {
        var readers = SlowReaders(in: ResponseMemory(limit: 800))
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

    @Test func `all loops share the limit, and one that holds little evicts nobody`() {
        let memory = ResponseMemory(limit: 1_600)
        var (first, second) = (SlowReaders(in: memory), SlowReaders(in: memory))
        let id = SessionID(number: 1)
        #expect(first.note(1_590, for: id, lastWrite: .origin) == [])
        #expect(second.note(100, for: id, lastWrite: .origin) == [])
        #expect(first.note(1_590, for: id, lastWrite: .origin) == [id])
        second.remove(id)
        #expect(memory.held == 0)
    }
}
