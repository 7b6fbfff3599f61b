// SPDX-License-Identifier: Apache-2.0

import Reactor

/// A client of the job queues that has signed its request with a token, instead of showing it.
///
/// It may do what the same token, certificate or user permits below `/queues`.
package struct SigningClient: Sendable {
    let grant: Grant
    /// The user that has `grant`; `nil` if a token has.
    let user: LocalUser?
    let clientNames: [String]
    let policy: AccessPolicy
    let refusedTokens: RefusedTokens

    package func sees(queue: String) -> Bool {
        grant.queues.isEmpty || grant.queues.contains(queue)
    }

    /// - `queue`: empty for the list of queues; `nil` for what no grant for a queue permits.
    package func refusal(of permission: Permission, at queue: String?) -> Problem? {
        guard let refusal = refusalByGrant(of: permission, at: queue) else {
            return policy.refusal(of: permission, whateverTheTokenOf: clientNames)
        }
        if let user { return .notPermitted(permission, to: user) }
        refusedTokens.note(refusal, of: "/queues/\(queue ?? "")")
        return refusal
    }

    private func refusalByGrant(of permission: Permission, at queue: String?) -> Problem? {
        guard grant.services.isEmpty else { return .notPermitted(beyond: grant.services) }
        guard let queue, !grant.queues.isEmpty else {
            return grant.permissions.contains(permission)
                ? nil : .notPermitted(permission, isTokenAtFault: true)
        }
        return queue.isEmpty || sees(queue: queue)
            ? nil : .notPermitted(beyond: grant.queues, of: "queue")
    }
}
