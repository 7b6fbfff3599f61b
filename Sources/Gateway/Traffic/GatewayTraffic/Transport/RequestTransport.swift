// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// Carries one attempt of a request to an application, and its response back.
///
/// `ApplicationTransport` leads to this host, and `LaneTransport` to another. A transport stays on
/// the loop that has made it. No event comes from within one of its methods.
protocol RequestTransport: AnyObject {
    /// Bytes of the request's body that were written and have not left this node.
    var held: Int { get }
    /// Whether all that was written reaches the application even if the attempt is cancelled now.
    var hasDelivered: Bool { get }
    func write(_ content: [UInt8])
    func finish(trailers: HeaderFields)
    /// Notes that this many bytes of the response's content have left, so that more may come.
    func consume(_ count: Int)
    /// Ends the attempt; no event follows.
    func cancel()
    /// Gives up a member that does not answer; see `CallHandle.Action.withdraw`.
    func withdraw(evenIfSent: Bool)
    /// The socket to which the next bytes of the request's body may go within the kernel.
    var requestSocket: Int32? { get }
    /// This many bytes have gone to `requestSocket`.
    func passed(_ count: Int)
}

/// Takes the events of a `RequestTransport`.
protocol TransportListener: AnyObject {
    func receive(_ event: TransportEvent)
    /// Follows the events that have come together.
    func flush()
    /// Whether content can go to `responseSocket` once all earlier content has left.
    var takesDirectContent: Bool { get }
    /// The socket to which the next bytes of the response's content may go within the kernel.
    var responseSocket: Int32? { get }
}

enum TransportLimits {
    /// Bytes of one body that may wait at a node, and on the way to the next.
    static let window: Int = 256 * 1024
    /// Bytes that a call or a reply itself may carry (docs/internals/lane-protocol.md §8).
    static let callBytes: Int = 64 * 1024 - 512
    /// Responses up to this size go on in one piece, or fail as a whole, unless they trickle.
    static let shortBytes: Int = 60 * 1024

    /// How long a request may take to its application after its visitor has left.
    ///
    /// A safe request gets little time: it changes nothing, and its response has no reader.
    static func lingerTime(of method: HTTPMethod) -> Duration {
        [.get, .head, .options].contains(method) ? .seconds(1) : .seconds(60)
    }
}

extension EventLoop {
    /// Calls `finish` once `isDone` holds, or after `limit`; the pauses between two looks double.
    func wait(
        until isDone: @escaping () -> Bool,
        atMost limit: Duration,
        pause: Duration = .milliseconds(5),
        longestPause: Duration = .seconds(1),
        then finish: @escaping () -> Void
    ) {
        guard limit > .zero, !isDone() else { return finish() }
        schedule(at: now + pause) { [weak self] in
            self?.wait(
                until: isDone,
                atMost: limit - pause,
                pause: min(pause * 2, longestPause),
                longestPause: longestPause,
                then: finish
            )
        }
    }
}

/// The events of an attempt; the last one is `end`, `whole` or `failed`.
enum TransportEvent {
    /// The request is admitted, so a client that waits for 100 Continue may send its body.
    case proceed
    /// `held` has become less.
    case room
    /// The application wants no more of the request's body.
    case stopped
    case response(ResponseHead)
    case content(ArraySlice<UInt8>)
    /// This much content has gone to `TransportListener.responseSocket`.
    case passed(Int)
    case end(trailers: HeaderFields)
    /// A short response with all its content, in place of `response`, `content` and `end`.
    case whole(ResponseHead, content: [UInt8])
    case failed(TransportFailure)
}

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
    /// The member has version 0.1.0, which takes a request for an upgrade for a malformed one.
    case upgradeUnknown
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
        case .upgradeUnknown: .proxyUpgrade(member)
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
        case .rejected, .ended(.forgotten), .ended(.cancelled), .malformed, .upgradeUnknown:
            .uncertain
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
