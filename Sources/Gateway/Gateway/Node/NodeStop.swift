// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayDNS
import GatewayJobs
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import HTTPServer
import Journal
import Logging
import Memberlist
package import Messaging
import Reactor

/// How a node ends.
package struct StopSettings: Sendable {
    let ending: MemberEnding
    /// How long requests to applications, and calls, may take.
    let grace: Duration
    /// How long other requests to the API, and exchanges on forwarded connections, may take.
    let shortGrace: Duration
    /// Asks the supervisor for more time, while the handover of jobs makes progress.
    let extend: @Sendable () -> Void

    package init(
        _ ending: MemberEnding,
        grace: Duration,
        shortGrace: Duration,
        extend: @escaping @Sendable () -> Void
    ) {
        self.extend = extend
        self.ending = ending
        self.grace = grace
        self.shortGrace = shortGrace
    }
}

/// The order in which a node stops, up to the moment at which it may leave its cluster.
///
/// The next process cannot start before this one has ended. So a node that closes its listeners and
/// then waits for a download is away for as long as that takes. And a node that leaves first
/// accepts work that it can no longer do. The order avoids both:
///
/// 1. Announce the stop, and serve as usual until the requests that were open have ended. A node
///    that retires then hands its jobs over.
/// 2. Let new connections wait in their sockets, and finish the requests that came meanwhile; see
///    `StopPause`.
/// 3. Take no more events and messages. Then close the listeners, and end at once what has no end:
///    polls, streams and idle connections.
/// 4. Send the last events and replies, and give back the jobs that have found no worker.
///
/// For example, with a download of 20 s open, visitors are served for these 20 s, and then wait for
/// some milliseconds of step 2 and for the start of the next process.
struct NodeStop {
    /// The time for a request that comes at the last moment, also with a shorter grace.
    private static let leastGrace: Duration = .seconds(1)
    /// How long the last responses and replies may take on their way.
    private static let flushTime: Duration = .milliseconds(250)

    let settings: StopSettings
    let listeners: [GatewayListener]
    let core: GatewayCore
    let node: NodeFeatures

    private var open: OpenRequests { node.access.openRequests }
    private var grace: Duration { max(settings.grace, Self.leastGrace) }

    func run() async {
        // `POST /leave` has finished the node's work, and has only left the listeners open.
        let hasLeft: Bool = node.access.node.readiness.isLeaving
        async let announcement: Void = node.metadata.announce(
            settings.ending,
            within: ServiceAnnouncer.timeout
        )
        await leaveBalancer()
        let end: ContinuousClock.Instant = .now + (hasLeft ? .zero : settings.grace)
        await finishOpenRequests(until: end)
        await announcement
        let pause = StopPause(
            ending: settings.ending,
            grace: grace,
            listeners: listeners,
            access: node.access
        )
        var readsEnd: ContinuousClock.Instant = .now + pause.limit
        if !hasLeft {
            if settings.ending == .leave { await node.queues.leave(whenAdvancing: settings.extend) }
            await node.queues.stepDown()
            readsEnd = await pause.run(until: end)
        }
        if .now >= end, case let count = open.count, count > 0 {
            core.logger.warning(
                "requests are still open after --shutdown-timeout",
                metadata: ["count": "\(count)"]
            )
        }
        if settings.ending == .stop {
            await finishInput()
            core.feed.endStreams()
        }
        await closeListeners(grace: hasLeft ? .zero : settings.shortGrace, readsEnd: readsEnd)
        await node.messages.finishEvents()
        await node.queues.finishLeases()
        await node.access.node.finishCalls(within: Self.flushTime)
        await node.queues.retire()
        if settings.ending == .leave, !hasLeft { await reportStrandedMessages() }
    }

    /// Logs what `POST /leave` would tell its client; no member takes these messages over.
    private func reportStrandedMessages() async {
        guard let held = await node.messages.journal?.perform(.holdings(), within: Self.flushTime),
            held.inbox + held.deadLetters + held.outbox > 0
        else { return }
        core.logger.error(
            "the node leaves with messages that only its disk has",
            metadata: [
                "inbox": "\(held.inbox)", "dead-letters": "\(held.deadLetters)",
                "outbox": "\(held.outbox)",
            ]
        )
    }

    private func servers(where isWanted: (ListenerRole) -> Bool) -> [Server] {
        listeners.filter { isWanted($0.role) }.map(\.server)
    }

    // MARK: Serving as usual

    /// Fails the readiness path, and closes the public listeners once a balancer has noticed that.
    private func leaveBalancer() async {
        guard node.traffic.published.readyPath != nil else { return }
        let servers: [Server] = servers { $0 == .visitors }
        for server in servers { server.closeAfterResponses() }
        await node.traffic.withdraw()
        for server in servers {
            server.releaseSocket()
            server.beginShutdown(grace: grace + Self.leastGrace)
        }
    }

    private func finishOpenRequests(until end: ContinuousClock.Instant) async {
        open.beginStop()
        core.server.announceEnd()
        let quiet: ContinuousClock.Instant = .now + Server.lastRequestTime
        let soon: ContinuousClock.Instant = min(end, .now + settings.shortGrace)
        async let exchanges: Void = node.traffic.finishForwards(within: soon - .now)
        await node.traffic.drain(for: settings.ending)
        for server in servers(where: { $0 != .visitors }) {
            await server.finishResponses(until: soon)
        }
        await end.wait { !open.hasEarlier }
        await exchanges
        // Each client that is busy has had a response by then, and has closed its connection.
        await quiet.wait { core.server.statistics.connectionsOpen == 0 }
    }

    // MARK: Closing

    /// Gives readers the events and messages that are confirmed, and refuses those they would miss.
    ///
    /// Their senders keep refused messages for the next process, and do not call them `sent`.
    private func finishInput() async {
        await core.feed.refuseEvents(within: Self.flushTime)
        guard !core.feed.servesReadersAfterRestart else { return }
        await node.access.node.refuseMessages()
        await core.feed.finishStoring(within: Self.flushTime)
    }

    /// `apiGrace` is for the requests that the node itself answers.
    ///
    /// A connection from before the pause may bring a request at any moment; it gets its time.
    private func closeListeners(grace apiGrace: Duration, readsEnd: ContinuousClock.Instant) async {
        let start: ContinuousClock.Instant = .now
        let isFinished: @Sendable () -> Bool = { [open, grace] in
            let readTime: Duration = .now < readsEnd ? grace : Self.flushTime
            return open.sources(of: .change, aged: ..<grace).isEmpty
                && open.sources(of: .read, aged: ..<readTime).isEmpty
        }
        let all: [Server] = servers { _ in true }
        if settings.ending == .leave { core.sockets.releaseAll() }
        node.endWaits()
        for server in all { server.beginShutdown(grace: max(grace, apiGrace)) }
        await (start + grace).wait {
            guard isFinished() else { return false }
            for server in all { server.endExchanges(if: isFinished) }
            return all.allSatisfy(\.hasEnded) || .now >= start + Server.lastArrivalTime
        }
        for server in servers(where: { $0 == .visitors }) {
            server.beginShutdown(grace: Self.flushTime)
        }
        // A doctor's run, or a poll at another member, would keep all other clients out.
        await min(max(readsEnd, start + Self.flushTime), start + apiGrace).wait {
            all.allSatisfy(\.hasEnded)
        }
        for server in all {
            server.endReads()
        }
        for server in all {
            await server.shutdown(grace: max(Self.flushTime, start + apiGrace - .now))
        }
        await node.traffic.close()
        core.dns?.freeze()
    }
}
