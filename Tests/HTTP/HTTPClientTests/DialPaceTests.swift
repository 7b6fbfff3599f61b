// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTPClient

/// How many dials may be unanswered, and for how long.
@Suite(.scoped) struct DialPaceTests {
    @Test(arguments: [(0, 4), (1, 8), (50, 204)])
    func `a distant upstream gets more dials at once`(milliseconds: Int, dials: Int) {
        var pace = DialPace()
        pace.noteAnswer(after: .milliseconds(milliseconds), at: .origin)
        while !pace.isFull { pace.begin(at: .origin) }
        #expect(pace.unanswered == dials)
    }

    @Test func `a dial is never begun anew before its answer can have come`() throws {
        var pace = DialPace()
        #expect(pace.patience(after: .zero) == nil)
        pace.noteAnswer(after: .milliseconds(80), at: .origin)
        #expect(try #require(pace.patience(after: .zero)) > .milliseconds(80))
        #expect(pace.patience(after: .seconds(1)) == nil)
    }

    @Test func `any answer ends the silence of all requests`() {
        var pace = DialPace()
        pace.begin(at: .origin)
        #expect(pace.silence(since: .origin, at: .origin + .seconds(4)) == .seconds(4))
        pace.noteAnswer(after: .zero, at: .origin + .seconds(3))
        #expect(pace.silence(since: .origin, at: .origin + .seconds(4)) == .seconds(1))
    }
}
