// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A node's list of members, which is the cluster's only if the node has found the cluster.
enum MemberList {
    case complete(MembersBody)
    /// Other members may be missing, although they are alive.
    case incomplete(node: String)

    /// Judges an answer to `GET /members` with this query.
    init(
        _ answer: NodeClient.DecodedReply<MembersBody>,
        _ query: QueryText,
        _ client: NodeClient
    ) throws(PingctlError) {
        let incomplete = MemberList.incomplete(node: answer.body.viewer)
        if let isComplete = answer.body.complete {
            self = isComplete ? .complete(answer.body) : incomplete
        } else if try Self.hasJoined(client) {
            // The node may have joined after it has answered.
            self = .complete(try client.ask("/members" + query.text, for: MembersBody.self).body)
        } else {
            self = incomplete
        }
    }

    /// A warning for people who read the list; `nil` unless the list is known to be incomplete.
    static func warning(
        about answer: NodeClient.DecodedReply<MembersBody>,
        _ client: NodeClient
    ) -> String? {
        let isComplete = answer.body.complete ?? (try? hasJoined(client))
        guard isComplete == false else { return nil }
        guard !answer.body.localName.isEmpty else {
            return "no member answers the observer, so the list may be old; see pingctl status"
        }
        return "\(answer.body.localName) has not found its cluster yet, so members may be "
            + "missing; see pingctl status"
    }

    /// Asks an older node; true also if the way to the node does not lead to `/readyz`.
    private static func hasJoined(_ client: NodeClient) throws(PingctlError) -> Bool {
        do {
            let health = try client.ask("/readyz", for: HealthBody.self, accepting: [503])
            return health.body.reason != ReleasedWords.notJoined
        } catch {
            guard !error.mayPass else { throw error }
            return true
        }
    }
}

extension MembersBody {
    /// The name of the node that has answered; an observer has no name in the list.
    var viewer: String { localName.isEmpty ? "the observer" : localName }
}
