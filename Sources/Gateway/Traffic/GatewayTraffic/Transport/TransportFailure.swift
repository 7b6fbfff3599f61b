// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import Memberlist
import Messaging
import ServiceRouting

/// Why an attempt has no complete response.
enum TransportFailure: Error {
    /// The instance's node responds in place of the application.
    case refused(ProxyRefusal)
    /// The member has not taken the call.
    case rejected(LaneStatus)
    /// The call, or a response that had begun, has broken off.
    case ended(CallFailure)
    /// The member's frames cannot be read.
    case malformed
    /// The application has changed to a protocol that the client has not offered.
    case unwantedUpgrade
    case headTooLarge
    /// The response has not begun in time.
    case overdue

    /// What the client is told.
    func problem(at member: String, isIdempotent: Bool) -> Problem {
        switch self {
        case .refused(let refusal): .proxy(refusal, member, isIdempotent: isIdempotent)
        case .rejected(let status): .proxy(status, member, isIdempotent: isIdempotent)
        case .ended(let failure): .proxy(failure, member, isIdempotent: isIdempotent)
        case .malformed, .unwantedUpgrade: .proxyBadAnswer(member)
        case .headTooLarge: .proxyHeadTooLarge
        case .overdue: .proxyOverdue(member, isIdempotent: isIdempotent)
        }
    }

    /// Whether the application may have seen the request, which decides about another attempt.
    var kind: AttemptFailure {
        switch self {
        case .refused(let refusal): Self.kind(of: refusal)
        // A node that is about to leave replies `busy`.
        case .rejected(.busy), .rejected(.unknownMethod): .notReached
        case .ended(.unknownMember), .ended(.memberNotAlive), .ended(.notCapable),
            .ended(.unreachable):
            .notReached
        case .ended(.overloaded): .overloaded
        case .ended(.deadline), .overdue: .timedOut
        case .rejected, .ended(.forgotten), .ended(.cancelled), .malformed: .uncertain
        case .ended(.tooLarge), .ended(.stopped), .unwantedUpgrade, .headTooLarge: .final
        }
    }

    /// Whether the member's node has not taken the request, as one does that restarts.
    var isAbsence: Bool {
        switch self {
        case .rejected(.busy), .ended(.unknownMember), .ended(.memberNotAlive),
            .ended(.unreachable):
            true
        default: false
        }
    }

    /// Whether any client can cause it; a member that is not allowed fails all its clients.
    var isClientsFault: Bool {
        guard case .refused(let refusal) = self else { return false }
        return refusal.cause == .method || refusal.cause == .path
    }

    private static func kind(of refusal: ProxyRefusal) -> AttemptFailure {
        switch refusal.code {
        case .noUpstream, .unreachable: .notReached
        case .overloaded: .overloaded
        case .broken: refusal.cause == .responseBegun ? .badResponse : .broken
        case .timeout: .timedOut
        case .notAllowed: refusal.cause == .member ? .notReached : .final
        case .invalidRequest: .final
        }
    }
}
