// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import Logging
import TestNodes
import TestSupport
import Testing

@testable import GatewayRequests

/// When requests with a wrong token are a finding.
@Suite(.scoped) struct RefusedTokenTests {
    private let tokens = RefusedTokens(logger: .silent)

    private func refuse(_ path: String, at seconds: [Int]) {
        for second in seconds { tokens.note(path, isKnown: false, at: .origin + .seconds(second)) }
    }

    private func found(at second: Int) -> [String] {
        tokens.persisting(at: .origin + .seconds(second)).map { "\($0.path) \($0.subject ?? "-")" }
    }

    @Test func `a program that keeps trying is found, until three attempts have not come`() {
        refuse("/queues/orders/lease", at: [0, 2, 4, 6, 8])
        #expect(found(at: 8) == [])
        refuse("/queues/orders/ack", at: [10])
        #expect(found(at: 20) == ["/queues/orders orders"] && found(at: 21) == [])
        refuse("/metrics", at: [100, 160, 220, 280])
        #expect(found(at: 340) == ["/metrics -"])
    }

    @Test func `a burst and a few mistakes are no finding`() {
        refuse("/members", at: Array(repeating: 0, count: 100))
        refuse("/status", at: [0, 20, 40])
        #expect(found(at: 40) == [])
    }

    @Test func `a client's paths neither grow the table nor get into a sentence`() {
        for second in 0...10 {
            for number in 1...100 { refuse("/queues/q\(number)", at: [second]) }
        }
        #expect(found(at: 10).count == 9)
        refuse("/queues/$(reboot) x/lease", at: [100, 104, 108, 112])
        #expect(found(at: 112) == ["/queues -"])
    }
}
