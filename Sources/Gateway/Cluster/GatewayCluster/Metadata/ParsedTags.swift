// SPDX-License-Identifier: Apache-2.0

package import Findings
package import Memberlist
import Synchronization

/// Reads the members' tags, and remembers them, so that only changed metadata is parsed again.
package final class ParsedTags: Sendable {
    private let known = Mutex<[[UInt8]: MemberTags]>([:])

    package init() {}

    /// Each member with its tags.
    package func of(_ roster: MemberSnapshot) -> [(member: Member, tags: MemberTags)] {
        known.withLock { known in
            let former: [[UInt8]: MemberTags] = exchange(&known, with: [:])
            return roster.members.map { member in
                let metadata: [UInt8] = member.metadata
                let tags = former[metadata] ?? MemberTags(inMetadata: metadata)
                known[metadata] = tags
                return (member, tags)
            }
        }
    }
}
