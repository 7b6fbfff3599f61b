// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import HTTPServer
import Reactor
import Synchronization

/// Holds the current access policy for all HTTP threads.
package final class AccessControl: Sendable {
    /// Returns the response to a request without a valid token, given the usual refusal.
    package typealias Prompt = @Sendable (RequestHeadInfo, Response) -> Response

    package let refusedTokens: RefusedTokens
    private let prompt: Prompt
    private let current: Mutex<AccessPolicy>
    private let replacements = Atomic<UInt64>(0)

    package init(
        _ policy: AccessPolicy,
        _ refusedTokens: RefusedTokens,
        prompt: @escaping Prompt = { $1 }
    ) {
        self.refusedTokens = refusedTokens
        current = Mutex(policy)
        self.prompt = prompt
    }

    /// A router without routes that applies the current policy, and words its errors as the API.
    package func makeRouter() -> Router {
        var router = Router()
        router.admission = judge
        router.admissionVersion = version
        router.fieldChange = fieldChange
        router.problem = { Problem.server($0).response }
        return router
    }

    /// Replaces the policy for all requests that come after this.
    package func replace(with policy: AccessPolicy) {
        current.withLock { $0 = policy }
        // Must come second: a thread that applied the old policy then has an old version number.
        replacements.add(1, ordering: .sequentiallyConsistent)
    }

    /// Changes with each replacement.
    @Sendable package func version() -> UInt64 { replacements.load(ordering: .acquiring) }

    /// - Returns: the refusal, or `nil` for an admitted request.
    @Sendable package func judge(_ head: RequestHeadInfo) -> Response? {
        let policy = current.withLock { $0 }
        if let answer = policy.preflightAnswer(to: head) { return answer }
        guard let refusal = policy.refusal(of: head) else { return nil }
        refusedTokens.note(refusal, of: head.path)
        // The page asks for the token, which no application may see.
        if refusal.status == .unauthorized, !policy.servesApplications(at: head.fields["Host"]) {
            return prompt(head, refusal.response)
        }
        return refusal.response
    }

    /// See `AllowedOrigins.change(for:)`.
    @Sendable package func fieldChange(for request: HeaderFields) -> Router.FieldChange? {
        current.withLock { $0 }.origins.change(for: request)
    }

    /// The same refusal as that of `judge`, for a listener that words its errors itself.
    package func refusal(of head: RequestHeadInfo) -> Problem? {
        current.withLock { $0 }.refusal(of: head)
    }

    /// Finds the token with whose secret a request is signed; `nil` if it needs one, and has none.
    ///
    /// - `path`: stands for the request in the log.
    package func signer(of request: Request, at path: String, isSigned: ([UInt8]) -> Bool)
        -> SigningClient?
    {
        let policy: AccessPolicy = current.withLock { $0 }
        let token: BearerToken? = policy.tokens.first { isSigned($0.secret) }
        guard token != nil || !policy.takesTokens else {
            refusedTokens.note(path, isKnown: false, at: MonotonicClock.now)
            return nil
        }
        return SigningClient(
            grant: token?.grant ?? policy.users?[request.user] ?? .everything,
            user: token == nil ? request.user : nil,
            clientNames: request.clientNames,
            policy: policy,
            refusedTokens: refusedTokens
        )
    }

    /// See `AccessPolicy.service(at:)`.
    package func service(at host: String) -> String? { current.withLock { $0 }.service(at: host) }

    /// See `AccessPolicy.takesTokens`.
    @Sendable package func takesTokens() -> Bool { current.withLock { $0 }.takesTokens }

    /// Whether the node permits this to anybody, whatever the token.
    package func allows(_ permission: Permission) -> Bool {
        current.withLock { $0 }.allows(permission)
    }

    /// Why a client that was admitted may not do this as well; `nil` if it may.
    ///
    /// The request needs the permission from now on, so it ends if a reload takes that away.
    package func refusal(of permission: Permission, to request: Request) -> Problem? {
        request.require(permission.group)
        return current.withLock { $0 }.refusal(of: permission, to: request)
    }

    /// The same for a request to a queue, which a token that names the queue may make.
    package func refusal(of permission: Permission, toQueueRequest request: Request) -> Problem? {
        request.require(permission.group)
        return current.withLock { $0 }.refusal(of: permission, toQueueRequest: request)
    }

    /// Whether a request to a queue has a permission that it can do without.
    package func permits(_ permission: Permission, toQueueRequest request: Request) -> Bool {
        current.withLock { $0 }.refusal(of: permission, toQueueRequest: request) == nil
    }

    /// See `AccessPolicy.permissions(of:clientNames:user:)`.
    package func permissions(of request: Request) -> [Permission] {
        current.withLock { $0 }
            .permissions(of: request.fields, clientNames: request.clientNames, user: request.user)
    }
}
