// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Synchronization
import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct HeldUploadTests {
    private final class Relay: Sendable {
        private let heard = Mutex<[StreamedEvent]>([])
        var events: [StreamedEvent] { heard.withLock { $0 } }

        func upload(within budget: HeldUpload.Budget) -> HeldUpload {
            HeldUpload(from: StreamedExchange { _ in }, within: budget) { outcome in
                guard case .collected(let content, _) = outcome else { return nil }
                self.heard.withLock { $0.append(.content(content)) }
                return { event in self.heard.withLock { $0.append(event) } }
            }
        }
    }

    @Test func `a request begins when its body is complete, and gives its memory back`() {
        let budget = HeldUpload.Budget(bytes: 3)
        for _ in 0..<2 {
            let relay = Relay()
            let upload = relay.upload(within: budget)
            for byte: UInt8 in 1...3 { upload.receive(.content([byte])) }
            #expect(relay.events == [] && budget.isCollecting)
            upload.receive(.end(trailers: [:]))
            #expect(relay.events == [.content([1, 2, 3]), .end(trailers: [:])])
            #expect(!budget.isCollecting)
        }
    }

    @Test func `without memory the rest of a body is streamed`() {
        let relay = Relay()
        let upload = relay.upload(within: HeldUpload.Budget(bytes: 1))
        for byte: UInt8 in 1...3 { upload.receive(.content([byte])) }
        #expect(relay.events == [.content([1, 2]), .content([3])])
    }

    @Test func `half a body reaches no application`() {
        let (relay, budget) = (Relay(), HeldUpload.Budget())
        let upload = relay.upload(within: budget)
        upload.receive(.content([1]))
        upload.receive(.left)
        #expect(relay.events == [] && !budget.isCollecting)
    }
}
