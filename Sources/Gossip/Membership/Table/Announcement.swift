// SPDX-License-Identifier: Apache-2.0

import Synchronization
package import Wire

/// What a member last said of itself, as values and as the encoded message.
///
/// One immutable object, shared by the table, its snapshots and the broadcast queue.
package final class Announcement: Sendable {
    package let alive: Alive
    /// The message as it is gossiped.
    package let encoded: [UInt8]
    /// The hash of the name; different in every process.
    let nameHash: Int
    let ringPosition: UInt64
    package let memo = MetadataMemo()

    package init(_ alive: Alive) {
        self.alive = alive
        encoded = alive.encoded()
        nameHash = alive.node.hashValue
        ringPosition = WatchRing.position(of: alive.node)
    }

    /// The same announcement with other versions.
    func with(versions: VersionVector) -> Announcement {
        var alive = alive
        alive.versions = versions
        return Announcement(alive)
    }
}

/// Keeps what the program has read from a member's metadata, for all copies of that member.
package final class MetadataMemo: Equatable, Sendable {
    private let kept = Mutex<(any AnyObject & Sendable)?>(nil)

    package init() {}

    /// Calls `read` for the first reader only.
    package func reading(or read: () -> any AnyObject & Sendable) -> any AnyObject & Sendable {
        kept.withLock { kept in
            let reading: any AnyObject & Sendable = kept ?? read()
            kept = reading
            return reading
        }
    }

    /// A memo makes no difference between two members: their metadata does.
    package static func == (_: MetadataMemo, _: MetadataMemo) -> Bool { true }
}
