// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Logging
import Reactor
import Synchronization
import TestSupport
import Testing

@testable import GatewayTestSupport
@testable import GatewayTraffic

@Suite(.scoped) struct BufferedUploadTests {
    /// An upload on a loop, between a client that does nothing and a request that notes its events.
    private final class Upload: Sendable {
        private final class Visitor: ClientWrapper {
            let loop: EventLoop
            var client: (any Client)?

            init(_ loop: EventLoop) { self.loop = loop }
        }

        private let heard = Mutex<[StreamedEvent]>([])
        private let remote: LoopRemote
        let open = OpenRequests()
        var events: [StreamedEvent] { heard.withLock { $0 } }

        init(within budget: BufferedUpload.Budget) throws {
            remote = try LoopThread.start(name: "upload") { _ in }
            remote.post { [self] loop in
                let ends = EventListener(whenBegun: { $0.want(1 << 20) }) { event in
                    self.heard.withLock { $0.append(event) }
                }
                let upload = BufferedUpload(
                    after: [:],
                    within: budget,
                    holding: open.add(.change, from: .listener(nil))
                ) { outcome in
                    if case .collected = outcome { ends } else { nil }
                }
                loop.resident = upload
                upload.begin(with: Visitor(loop))
            }
        }

        func receive(_ events: StreamedEvent...) async {
            await withCheckedContinuation { continuation in
                remote.post { loop in
                    let upload = loop.resident as? BufferedUpload
                    for event in events {
                        switch event {
                        case .content(let content): upload?.clientSent(content)
                        case .end(let trailers): upload?.clientEnded(trailers: trailers)
                        case .taken(let count): upload?.clientTook(count)
                        case .overdue: upload?.clientIsOverdue()
                        case .left: upload?.clientLeft(ClientDeparture(.closed))
                        }
                    }
                    continuation.resume()
                }
            }
        }

        func end() async {
            await withCheckedContinuation { continuation in
                remote.whenClosed { continuation.resume() }
                remote.post { $0.stop() }
            }
        }
    }

    private let disk = SpoolDisk(logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })

    @Test func `a request begins when its body is complete, and gives its memory back`()
        async throws
    {
        let budget = BufferedUpload.Budget(memory: 3, disk: disk)
        for _ in 0..<2 {
            let upload = try Upload(within: budget)
            await upload.receive(.content([1]), .content([2]), .content([3]))
            #expect(upload.events == [] && upload.open.hasEarlier)
            await upload.receive(.end(trailers: [:]))
            #expect(upload.events == [.content([1, 2, 3]), .end(trailers: [:])])
            #expect(!upload.open.hasEarlier)
            await upload.end()
        }
    }

    @Test func `without memory and disk the rest of a body is streamed`() async throws {
        disk.set(limit: 2)
        let upload = try Upload(within: BufferedUpload.Budget(memory: 1, disk: disk))
        let block = [UInt8](repeating: 1, count: SpoolDisk.blockBytes)
        await upload.receive(.content(block), .content([2]))
        try eventually { upload.events == [.content(block), .content([2])] }
        await upload.receive(.end(trailers: [:]))
        try eventually { upload.events.last == .end(trailers: [:]) }
        await upload.end()
    }

    @Test(arguments: [0, 100]) func `half a body reaches the application as one that breaks off`(
        memory: Int
    ) async throws {
        disk.set(limit: 1 << 20)
        let budget = BufferedUpload.Budget(memory: memory, disk: disk)
        let upload = try Upload(within: budget)
        await upload.receive(.content([1]), .left)
        try eventually { upload.events == [.content([1]), .left] }
        #expect(!upload.open.hasEarlier)
        await upload.end()
    }

    @Test func `a request whose body has not begun reaches no application`() async throws {
        let budget = BufferedUpload.Budget(disk: disk)
        let upload = try Upload(within: budget)
        await upload.receive(.left)
        #expect(upload.events == [] && !upload.open.hasEarlier)
        await upload.end()
    }
}
