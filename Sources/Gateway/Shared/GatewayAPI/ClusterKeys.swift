// SPDX-License-Identifier: Apache-2.0

/// The answer of `/keys?scope=cluster`: what each member has done, or which keys it has.
package struct ClusterKeysBody: APIBody {
    /// How a member has answered; a client must accept others.
    package enum Status {
        package static let done = "done"
        package static let failed = "failed"
        /// No answer came in time, so the member may have done it.
        package static let silent = "silent"
        /// The member cannot be asked, such as one that is no pingd.
        package static let unable = "unable"
    }

    package struct Member: APIBody {
        package var name: String
        /// One of `Status`.
        package var status: String
        /// The member's ring, the primary first; `nil` if it has not told.
        package var keys: [KeysBody.Key]?
        /// Whether the member has its keys after a restart; `nil` if it has not told.
        package var saved: Bool?
        /// Why the member has not done it, or a remark; a sentence.
        package var reason: String?

        package init(name: String, status: String) {
            self.name = name
            self.status = status
        }
    }

    /// The name of the key that was installed, used or removed; `nil` for a list.
    package var id: String?
    /// Whether every member that is alive or suspect has done it.
    package var complete: Bool
    /// The members that are alive or suspect, sorted by name.
    package var members: [Member]
    /// The members that are dead, and come back with the keys that they had.
    package var dead: [String]
    /// The same for members that have left, as each does when it is stopped.
    package var left: [String]
    /// What a change from this node does not change, a sentence each.
    package var undone: [String]?

    package init(id: String?, complete: Bool, members: [Member], dead: [String], left: [String]) {
        self.id = id
        self.complete = complete
        self.members = members
        self.dead = dead
        self.left = left
    }
}
