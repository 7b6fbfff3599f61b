// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Messaging

/// The window of a body on a link whose round trip is shorter than a turn of a busy process.
@Suite(.scoped) struct GrowingWindowTests {
    /// Passes pieces of 64 KiB, and returns the size after the last.
    private func size(after pieces: Int, every pause: Duration) -> Int {
        var window = GrowingWindow()
        for index in 1...pieces {
            window.notePassed(64 << 10, roundTrip: .microseconds(50), at: .origin + pause * index)
        }
        return window.size
    }

    @Test func `only a transfer that is both long and fast gets a larger window`() {
        #expect(size(after: 1_000, every: .microseconds(250)) > 768 << 10)
        #expect(size(after: 100, every: .microseconds(250)) == 0)
        #expect(size(after: 1_000, every: .milliseconds(10)) < 256 << 10)
    }
}
