// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Reactor

@Suite(.scoped) struct LoopTaskTests {
    private static func isOnLoop() -> Bool { EventLoop.current != nil }

    @Test(arguments: [(0, true, true), (ShortWork.byteLimit, true, false), (0, false, false)])
    func `only short work stays on a loop, and only on one that never blocks`(
        bytes: Int,
        neverBlocks: Bool,
        stays: Bool
    ) async throws {
        let seen = Waiter<[Bool]>()
        let remote = try LoopThread.start(name: "test") { loop in
            loop.gathersWakes = neverBlocks
        }
        _ = remote.post { _ in
            Task(executorPreference: ShortWork.executor(for: bytes)) {
                let first = Self.isOnLoop()
                let long = await ShortWork.run(bytes: ShortWork.byteLimit, Self.isOnLoop)
                seen.finish(with: [first, long, Self.isOnLoop()])
            }
        }
        defer { _ = remote.post { $0.stop() } }
        let places = await seen.wait()
        #expect(places == [stays, false, stays])
    }

    @Test func `a task goes on after its loop has ended`() async throws {
        let remote = try LoopThread.start(name: "test") { $0.stop() }
        await withCheckedContinuation { closed in remote.whenClosed { closed.resume() } }
        #expect(await Task(executorPreference: remote) { Self.isOnLoop() }.value == false)
    }
}
