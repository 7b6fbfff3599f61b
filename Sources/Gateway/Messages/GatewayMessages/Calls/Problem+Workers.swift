// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
import HTTPServer
package import MessageBuffers

/// Workers that take calls and queries over HTTP (`/rpc/next`, `/queries/next`) and answer them.
extension Problem {
    /// `request` is what the worker has taken: a call or a query.
    package static func reply(_ refusal: CallQueue.ReplyRefusal, to request: String = "call")
        -> Problem
    {
        switch refusal {
        case .unknown:
            Problem(.notFound, .unknownCall, "No worker has taken a \(request) with this id.")
        case .leaseOver:
            Problem(
                .conflict,
                .leaseOver,
                "The lease has ended, so another worker gets the \(request)."
            )
        case .answered:
            Problem(
                .conflict,
                .alreadyAnswered,
                "The \(request) with this id already has an answer."
            )
        case .callOver: Problem(.conflict, .callOver, "The caller no longer waits for a reply.")
        case .tooLong(let limit): .payloadTooLarge(limit: limit)
        }
    }

    package static let tooManyMethods = Problem(
        .tooManyRequests,
        .busy,
        "The workers of this node serve too many different methods.",
        retry: .afterOneSecond
    )
}
