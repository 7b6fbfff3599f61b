// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTPServer
import Memberlist
import Reactor
import Serf
import Synchronization

/// Sends this node's user events in a Serf cluster, no faster than gossip carries them.
final class SerfEventSender: Sendable {
    /// The longest wait for gossip to catch up.
    static let longestWait = Duration.seconds(8)
    /// Requests that may wait at once; each asks the gossip thread again and again.
    private static let waitingLimit = 64
    private static let pause = Duration.milliseconds(50)

    private let access: NodeAccess
    private let waiting = Atomic(0)
    private let hasSent = Atomic(false)
    private let hasEnded = Atomic(false)

    init(_ access: NodeAccess) { self.access = access }

    /// Queues an event for gossip, and returns its Lamport time.
    func send(_ event: UserEvent) async throws(Problem) -> UInt64 {
        if let time = try await queue(event) { return time }
        defer { waiting.subtract(1, ordering: .relaxed) }
        var time: UInt64?
        if waiting.add(1, ordering: .relaxed).newValue <= Self.waitingLimit {
            let end = ContinuousClock.now + Self.longestWait
            try await end.wait(every: Self.pause) { () async throws(Problem) in
                time = try await queue(event)
                return time != nil
            }
        }
        guard let time else { throw .serf(.gossipBusy, payloadBytes: event.payload.count) }
        return time
    }

    /// `nil` while gossip is busy.
    private func queue(_ event: UserEvent) async throws(Problem) -> UInt64? {
        hasSent.store(true, ordering: .sequentiallyConsistent)
        guard !hasEnded.load(ordering: .sequentiallyConsistent) else {
            throw .server(.shuttingDown)
        }
        let result = await access.node.withSerf {
            serf,
            _ throws(SerfRefusal) -> (UInt64, [SerfOutput]) in
            let time = serf.eventClock.time
            let name = event.name
            return (
                time, try serf.send(event: name, payload: event.payload, coalesces: event.coalesces)
            )
        }
        switch result {
        case nil: throw .nodeStopped
        case .success(let time)?: return time
        case .failure(.gossipBusy)?: return nil
        case .failure(let refusal)?: throw .serf(refusal, payloadBytes: event.payload.count)
        }
    }

    /// Refuses further events.
    func end() { hasEnded.store(true, ordering: .sequentiallyConsistent) }

    /// Waits until gossip has carried the events; polls, because its queue reports no changes.
    func waitUntilSent(by deadline: ContinuousClock.Instant) async {
        await deadline.wait(every: Self.pause) { await !isSending }
    }

    /// Whether events of this node may still wait to be gossiped.
    private var isSending: Bool {
        get async {
            guard hasSent.load(ordering: .sequentiallyConsistent) else { return false }
            return await access.node.withSerf { serf, _ in (serf.queuedBroadcasts > 0, []) }
                == .success(true)
        }
    }
}
