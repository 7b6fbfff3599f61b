// SPDX-License-Identifier: Apache-2.0

import CLinux

/// Gives memory back to the system when most of many connections have closed.
///
/// Otherwise the allocator keeps all memory of closed connections that lies between objects in use.
package struct CrowdMemory {
    /// Fewer connections leave too little behind to be worth a search.
    private static let fewest = 256

    private var largest = 0

    package init() {}

    package mutating func grow(to count: Int) { largest = max(largest, count) }

    package mutating func shrink(to count: Int) {
        guard largest >= Self.fewest, count <= largest / 4 else { return }
        largest = count
        // The search takes milliseconds, so it runs on another thread.
        Task.detached(priority: .utility) { malloc_trim(0) }
    }
}
