// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import GatewayJobs

/// When the jobs of a queue count as outlasting their lease, on a virtual clock.
@Suite(.scoped) struct LateAcknowledgementTests {
    private let lateness = LateAcknowledgements()

    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    @Test(arguments: [(1, true), (2, true), (10, false)])
    func `only frequent late acknowledgements count, until they end`(every: Int, counts: Bool) {
        for step in 0..<100 { lateness.note(isLate: step % every == 0, in: "mail", at: at(step)) }
        #expect(lateness.frequent(at: at(100)).map(\.queue) == (counts ? ["mail"] : []))
        #expect(lateness.frequent(at: at(700)).isEmpty)
        for step in 100..<116 { lateness.note(isLate: false, in: "mail", at: at(step)) }
        #expect(lateness.frequent(at: at(116)).isEmpty)
    }

    @Test func `one pause that ends many leases does not count`() {
        for _ in 0..<50 { lateness.note(isLate: true, in: "mail", at: at(0)) }
        #expect(lateness.frequent(at: at(60)).isEmpty)
    }

    @Test func `many queues take bounded room`() {
        for step in 0..<5_000 {
            lateness.note(isLate: true, in: "q\(step % 500)", at: at(step / 99))
        }
        #expect(lateness.frequent(at: at(60)).count == 100)
    }
}
