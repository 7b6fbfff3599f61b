// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A node's list of members, which is the cluster's only if the node has found the cluster.
enum MemberList {
    case complete(MembersBody)
    /// Other members may be missing, although they are alive.
    case incomplete(node: String)

    init(_ members: MembersBody) {
        self = members.complete ? .complete(members) : .incomplete(node: members.viewer)
    }

    /// A warning for people who read the list; `nil` unless the list is known to be incomplete.
    static func warning(about members: MembersBody) -> String? {
        guard !members.complete else { return nil }
        guard !members.localName.isEmpty else {
            return
                "no member responds to the observer, so the list may be stale; see pingctl status"
        }
        return "\(members.localName) has not found its cluster yet, so members may be missing; "
            + "see pingctl status"
    }
}

extension MembersBody {
    /// The name of the node that has answered; an observer has no name in the list.
    var viewer: String { localName.isEmpty ? "the observer" : localName }
}
