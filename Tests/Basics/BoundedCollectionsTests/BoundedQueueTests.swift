// SPDX-License-Identifier: Apache-2.0

import BoundedCollections
import DequeModule
import TestSupport
import Testing

@Suite(.scoped) struct BoundedQueueTests {
    private struct Item: Sized, Equatable { let size: Int }

    /// Appends items of these sizes to a queue of 3 items and 10 bytes.
    private func filled(_ sizes: Int...) -> (queue: BoundedQueue<Item>, lastDropped: Int?) {
        var queue = BoundedQueue<Item>(countLimit: 3, byteLimit: 10)
        let dropped = sizes.map { queue.append(Item(size: $0))?.size }
        return (queue, dropped[dropped.count - 1])
    }

    @Test func `a queue at both limits drops nothing`() {
        let (queue, lastDropped) = filled(2, 3, 5)
        #expect(queue.elements.count == 3 && queue.bytes == 10)
        #expect(queue.dropped == 0 && lastDropped == nil)
    }

    @Test func `one element too many drops the oldest`() {
        let (queue, lastDropped) = filled(1, 2, 3, 0)
        #expect(queue.elements.map(\.size) == [2, 3, 0] && queue.bytes == 5)
        #expect(queue.dropped == 1 && lastDropped == 1)
    }

    @Test func `a large element drops as many as it needs`() {
        let (queue, lastDropped) = filled(1, 2, 3, 7)
        #expect(queue.elements.map(\.size) == [3, 7])
        #expect(queue.dropped == 2 && lastDropped == 2)
    }

    @Test func `an element above the limit leaves the queue empty`() {
        let (queue, lastDropped) = filled(1, 11)
        #expect(queue.elements.isEmpty && queue.bytes == 0)
        #expect(queue.dropped == 2 && lastDropped == 11)
    }
}
