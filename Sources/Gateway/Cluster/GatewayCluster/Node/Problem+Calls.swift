// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
package import HTTP1
import HTTPServer
package import Memberlist
package import Messaging

/// Calls of a member's method (`POST /rpc/{member}/{method}`).
extension Problem {
    /// A call that has no reply.
    package static func call(_ error: CallError, _ member: String, method: String) -> Problem {
        switch error {
        case .unknownMember: return .noSuchMember(member)
        case .memberNotAlive: return .membersNotAlive([member])
        case .notCapable:
            let detail =
                "\"\(member)\" cannot be called: it does not run pingd, or has --no-lanes."
            return Problem(.badGateway, .noLane, detail)
        case .unreachable:
            let detail = "\"\(member)\" could not be reached; nothing was done."
            return Problem(.badGateway, .unreachable, detail, retry: .possible)
        case .busy:
            let detail = "\"\(member)\" has too many calls, or is restarting; nothing was done."
            return Problem(.tooManyRequests, .busy, detail, retry: .afterOneSecond)
        case .unknownMethod:
            let detail =
                "No program on \"\(member)\" serves the method \"\(method)\"; nothing was done."
            return Problem(.notFound, .unknownMethod, detail)
        case .invalidMethod(_, let limit): return .callTooLarge(limit: limit)
        case .requestTooLarge:
            let detail = "The body is larger than the member accepts."
            return Problem(.contentTooLarge, .payloadTooLarge, detail)
        case .timedOut:
            let detail =
                "\"\(member)\" did not respond in time; the call may have been carried out."
            return Problem(.gatewayTimeout, .deadline, detail)
        case .lost, .notWanted:
            let detail = "\"\(member)\" has lost the call, which may have been carried out."
            return Problem(.badGateway, .callLost, detail)
        case .failed(""):
            return .callFailed("The application at \"\(member)\" failed without a reason.")
        case .failed(let message): return .callFailed(message)
        case .tooLarge:
            return .callFailed(
                "The call was carried out, but its reply is too large for this node."
            )
        case .cancelled: return .nodeStopped
        case .stopped: return .stoppedDuringCall
        }
    }

    /// This node has ended while the member had the call, or before.
    static let stoppedDuringCall = Problem(
        .serviceUnavailable,
        .nodeStopped,
        "The node has stopped; the request may have been carried out."
    )

    package static func callTooLarge(limit: Int) -> Problem {
        let detail = "The body is larger than \(limit) bytes, the limit of a call."
        return Problem(.contentTooLarge, .payloadTooLarge, detail).with(\.limit, limit)
    }

    static func callFailed(_ detail: String) -> Problem {
        Problem(.badGateway, .applicationFailed, detail)
    }
}

/// Reads of another member's API (`GET /nodes/{name}/{path}`).
extension Problem {
    static func answerTooLarge(_ member: String, limit: Int) -> Problem {
        let detail =
            "The response of \"\(member)\" is larger than \(limit) bytes; ask for less, or ask it "
            + "directly."
        return Problem(.badGateway, .answerTooLarge, detail).with(\.limit, limit)
    }

    package static let doctorIsBusy = Problem(
        .tooManyRequests,
        .overloaded,
        "Another examination of the members is in progress; try again when it has finished.",
        retry: .afterOneSecond
    )

    static let tooManyReads = Problem(
        .tooManyRequests,
        .overloaded,
        "This node already waits for too many responses of other members.",
        retry: .afterOneSecond
    )
}

/// Requests to the application beside a member (`/proxy/{member}/…`).
///
/// If the application may have carried out the request, the request can be sent again only
/// if `isIdempotent` (RFC 9110 §9.2.2).
extension Problem {
    /// The call that carried the request ended without a reply.
    package static func proxy(
        _ failure: CallFailure,
        _ member: String,
        isIdempotent: Bool
    ) -> Problem {
        switch failure {
        case .unknownMember: return .noSuchMember(member)
        case .memberNotAlive: return .proxyNotAlive(member)
        case .notCapable:
            let detail =
                "\"\(member)\" cannot get proxied requests: it does not run pingd, or has "
                + "--no-lanes."
            return Problem(.badGateway, .noLane, detail)
        case .unreachable:
            let detail = "\"\(member)\" could not be reached; nothing was done."
            return Problem(.badGateway, .unreachable, detail, retry: .possible)
        case .forgotten:
            let detail =
                "\"\(member)\" has restarted, or the connection to it broke; the request may have "
                + "been carried out."
            return Problem(.badGateway, .callLost, detail, retry: .ifSafe(isIdempotent))
        case .deadline: return .proxyTimeout(member, isIdempotent: isIdempotent)
        case .cancelled:
            let detail = "The response of \"\(member)\" broke off."
            return Problem(.badGateway, .brokenAnswer, detail)
        case .tooLarge: return .proxyHeadTooLarge
        case .overloaded: return .proxyBusy(member)
        case .stopped: return .stoppedDuringCall
        }
    }

