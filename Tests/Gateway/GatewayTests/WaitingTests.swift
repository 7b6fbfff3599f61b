// SPDX-License-Identifier: Apache-2.0

import Journal
import Synchronization
import TestSupport
import Testing

@testable import GatewayMessages
@testable import GatewayRequests

@Suite(.scoped) struct WaiterTableTests {
    @Test func `a waiter gets its results in order, and none after the last`()
        async
    {
        var table = WaiterTable<String, Int>()
        let results = table.add("a")
        table.yield(1, to: "a")
        table.yield(9, to: "b")
        table.finish("a", with: 2)
        table.finish("a", with: 3)
        #expect(!table.contains("a"))
        #expect(await results.reduce(into: []) { $0.append($1) } == [1, 2])
    }

    @Test func `a wait ends with its result, its timeout, its task or the table`() async {
        var table = WaiterTable<Int, Int>()
        let waits = (0..<4).map { table.add($0) }
        table.finish(0, with: 7)
        #expect(await waits[0].next(within: .seconds(3_600)) == 7)
        #expect(await waits[1].next(within: .milliseconds(1)) == nil)
        let task = Task { await waits[2].next(within: .seconds(3_600)) }
        task.cancel()
        #expect(await task.value == nil)
        table.finishAll()
        #expect(await waits[3].next() == nil)
    }
}

@Suite(.scoped) struct OutboxWaitsTests {
    @Test func `a wait for room ends when a copy leaves or moves, and with the gateway`() async {
        let waits = OutboxWaits()
        #expect(await !waits.hasRoom(since: waits.roomVersion, within: .milliseconds(1)))
        let changes: [(() -> Void, Bool)] = [
            ({ waits.complete([1], as: .delivered) }, true), ({ waits.renumber(2, to: 3) }, true),
            (waits.end, false),
        ]
        for (change, makesRoom) in changes {
            let version = waits.roomVersion
            let early = Task { await waits.hasRoom(since: version, within: .seconds(3_600)) }
            #expect(await !waits.hasRoom(since: version, within: .milliseconds(5)))
            change()
            #expect(await early.value == makesRoom)
            #expect(await waits.hasRoom(since: version, within: .seconds(3_600)) == makesRoom)
        }
    }
}

@Suite(.scoped) struct KeyedTasksTests {
    @Test func `a task that is woken during a step takes one more, and delays no other`()
        async
    {
        let sender = KeyedTasks()
        let (steps, log) = AsyncStream<String>.makeStream()
        let (permits, gate) = AsyncStream<Void>.makeStream()
        let sendNext: @Sendable (String) async -> Bool = { member in
            log.yield("begin \(member)")
            guard member == "a" else { return false }
            _ = await permits.next()
            log.yield("end a")
            return false
        }
        sender.wake("a", sendNext)
        #expect(await steps.next() == "begin a")
        for member in ["a", "a", "b"] { sender.wake(member, sendNext) }
        #expect(await steps.next() == "begin b")
        gate.finish()
        for expected in ["end a", "begin a", "end a"] { #expect(await steps.next() == expected) }
        sender.membersChanged { log.yield("check") }
        #expect(await steps.next() == "check")
    }

    @Test func `a task takes steps while there is more, and no wake is lost when it ends`() async {
        let sender = KeyedTasks()
        let waiting = Mutex(0)
        let (sent, log) = AsyncStream<Void>.makeStream()
        let sendNext: @Sendable (String) async -> Bool = { _ in
            waiting.withLock { count in
                guard count > 0 else { return false }
                count -= 1
                if count == 0 { log.yield() }
                return true
            }
        }
        for _ in 0..<1_000 {
            waiting.withLock { $0 = 3 }
            sender.wake("a", sendNext)
            guard await sent.next(within: .waitLimit) != nil else { break }
        }
        #expect(waiting.withLock { $0 } == 0)
    }
}
