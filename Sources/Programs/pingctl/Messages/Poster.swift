// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Posts the messages or jobs of `pingctl send`, and knows whether the node may have them.
final class Poster {
    let node: NodeClient
    /// Whether the node may have the last body, although it has not said so.
    private(set) var isInDoubt: Bool = false
    /// Whether the node has responded in this run.
    private(set) var hasConnected: Bool = false

    init(_ node: NodeClient) { self.node = node }

    /// Posts a body until `retry` is content; returns `nil` after SIGINT or SIGTERM.
    ///
    /// - `key`: the idempotency key of the first request.
    /// - `retry`: gets each answer, and returns `nil` if that answer is final.
    func post<Body>(
        _ upload: Upload,
        to target: String,
        key: String?,
        retry: (PostAnswer<Body>) -> PostRetry?
    ) -> PostAnswer<Body>? {
        var key: String? = key
        isInDoubt = false
        while !Signals.haveInterrupted {
            var request = node.request(target, uploading: upload, waiting: NodeClient.grace)
            request.fields = key.map { ["Idempotency-Key: \($0)"] } ?? []
            guard let answer: PostAnswer<Body> = perform(request) else { return nil }
            switch retry(answer) {
            case nil: return answer
            case .after(let pause)?: node.pool.pauseUnlessInterrupted(pause)
            case .underKey(let next)?: key = next
            }
        }
        return nil
    }

    private func perform<Body>(_ request: TransferRequest) -> PostAnswer<Body>? {
        var isReplay: Bool = false
        do throws(PingctlError) {
            guard let reply = try node.pool.performUnlessInterrupted(request) else {
                isInDoubt = true
                return nil
            }
            hasConnected = true
            isReplay = reply.isReplay
            // A replay is the result of the earlier requests; another refusal says nothing of them.
            if isReplay { isInDoubt = false }
            let decoded = try node.answer(to: reply, for: Body.self)
            isInDoubt = false
            return PostAnswer(result: .success(decoded), isReplay: isReplay)
        } catch {
            // libcurl repeats a request with a key if its kept connection breaks, and reports only
            // the failure of the repetition.
            let mayBeRepetition: Bool =
                if case .transfer = error { request.isRepeatable && hasConnected } else { false }
            isInDoubt = isInDoubt || error.mayHaveBeenCarriedOut || mayBeRepetition
            // A node that has answered before is no wrong port.
            if case .transfer(.noResponse, let server) = error, hasConnected {
                return PostAnswer(result: .failure(.transfer(.connectionLost, server)))
            }
            return PostAnswer(result: .failure(error), isReplay: isReplay)
        }
    }
}

/// The node's response to a request of a `Poster`.
struct PostAnswer<Body: Decodable & Equatable & Sendable> {
    var result: Result<NodeClient.DecodedReply<Body>, PingctlError>
    /// Whether the node has stored it for an earlier request with the same idempotency key.
    var isReplay: Bool = false
}

/// How a `Poster` sends its body again.
enum PostRetry {
    case after(Duration)
    /// At once, under another idempotency key.
    case underKey(String)
}
