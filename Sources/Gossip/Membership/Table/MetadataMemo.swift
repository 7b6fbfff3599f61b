// SPDX-License-Identifier: Apache-2.0

import Synchronization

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