    /// The reply to that call has another status than `ok`.
    package static func proxy(
        _ status: LaneStatus,
        _ member: String,
        isIdempotent: Bool
    ) -> Problem {
        switch status {
        case .busy: return .proxyBusy(member)
        case .unknownMethod:
            let detail =
                "\"\(member)\" has no application for proxied requests; start its pingd with "
                + "--upstream, or update it."
            return Problem(.notFound, .noUpstream, detail)
        case .deadline: return .proxyTimeout(member, isIdempotent: isIdempotent)
        default: return .proxyBadAnswer(member)
        }
    }

    /// The node beside the application says why there is no response.
    package static func proxy(
        _ refusal: ProxyRefusal,
        _ member: String,
        isIdempotent: Bool
    ) -> Problem {
        let (status, code, retry): (HTTPStatus, ErrorCode, Retry) =
            switch refusal.code {
            case .noUpstream: (.notFound, .noUpstream, .useless)
            case .notAllowed: (.forbidden, .proxyNotAllowed, .useless)
            case .unreachable: (.badGateway, .upstreamUnreachable, .possible)
            case .timeout: (.gatewayTimeout, .upstreamTimeout, .ifSafe(isIdempotent))
            case .broken: (.badGateway, .badUpstreamAnswer, .useless)
            case .overloaded: (.tooManyRequests, .upstreamOverloaded, .possible)
            case .invalidRequest: (.badRequest, .invalidRequest, .useless)
            }
        return Problem(status, code, "\"\(member)\" reports: \(refusal.sentence)", retry: retry)
    }

    /// `Via` names this node: the request has passed it before.
    package static let proxyLoop = Problem(
        HTTPStatus(508),
        .loopDetected,
        "The request has passed this node before; an application sends it in a loop."
    )

    /// The request came to the API, and the applications have an address of their own.
    package static func proxyElsewhere(_ address: String) -> Problem {
        let detail =
            "This node accepts requests to applications only at \(address) (--proxy-listen)."
        return Problem(.misdirectedRequest, .misdirectedRequest, detail)
    }

    package static let proxyHeadTooLarge = Problem(
        .requestHeaderFieldsTooLarge,
        .headTooLarge,
        "The headers are too large to be passed between members: the limits are 512 headers, "
            + "64 KiB for one, and 128 KiB for all."
    )

    package static func proxyNotAlive(_ member: String) -> Problem {
        let detail = "\"\(member)\" is dead or has left; nothing was done."
        return Problem(.conflict, .memberNotAlive, detail, retry: .possible)
    }

    package static func proxyTimeout(_ member: String, isIdempotent: Bool) -> Problem {
        let detail =
            "\"\(member)\" did not respond in time; the request may have been carried out."
        return Problem(.gatewayTimeout, .timeout, detail, retry: .ifSafe(isIdempotent))
    }

    /// This node's own time is over; the member may have a longer one.
    package static func proxyOverdue(_ member: String, isIdempotent: Bool) -> Problem {
        let detail =
            "\"\(member)\" did not respond within this node's --proxy-timeout; the request may "
            + "have been carried out."
        return Problem(.gatewayTimeout, .timeout, detail, retry: .ifSafe(isIdempotent))
    }

    /// The member's bytes are not a response.
    package static func proxyBadAnswer(_ member: String) -> Problem {
        let detail = "The response of \"\(member)\" is malformed."
        return Problem(.badGateway, .brokenAnswer, detail)
    }

    /// `name` is that of a service or a member.
    package static func tooManyStreams(to name: String) -> Problem {
        let detail: String =
            "This node has too many open requests to \"\(name)\" (--proxy-streams, or its limit "
            + "of open files); nothing was done."
        return Problem(.tooManyRequests, .overloaded, detail, retry: .afterOneSecond)
    }

    package static func proxyBusy(_ member: String) -> Problem {
        let detail = "\"\(member)\" has too many requests; nothing was done."
        return Problem(.tooManyRequests, .overloaded, detail, retry: .possible)
    }
}

extension Retry {
    /// The first request may have been carried out.
    fileprivate static func ifSafe(_ isIdempotent: Bool) -> Retry {
        isIdempotent ? .possible : .useless
    }
}
