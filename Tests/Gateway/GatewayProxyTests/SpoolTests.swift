// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import HTTP1
import Logging
import Synchronization
import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct SpoolTests {
    private static let block: Int = SpoolDisk.blockBytes

    /// A writer that keeps to its room, and a reader.
    private final class Transfer: Sendable {
        let seen = Mutex((room: block, content: Data(), hasEnded: false))

        func spool(on disk: SpoolDisk) -> Spool {
            Spool(on: disk) { [self] event in
                seen.withLock { seen in
                    switch event {
                    case .room(let count): seen.room += count
                    case .content(let bytes): seen.content.append(contentsOf: bytes)
                    case .end: seen.hasEnded = true
                    case .full, .failed: break
                    }
                }
            }
        }

        func takeRoom(upTo limit: Int) -> Int {
            seen.withLock { seen in
                let count: Int = min(limit, seen.room)
                seen.room -= count
                return count
            }
        }
    }

    private func disk(blocks: Int, below name: String = "") throws -> SpoolDisk {
        let logger = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
        let disk = SpoolDisk(in: try Temporary.folder().path + name, logger: logger)
        disk.set(limit: blocks * Self.block)
        return disk
    }

    private func settle(_ disk: SpoolDisk) async {
        await withCheckedContinuation { done in disk.perform { done.resume() } }
    }

    @Test(arguments: [(1, ""), (4, ""), (1_000, ""), (1_000, "/missing")])
    func `bodies that share a disk arrive whole and unmixed`(blocks: Int, folder: String)
        async throws
    {
        let disk = try disk(blocks: blocks, below: folder)
        var random = SplitMix64(seed: UInt64(blocks))
        let transfers: [Transfer] = [Transfer(), Transfer(), Transfer()]
        let spools: [Spool] = transfers.map { $0.spool(on: disk) }
        var sent: [Data] = [Data(), Data(), Data()]
        for step in 0..<600 {
            let index = Int.random(in: 0..<3, using: &random)
            let size = Int.random(in: 1...100_000, using: &random)
            if Int.random(in: 0..<600, using: &random) < step {
                spools[index].want(size)
            } else {
                let count: Int = transfers[index].takeRoom(upTo: size)
                let piece = [UInt8](repeating: UInt8(step % 256), count: count)
                spools[index].add(piece[...])
                sent[index].append(contentsOf: piece)
            }
            await settle(disk)
            #expect(disk.fileBytes <= blocks * Self.block)
        }
        for (index, spool) in spools.enumerated() {
            spool.close(trailers: [:])
            spool.want(1 << 30)
            await settle(disk)
            let seen = transfers[index].seen.withLock { $0 }
            #expect(seen.content == sent[index] && seen.hasEnded && sent[index].count > 1 << 20)
        }
        #expect(disk.fileBytes == 0)
    }

    @Test func `a spool that has waited too long for the disk stores nothing`() async throws {
        let disk = try disk(blocks: 8)
        let spool = Spool(on: disk, maximumLag: .zero) { _ in }
        spool.add(ArraySlice(repeating: 1, count: 2 * Self.block))
        await settle(disk)
        withExtendedLifetime(spool) { #expect(disk.fileBytes == 0) }
    }

    @Test func `downloads share one rate, and save up no more than a second of it`() throws {
        let (disk, start) = (try disk(blocks: 8), Instant.origin + .seconds(100))
        #expect(disk.pace(download: 32 << 20, at: start) < start)
        #expect(disk.pace(download: 32 << 20, at: start) == start)
        #expect(disk.pace(download: 128 << 20, at: start) == start + .seconds(2))
        let later = start + .seconds(3_600)
        #expect(disk.pace(download: 128 << 20, at: later) == later + .seconds(1))
    }

    @Test func `at its share a writer keeps the reader's pace, and an end frees the disk`()
        async throws
    {
        let (disk, transfer) = (try disk(blocks: 8), Transfer())
        var spool: Spool? = transfer.spool(on: disk)
        for _ in 0..<10 {
            spool?.add(ArraySlice(repeating: 1, count: transfer.takeRoom(upTo: .max)))
            await settle(disk)
        }
        #expect(disk.fileBytes == 4 * Self.block && transfer.takeRoom(upTo: .max) == 0)
        spool?.want(1)
        await settle(disk)
        #expect(transfer.takeRoom(upTo: .max) == Self.block)
        spool = nil
        // The disk's thread may hold the last reference, and then frees the blocks in a later turn.
        try await eventually { () async in disk.fileBytes == 0 }
    }

    @Test(.whenAsked) func `a disk that hangs takes no new body until it responds`() async throws {
        let (disk, end) = (try disk(blocks: 4), DispatchSemaphore(value: 0))
        disk.perform { end.wait() }
        try eventually { disk.isHanging && disk.share == 0 }
        // Without a length, some applications would take a small body for an empty one.
        let chunked = Head(.post, "/", fields: [:], length: .chunked)
        #expect(BufferedUpload.Budget(disk: disk).collects(chunked, [:]))
        end.signal()
        await settle(disk)
        #expect(disk.share == 2 * Self.block)
    }
}
