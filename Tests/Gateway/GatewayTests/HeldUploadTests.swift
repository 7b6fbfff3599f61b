// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Logging
import Synchronization
import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct HeldUploadTests {
    private final class Relay: Sendable {
        private let heard = Mutex<[StreamedEvent]>([])
        var events: [StreamedEvent] { heard.withLock { $0 } }

        func upload(within budget: HeldUpload.Budget) -> HeldUpload {
            HeldUpload(from: StreamedExchange { _ in }, within: budget) {
                outcome in
                guard case .collected(let upload) = outcome else { return nil }
                self.heard.withLock { $0.append(.content(upload.content)) }
                upload.client.perform(.want(1 << 20))
                return { event in self.heard.withLock { $0.append(event) } }
            }
        }
    }

    private let disk = SpoolDisk(logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })

    @Test func `a request begins when its body is complete, and gives its memory back`() {
        let budget = HeldUpload.Budget(memory: 3, disk: disk)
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

    @Test func `without memory and disk the rest of a body is streamed`() throws {
        disk.set(limit: 2)
        let relay = Relay()
        let upload = relay.upload(within: HeldUpload.Budget(memory: 1, disk: disk))
        let block = [UInt8](repeating: 1, count: SpoolDisk.blockBytes)
        for piece in [block, [2]] { upload.receive(.content(piece)) }
        try eventually { relay.events == [.content([]), .content(block), .content([2])] }
        upload.receive(.end(trailers: [:]))
        try eventually { relay.events.last == .end(trailers: [:]) }
        withExtendedLifetime(upload) {}
    }

    @Test func `half a body reaches no application`() {
        let (relay, budget) = (Relay(), HeldUpload.Budget(disk: disk))
        let upload = relay.upload(within: budget)
        upload.receive(.content([1]))
        upload.receive(.left)
        #expect(relay.events == [] && !budget.isCollecting)
    }
}
