// SPDX-License-Identifier: Apache-2.0

/// Keeps elements under small numbers, which are used again; adds and removes without hashing.
///
/// It is for what every request enters and leaves.
@usableFromInline
package struct Slots<Element> {
    @usableFromInline var elements: [Element?] = []
    @usableFromInline var free: [Int] = []

    @inlinable package init() {}

    @inlinable package var count: Int { elements.count - free.count }

    /// The elements in any order.
    @inlinable package var all: [Element] { elements.compactMap { $0 } }

    @inlinable package subscript(slot: Int) -> Element? {
        slot < elements.count ? elements[slot] : nil
    }

    /// Returns the slot of the element.
    @inlinable package mutating func insert(_ element: Element) -> Int {
        guard let slot = free.popLast() else {
            elements.append(element)
            return elements.count - 1
        }
        elements[slot] = element
        return slot
    }

    /// Frees a slot; do so once, because the next element gets it.
    @discardableResult
    @inlinable package mutating func remove(at slot: Int) -> Element? {
        guard slot < elements.count, let element = elements[slot].take() else { return nil }
        free.append(slot)
        // The room of a crowd that has left goes back to the system.
        if free.count > 1_024, free.count == elements.count { self = Slots() }
        return element
    }
}

extension Slots: Sendable where Element: Sendable {}
