// SPDX-License-Identifier: Apache-2.0

import Membership
import Wire

/// Sorts the member table by name, beginning with the order of the last time.
///
/// Most changes leave that order nearly right, and the sort then needs one comparison for each
/// member.
struct NameOrder {
    private var last: [Int] = []

    /// Returns the indices of `members` in the order of their names.
    mutating func slots(of members: [Membership.Member]) -> [Int] {
        if members.count < last.count { last.removeAll { $0 >= members.count } }
        last += last.count..<members.count
        last.sort { members[$0].name < members[$1].name }
        return last
    }
}
