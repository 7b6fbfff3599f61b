// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayJobs
package import GatewayRequests
package import HTTP1
package import HTTPServer
import JSONText
import JobQueue
import Reactor
import SQS
import TLS
import TextForms
import WireSecurity

/// The listener of `--sqs`: the job queues in the protocol of Amazon SQS (docs/jobs/sqs.md).
///
/// It translates, and has no state. A signature covers the body, which also names the queue, so
/// the router admits by host and origin alone, and the handler by token.
package struct SQSFrontend: Sendable {
    package let admission: AccessControl
    private let client: QueueClient

    package init(_ client: QueueClient, admission: AccessControl) {
        self.client = client
        self.admission = admission
    }

    package static func adapt(_ limits: inout HTTPLimits) {
        // The largest message may have three times its size in JSON.
        limits.bodyBytes = 3 * JobContent.payloadLimit + (256 << 10)
        // A body is read before its client is known.
        limits.arrivingBytes = 128 << 20
    }

    package var routes: Router {
        var router = Router()
        router.admission = { [admission] head in
            guard head.method == .post, head.fields.contains("X-Amz-Target") else {
                let body: [UInt8] = Array(SQSError.queryRefusal.utf8)
                return Response(.badRequest, fields: ["Content-Type": "text/xml"], body: body)
            }
            if let problem = admission.refusal(of: head) { return SQSError(problem).response }
            do throws(SQSError) {
                if admission.takesTokens() { _ = try RequestSignature(in: head.fields) }
                return nil
            } catch {
                return error.response
            }
        }
        router.admissionVersion = admission.version
        router.problem = { SQSError(Problem.server($0)).response }
        // Some SDKs post to the URL of the queue.
        router.on(.post, "/{sqs...}", for: .open) { request, responder in
            Reply(to: responder) {
                do throws(SQSError) { return try handle(request) } catch {
                    return .now(error.response)
                }
            }
        }
        return router
    }

    private func handle(_ http: Request) throws(SQSError) -> Handling {
        let version: UInt64 = admission.version()
        let signer: SigningClient = try signer(of: http)
        let request = try SQSRequest(target: http.fields["X-Amz-Target"] ?? "", body: http.body)
        let queue: String = request.queue
        try signer.require(
            request.action.permissions,
            at: request.action.isDestructive ? nil : queue
        )
        let messages = MessageActions(client: client, queue: queue)
        let queues = QueueActions(client: client, queue: queue, request: http, signer: signer)
        switch request.action {
        case .send(let entries):
            return messages.send(entries, key: http.fields["amz-sdk-invocation-id"])
        case .receive(let poll):
            return messages.receive(poll) { () throws(SQSError) in
                // A reload may have taken the token away while the poll waited.
                guard admission.version() != version else { return }
                try self.signer(of: http).require(request.action.permissions, at: queue)
            }
        case .delete(let entries): return messages.delete(entries)
        case .changeVisibility(let entries): return messages.changeVisibility(entries)
        case .createQueue(let attributes): return queues.create(attributes)
        case .getQueueURL: return queues.find()
        case .listQueues(let prefix, let limit, let after):
            return queues.list(prefix: prefix, limit: limit, after: after)
        case .getAttributes(let names): return queues.attributes(names)
        case .setAttributes(let attributes): return queues.set(attributes)
        case .purgeQueue: return queues.purge(deletes: false)
        case .deleteQueue: return queues.purge(deletes: true)
        }
    }

    private func signer(of request: Request) throws(SQSError) -> SigningClient {
        var signed: (by: RequestSignature, text: [UInt8])?
        if admission.takesTokens() {
            let signature = try RequestSignature(in: request.fields)
            try signature.checkAge(atUnixSeconds: UnixTime.now.seconds)
            let text: [UInt8] = signature.text(
                path: request.rawPath,
                query: request.rawQuery,
                body: request.body
            ) { ContentHash.sha256($0).hexadecimal }
            signed = (signature, text)
        }
        let signer: SigningClient? = admission.signer(of: request, at: "/sqs") { secret in
            signed?.by.isMade(with: secret, over: signed?.text ?? [], hmac: SigningKey.hmacSHA256)
                == true
        }
        guard let signer else {
            let message: String =
                "The signature is not that of a token of this node; give the token as the secret "
                + "access key."
            throw SQSError(.signatureDoesNotMatch, message)
        }
        return signer
    }
}

extension SQSRequest.Action {
    /// Those of the routes below `/queues` that do the same.
    fileprivate var permissions: [Permission] {
        switch self {
        case .send: [.send]
        case .receive, .delete, .changeVisibility: [.send, .read]
        // To create a queue that exists changes nothing.
        case .createQueue, .getQueueURL, .listQueues, .getAttributes: [.read]
        case .setAttributes, .purgeQueue, .deleteQueue: [.operate]
        }
    }

    /// Whether it is more than a token for the queue permits.
    fileprivate var isDestructive: Bool { self == .purgeQueue || self == .deleteQueue }
}

extension SigningClient {
    func require(_ permissions: [Permission], at queue: String?) throws(SQSError) {
        for permission in permissions {
            if let problem = refusal(of: permission, at: queue) { throw SQSError(problem) }
        }
    }
}
