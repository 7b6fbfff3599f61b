// SPDX-License-Identifier: Apache-2.0

import Journal
import Reactor
import Synchronization
import TestSupport
import Testing

@testable import GatewayMessages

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
        let waiting = Mutex((count: 0, waiter: Waiter<Void>()))
        let sendNext: @Sendable (String) async -> Bool = { _ in
            waiting.withLock { waiting in
                guard waiting.count > 0 else { return false }
                waiting.count -= 1
                if waiting.count == 0 { waiting.waiter.finish(with: ()) }
                return true
            }
        }
        for _ in 0..<1_000 {
            let waiter = Waiter<Void>()
            waiting.withLock { $0 = (3, waiter) }
            sender.wake("a", sendNext)
            guard await waiter.wait(within: .waitLimit) != nil else { break }
        }
        #expect(waiting.withLock { $0.count } == 0)
    }
}
