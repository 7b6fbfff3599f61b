// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import Memberlist
import Reactor

/// A message that the node has sent, with the status of its copies.
struct SentMessage: Equatable, Sendable {
    let id: String
    /// How far the copies are followed.
    let confirm: Confirmation
    /// One for each recipient, in the order of the response.
    var copies: [SentCopy]
    private let postedAt = MonotonicClock.now

    /// Milliseconds since the message was posted.
    var age: Double { (MonotonicClock.now - postedAt) / .milliseconds(1) }

    /// The estimated size in memory.
    var size: Int { copies.reduce(256) { $0 + $1.size } }

    /// The response to `POST /send`: 202 while a copy is pending, 502 when all have failed.
    ///
    /// `outbox` says why durable copies wait.
    func answer(_ outbox: Outbox? = nil) -> Response {
        let body: SendResultBody = body(outbox)
        guard copies.isEmpty || body.failed < copies.count else {
            return Problem.deliveryFailed(id: id, copies: copies).response
        }
        return Response(body.pending == 0 ? .ok : .accepted, json: body, capacity: capacity)
    }

    /// The response to `GET /send/{id}`.
    func report(_ outbox: Outbox?) -> Response { Response(json: body(outbox), capacity: capacity) }

    private var capacity: Int { 96 + 112 * copies.count }

    private func body(_ outbox: Outbox?) -> SendResultBody {
        var (sent, delivered, failed, pending): (Int, Int, Int, Int) = (0, 0, 0, 0)
        let results: [RecipientResultBody] = copies.map { copy in
            let (status, body): (DeliveryStatus, RecipientResultBody) = (
                copy.status, copy.body(in: outbox)
            )
            if status == .sent || status == .delivered { sent += 1 }
            if status == .delivered { delivered += 1 }
            if status == .failed { failed += 1 }
            if !status.satisfies(confirm, isConfirmable: body.confirmable == true) { pending += 1 }
            return body
        }
        return SendResultBody(
            id: id,
            sent: sent,
            delivered: delivered,
            failed: failed,
            pending: pending,
            results: results
        )
    }
}

/// One recipient's copy of a sent message, as the node or the journal has last reported it.
enum SentCopy: Equatable, Sendable {
    /// A copy that the node sends at once.
    case direct(Delivery)
    /// A copy in the outbox; `milliseconds` is the time from the request to this status.
    case durable(
        OutboxStatus,
        recipient: String,
        bytes: Int,
        milliseconds: Double,
        detour: String? = nil
    )

    /// A copy that the journal has stored; when its status changed is unknown, so the time is 0.
    init(_ copy: OutboxCopy) {
        self = .durable(copy.status, recipient: copy.recipient, bytes: copy.bytes, milliseconds: 0)
    }

    var recipient: String {
        switch self {
        case .direct(let delivery): delivery.recipient
        case .durable(_, let recipient, _, _, _): recipient
        }
    }

    var status: DeliveryStatus {
        switch self {
        case .direct(let delivery): delivery.status
        case .durable(.waiting, _, _, _, _): .queued
        case .durable(.sent, _, _, _, _): .sent
        case .durable(.delivered, _, _, _, _): .delivered
        case .durable: .failed
        }
    }

    /// The estimated size in memory, with the sentence of a failure.
    var size: Int { 160 + recipient.utf8.count + (failure?.sentence.utf8.count ?? 0) }

    /// Whether the recipient confirms messages; `nil` while the copy has not left the outbox.
    var isConfirmable: Bool? {
        if case .direct(let delivery) = self {
            delivery.isConfirmable
        } else {
            path.map { $0 == .lane }
        }
    }

    /// How the copy travels; `nil` while it has not left the outbox.
    private var path: MessagePath? {
        switch self {
        case .direct(let delivery): delivery.path
        case .durable(.delivered, _, _, _, _): .lane
        case .durable(.sent, _, _, _, _): .stream
        case .durable: nil
        }
    }

    /// Why the copy has failed: a code for programs, and a sentence without a full stop.
    ///
    /// A reader who takes the copy for lost sends it again, so the sentence says if that is unsafe.
    var failure: (code: String, sentence: String)? {
        guard status == .failed else { return nil }
        return cause.map { ($0.code, $0.sentence + (hasNotArrived ? "" : "; it may have arrived")) }
    }

    private var cause: (code: String, sentence: String)? {
        switch self {
        case .direct(let delivery): delivery.failure.map { ($0.code, $0.sentence) }
        case .durable(.expired, _, _, _, _):
            (
                RecipientErrorCode.expired.rawValue,
                "the time for this message ended before the member had confirmed it"
            )
        case .durable(.failed, _, _, _, _):
            (RecipientErrorCode.givenUp.rawValue, "the message was abandoned")
        case .durable(.damaged, _, _, _, _):
            (RecipientErrorCode.givenUp.rawValue, "the message was damaged on the sender's disk")
        case .durable(.cancelled, _, _, _, _):
            (
                RecipientErrorCode.givenUp.rawValue,
                "the message was cancelled before the member had confirmed it"
            )
        case .durable(.refused, _, _, _, _):
            (
                RecipientErrorCode.overloaded.rawValue,
                "the member is away, and the outbox has no room for more of its messages"
            )
        case .durable: nil
        }
    }

    /// Whether the copy has failed and cannot have arrived, so that sending it again is safe.
    var hasNotArrived: Bool {
        switch self {
        case .direct(let delivery): delivery.hasNotArrived
        // Any other copy may have been on its way, also before a restart.
        case .durable(let status, _, _, _, _): status == .refused
        }
    }

    /// The body, with the reason if the copy waits in the outbox.
    func body(in outbox: Outbox?) -> RecipientResultBody {
        var body = body
        if case .durable(.waiting, let recipient, _, _, _) = self {
            body.reason = outbox?.reason(for: recipient).rawValue
        }
        return body
    }

    var body: RecipientResultBody {
        let (bytes, milliseconds, detour): (Int, Double, String?)
        switch self {
        case .direct(let delivery):
            let (seconds, attoseconds) = delivery.elapsed.components
            bytes = delivery.bytes
            detour = delivery.detour
            milliseconds = Double(seconds) * 1_000 + Double(attoseconds) / 1e15
        case .durable(_, _, let size, let time, let relay):
            bytes = size
            milliseconds = time
            detour = relay
        }
        let failure = failure
        return RecipientResultBody(
            to: recipient,
            status: status.rawValue,
            via: path?.rawValue ?? "outbox",
            detour: detour,
            confirmable: isConfirmable,
            bytes: bytes,
            ms: milliseconds,
            error: failure?.sentence,
            code: failure?.code
        )
    }
}

extension DeliveryFailure {
    /// A sentence for people, without a full stop.
    fileprivate var sentence: String {
        switch self {
        case .timedOut: "the member was not seen to accept the message in time"
        case .connectionRefused: "nothing listens at the member's address"
        case .unreachable(let number):
            "the member's address cannot be reached: \(Errno(code: number))"
        case .connectionLost(let number): "the connection broke: \(Errno(code: number))"
        case .unusableAddress: "the member has no usable address"
        case .noLane: "a topic needs a lane, and this node has none to the member at the moment"
        case .overloaded: "too many messages already wait for this member"
        case .unconfirmed: "the member did not confirm the message"
        case .stopped: "this node is shutting down"
        }
    }
}
