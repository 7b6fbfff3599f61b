// SPDX-License-Identifier: Apache-2.0

public import DequeModule

/// The newest elements of a sequence, within a count and a number of bytes.
///
/// The inbox, the log of events and the history keep their entries in it. Its functions are
/// inlinable, because generic code is otherwise not specialised in other targets.
@usableFromInline
package struct BoundedQueue<Element: Sized> {
    @usableFromInline let countLimit: Int
    @usableFromInline let byteLimit: Int
    @usableFromInline var storage: Deque<Element>
    @usableFromInline var storedBytes: Int
    @usableFromInline var droppedCount: UInt64

    @inlinable
    package init(countLimit: Int, byteLimit: Int) {
        self.countLimit = countLimit
        self.byteLimit = byteLimit
        storage = []
        storedBytes = 0
        droppedCount = 0
    }

    /// The elements that are kept, the oldest first.
    @inlinable package var elements: Deque<Element> { storage }
    /// The size of the elements that are kept.
    @inlinable package var bytes: Int { storedBytes }
    /// How many elements were dropped.
    @inlinable package var dropped: UInt64 { droppedCount }

    /// Appends an element, and drops the oldest ones until both limits hold.
    ///
    /// An element above the limit of bytes is dropped too, after all others.
    ///
    /// - Returns: the last element that this call has dropped.
    @inlinable @discardableResult
    package mutating func append(_ element: Element) -> Element? {
        storage.append(element)
        storedBytes += element.size
        var last: Element?
        while storage.count > countLimit || storedBytes > byteLimit, let old = storage.popFirst() {
            storedBytes -= old.size
            droppedCount += 1
            last = old
        }
        return last
    }

    /// Changes an element, but not its size.
    @inlinable
    package mutating func update(at index: Int, _ change: (inout Element) -> Void) {
        change(&storage[index])
    }
}

extension BoundedQueue: Equatable where Element: Equatable {}
extension BoundedQueue: Sendable where Element: Sendable {}

/// An element that counts against a limit of bytes.
@usableFromInline
package protocol Sized {
    /// About how many bytes the element needs; it must not change while the element is in a queue.
    var size: Int { get }
}
