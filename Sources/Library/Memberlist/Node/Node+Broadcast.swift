// SPDX-License-Identifier: Apache-2.0

import Membership
import Wire

/// Gossips a message to the cluster (protocol §12.3).
extension Node {
    /// Gossips `payload` to the cluster, and waits until that is done.
    ///
    /// The payload travels in the packets that carry membership messages. It goes to random
    /// members, as many times as a membership message: `RetransmitMult` times the number of digits
    /// of the cluster's size. Members receive it as a message (``messages``) and do not pass it on.
    /// In a cluster with more members than that, repeat what is new to you, or use
    /// ``send(_:to:reliable:confirm:timeout:)``. Broadcasts may arrive out of order.
    ///
    /// Of every four packets that both want to fill, one takes broadcasts first and three take
    /// membership messages, so neither delays the other for long. Cancelling the task ends the
    /// wait, not the broadcast.
    ///
    /// ```swift
    /// try await node.broadcast(Array("cache 17 is stale".utf8), name: "cache 17")
    /// ```
    ///
    /// - Parameters:
    ///   - payload: at most what one packet carries beside the label and the encryption, about
    ///     1,390 bytes.
    ///   - name: a newer broadcast of the same name replaces one that still waits.
    ///   - timeout: the longest wait. A broadcast that needs longer is sent all the same.
    /// - Returns: the outcome.
    /// - Throws: a ``BroadcastError`` if the payload cannot be sent, or was not within `timeout`.
    @discardableResult
    public func broadcast(
        _ payload: [UInt8],
        name: String? = nil,
        timeout: Duration = .seconds(10)
    ) async throws(BroadcastError) -> BroadcastOutcome {
        try await request { $0.requests.broadcast(payload, name: name, timeout: timeout, $1) }
    }

    /// Queues `payload` once for each member with lanes, and in packets for some of the others.
    ///
    /// Returns the number of members that may receive it. If that number is 0, nothing is queued,
    /// and neither if `claim` was taken before.
    package func broadcastToAll(
        _ payload: [UInt8],
        claim: RequestClaim
    ) async -> Result<Int, BroadcastError> {
        await answer(ifStopped: .failure(.stopped)) { node, answer in
            guard claim.take() else { return answer.fulfil(.failure(.cancelled)) }
            node.broadcastToAll(payload, answer)
        }
    }
}

extension NodeLoop {
    /// Sends a broadcast over lanes where it can, since gossip reaches only a few members.
    ///
    /// Gossip cannot leave out the members with lanes, which would get the payload twice. So beside
    /// them, members without lanes get packets of their own: as many as gossip would send.
    fileprivate func broadcastToAll(
        _ payload: [UInt8],
        _ answer: Promise<Result<Int, BroadcastError>>
    ) {
        let others: [Membership.Member] = participant.directory.others
        let byLane: [Membership.Member] =
            settings.lanes ? others.filter(LanePool.announcesLanes) : []
        guard !byLane.isEmpty else { return answer.fulfil(requests.queueBroadcast(payload)) }
        let limit: Int = inspect { $0.broadcastLimit }
        guard payload.count <= limit else {
            return answer.fulfil(.failure(.payloadTooLarge(limit: limit)))
        }
        let byPacket: [String] = others.filter { !LanePool.announcesLanes($0) }.shuffled()
            .prefix(inspect { $0.transmitLimit }).map(\.name.text)
        let threads: TrafficThreads = lanes.threads
        threads.ask {
            $0.sender.broadcast(payload, to: byLane)
        } then: { results in
            guard !results.isEmpty else { return }
            let refused: Int = results.reduce(0, +)
            guard refused < byLane.count else {
                return answer.fulfil(.failure(.queueFull(limit: StreamSends.waitingLimit)))
            }
            if !byPacket.isEmpty {
                threads.send(
                    MessageRequest(to: .named(byPacket), payload: payload, reliable: false)
                ) {
                    _ in
                }
            }
            answer.fulfil(.success(others.count - refused))
        }
    }
}

/// The outcome of a broadcast.
public enum BroadcastOutcome: Sendable, Equatable {
    /// The broadcast was sent as often as it had to be: `RetransmitMult` times the number of digits
    /// of the cluster's size, each time to a random member.
    ///
    /// With the LAN profile, all members probably have it in a cluster of up to four. In a larger
    /// one, expect some to have missed it. Members do not confirm it.
    case told
    /// A newer broadcast of the same name replaced this one before it was sent that often.
    case replaced
    /// No other member is alive or suspect, so nothing was sent.
    case nobodyElse
}

/// Why a broadcast was not sent, or not completed.
public enum BroadcastError: Error, Sendable, Equatable {
    /// The payload is larger than what a gossip packet carries beside the label and the encryption.
    case payloadTooLarge(limit: Int)
    /// This many broadcasts wait already.
    case queueFull(limit: Int)
    /// The broadcast still waits, and will be sent.
    case timedOut
    /// The task was cancelled. A broadcast that was queued by then is sent all the same.
    case cancelled
    /// The node has shut down.
    case stopped

    /// Returns `nil` if there is no other member, which is no error.
    init?(_ refusal: BroadcastRefusal) {
        switch refusal {
        case .payloadTooLong(_, let limit): self = .payloadTooLarge(limit: limit)
        case .queueFull(let limit): self = .queueFull(limit: limit)
        case .noReceivers: return nil
        }
    }
}

extension BroadcastError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .payloadTooLarge(let limit): "the broadcast is larger than \(limit) bytes"
        case .queueFull(let limit): "\(limit) broadcasts already wait to be sent"
        case .timedOut: "the broadcast still waits to be sent"
        case .cancelled: "the task that waited for the broadcast was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}
