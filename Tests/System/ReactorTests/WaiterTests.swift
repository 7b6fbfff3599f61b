// SPDX-License-Identifier: Apache-2.0

import Reactor
import TestSupport
import Testing

@Suite(.scoped) struct WaiterTests {
    @Test func `a wait ends with its value, its timeout, its task or the table`() async {
        var table = WaiterTable<Int>()
        let waiters = (0..<4).map { _ in Waiter<Int>() }
        let numbers = waiters.map { table.add($0) }
        let taken = [7, 8].map { table.finish(numbers[0], with: $0) }
        #expect(taken == [true, false])
        #expect(await waiters[0].wait(within: .seconds(3_600)) == 7)
        #expect(await waiters[1].wait(within: .milliseconds(1)) == nil)
        let task = Task { await waiters[2].wait(within: .seconds(3_600)) }
        task.cancel()
        #expect(await task.value == nil)
        let late = numbers[1...2].map { table.finish($0, with: 9) }
        #expect(late == [false, false])
        table.finishAll()
        #expect(await waiters[3].wait() == nil)
    }

    @Test func `a value that races with a cancellation is either received or refused`() async {
        for _ in 0..<2_000 {
            let waiter = Waiter<Int>()
            let task = Task { await waiter.wait() }
            let finishing = Task { waiter.finish(with: 1) }
            task.cancel()
            let (value, isTaken) = (await task.value, await finishing.value)
            #expect((value == 1) == isTaken)
        }
    }
}
