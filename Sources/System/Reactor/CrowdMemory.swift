// SPDX-License-Identifier: Apache-2.0

import CLinux

/// Gives memory back to the system when many connections have closed, or many members have gone.
///
/// Otherwise the allocator keeps all memory of closed connections that lies between objects in use.
package struct CrowdMemory {
    /// Fewer connections leave too little behind to be worth a search.
    private static let fewest = 256

    private var largest = 0
    private var changes: (recent: Int, earlier: Int) = (0, 0)

    package init() {}

    package mutating func grow(to count: Int) { largest = max(largest, count) }

    package mutating func shrink(to count: Int) {
        guard largest >= Self.fewest, count <= largest / 4 else { return }
        largest = count
        Self.giveBack()
    }

    /// Counts a member that has come, changed or gone.
    package mutating func noteChange() { changes.recent += 1 }

    /// Ends some seconds of changes; the memory goes back in the first calm time after many.
    ///
    /// Each thread allocates from its own heap, and each heap keeps its peak. That was 12 of 42 MB
    /// after 4,000 members had come and gone.
    package mutating func endInterval() {
        let isCalm: Bool = changes.recent == 0
        changes = (0, changes.earlier + changes.recent)
        guard isCalm, changes.earlier >= Self.fewest else { return }
        changes.earlier = 0
        Self.giveBack()
    }

    package static func giveBack() {
        // The search takes milliseconds, so it runs on another thread.
        Task.detached(priority: .utility) { malloc_trim(0) }
    }
}
