// SPDX-License-Identifier: Apache-2.0

/// A client of the job queues that has signed its request with a token, instead of showing it.
///
/// It may do what the same token and certificate permit below `/queues`.
package struct SigningClient: Sendable {
    /// `nil` if the node has no tokens.
    let token: BearerToken?
    let clientNames: [String]
    let policy: AccessPolicy
    let refusedTokens: RefusedTokens

    package func sees(queue: String) -> Bool {
        token.map { $0.queues.isEmpty || $0.queues.contains(queue) } ?? true
    }

    /// - `queue`: empty for the list of queues; `nil` for what no token for a queue permits.
    package func refusal(of permission: Permission, at queue: String?) -> Problem? {
        if let refusal = refusalByToken(of: permission, at: queue) {
            refusedTokens.note(refusal, of: "/queues/\(queue ?? "")")
            return refusal
        }
        return policy.refusal(of: permission, whateverTheTokenOf: clientNames)
    }

    private func refusalByToken(of permission: Permission, at queue: String?) -> Problem? {
        guard let token else { return nil }
        guard token.services.isEmpty else { return .notPermitted(beyond: token.services) }
        guard let queue, !token.queues.isEmpty else {
            return token.permissions.contains(permission)
                ? nil : .notPermitted(permission, isTokenAtFault: true)
        }
        return queue.isEmpty || sees(queue: queue)
            ? nil : .notPermitted(beyond: token.queues, of: "queue")
    }
}
