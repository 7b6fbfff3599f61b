// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
package import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
package import Memberlist
import Reactor
package import ServiceRouting
import Synchronization

/// Keeps a sample of the node's activity every 10 s, for 6 hours.
///
/// The gossip thread adds samples while it is awake anyway, so that they cost an idle node next to
/// nothing. The queues are on the disk, so a task counts them and adds its result later.
package final class Sampler: Sendable {
    /// 6 hours.
    static let limit = 2_160

    private struct Sample: Sendable {
        /// Milliseconds since 1970.
        var at: Int64
        var members: MemberCounts
        var receivedPerSecond: Float
        var sentPerSecond: Float
        var dropped: UInt32
        /// Milliseconds; `nil` if no probe was answered.
        var roundTrips: (median: Float, slowest: Float)?
        var cpuPercent: Float
        var residentBytes: UInt64
        /// Requests a second; `nil` without a public listener.
        var visitors: (served: Float, refused: Float, failed: Float, gone: Float)?
    }

    private struct MemberCounts: Sendable {
        var alive: UInt32 = 0
        var suspect: UInt32 = 0
        var dead: UInt32 = 0

        init() {}

        init(_ snapshot: MemberSnapshot) {
            for member in snapshot.members {
                switch member.state {
                case .alive: alive += 1
                case .suspect: suspect += 1
                case .dead: dead += 1
                case .left: break
                }
            }
        }
    }

    /// Counts since the start, from which the next sample is measured.
    private struct Totals: Sendable {
        var uptime: Duration = .zero
        var received: UInt64 = 0
        var sent: UInt64 = 0
        var losses: UInt64 = 0
        var cpuSeconds: Double?
        var visitors: VisitorTotals?
    }

    private struct State: Sendable {
        /// Has room for 10 minutes from the start, so that a new node seldom moves them.
        var samples = Deque<Sample>(minimumCapacity: 60)
        /// The number of samples since the start, which is also the number of the next one.
        var taken: UInt32 = 0
        var backlogs = BacklogHistory()
        var totals: Totals
        /// The version of the member list whose members are counted.
        var version: UInt64?
        var members = MemberCounts()
    }

    private let members: @Sendable () -> MemberSnapshot
    private let received: @Sendable () -> UInt64
    private let visitors: @Sendable () -> VisitorTotals?
    private let queues: (@Sendable () async -> [QueueBody]?)?
    private let state: Mutex<State>

    /// - `received`: the number of messages that have reached the inbox since the start.
    /// - `visitors`: returns `nil` without a public listener.
    /// - `queues`: counts this node's part of the queues, or returns `nil` if that fails.
    package init(
        members: @escaping @Sendable () -> MemberSnapshot,
        received: @escaping @Sendable () -> UInt64,
        visitors: @escaping @Sendable () -> VisitorTotals? = { nil },
        queues: (@Sendable () async -> [QueueBody]?)? = nil
    ) {
        self.members = members
        self.received = received
        self.visitors = visitors
        self.queues = queues
        state = Mutex(State(totals: Totals(cpuSeconds: ProcessStatistics.cpuTime)))
    }

    /// Adds a sample, on the gossip thread.
    package func add(_ activity: NodeActivity) {
        let snapshot = members()
        let present = Totals(
            uptime: activity.uptime,
            received: received(),
            sent: activity.messagesSent,
            losses: activity.losses,
            cpuSeconds: ProcessStatistics.cpuTime,
            visitors: visitors()
        )
        let residentBytes = ProcessStatistics.memory?.resident ?? 0
        let number: UInt32 = state.withLock { state in
            if state.version != snapshot.version {
                state.version = snapshot.version
                state.members = MemberCounts(snapshot)
            }
            let before = state.totals
            state.totals = present
            let seconds = max(Double((present.uptime - before.uptime).nanoseconds) / 1e9, 0.001)
            func perSecond(_ now: UInt64, _ then: UInt64) -> Float {
                Float(Double(now - min(now, then)) / seconds)
            }
            let cpu = (present.cpuSeconds ?? 0) - (before.cpuSeconds ?? 0)
            if state.samples.count >= Self.limit { state.samples.removeFirst() }
            state.samples.append(
                Sample(
                    at: activity.atUnixMilliseconds,
                    members: state.members,
                    receivedPerSecond: perSecond(present.received, before.received),
                    sentPerSecond: perSecond(present.sent, before.sent),
                    dropped: UInt32(clamping: present.losses - min(present.losses, before.losses)),
                    roundTrips: Self.summary(activity.roundTrips),
                    cpuPercent: Float(cpu / seconds * 100),
                    residentBytes: residentBytes,
                    visitors: present.visitors.map {
                        (
                            perSecond($0.served, before.visitors?.served ?? 0),
                            perSecond($0.refused, before.visitors?.refused ?? 0),
                            perSecond($0.failed, before.visitors?.failed ?? 0),
                            perSecond($0.gone, before.visitors?.gone ?? 0)
                        )
                    }
                )
            )
            state.taken += 1
            return state.taken - 1
        }
        if queues != nil { Task { await addBacklogs(of: snapshot.localName, to: number) } }
    }

    private func addBacklogs(of member: String, to sample: UInt32) async {
        guard let counted = await queues?() else { return }
        state.withLock { state in
            state.backlogs.add(counted, at: member, sample: sample)
            state.backlogs.remove(before: state.taken - UInt32(state.samples.count))
        }
    }

    private static func summary(_ roundTrips: [Duration]) -> (median: Float, slowest: Float)? {
        let sorted = roundTrips.map { Float(Double($0.nanoseconds) / 1e6) }.sorted()
        guard let slowest = sorted.last else { return nil }
        return (sorted[(sorted.count - 1) / 2], slowest)
    }

    /// The samples that were taken at `start`, in milliseconds since 1970, or later.
    func body(since start: Int64) -> SamplesBody {
        let state: State = state.withLock { $0 }
        let samples = state.samples.drop { $0.at < start }
        var body = SamplesBody()
        guard let first = samples.first else { return body }
        body.from = Timestamp.rfc3339(unixMilliseconds: first.at)
        body.seconds = samples.map { Int(($0.at - first.at + 500) / 1_000) }
        body.alive = samples.map { Int($0.members.alive) }
        body.suspect = samples.map { Int($0.members.suspect) }
        body.dead = samples.map { Int($0.members.dead) }
        body.receivedPerSecond = samples.map { Double($0.receivedPerSecond) }
        body.sentPerSecond = samples.map { Double($0.sentPerSecond) }
        body.dropped = samples.map { Int($0.dropped) }
        body.rttMedianMs = samples.map { $0.roundTrips.map { Double($0.median) } }
        body.rttSlowestMs = samples.map { $0.roundTrips.map { Double($0.slowest) } }
        body.cpuPercent = samples.map { Double($0.cpuPercent) }
        body.residentBytes = samples.map(\.residentBytes)
        body.servedPerSecond = samples.map { $0.visitors.map { Double($0.served) } }
        body.refusedPerSecond = samples.map { $0.visitors.map { Double($0.refused) } }
        body.failedPerSecond = samples.map { $0.visitors.map { Double($0.failed) } }
        body.gonePerSecond = samples.map { $0.visitors.map { Double($0.gone) } }
        body.backlogs = state.backlogs.columns(state.taken - UInt32(samples.count)..<state.taken)
        return body
    }
}

/// `GET /samples`: what the node has measured of itself in the last hours.
package struct SamplesRoute: Sendable {
    let sampler: Sampler

    package init(sampler: Sampler) { self.sampler = sampler }

    package func add(to router: inout Router) {
        router.on(.get, "/samples", for: .status, respond: samples)
    }

    private func samples(_ request: Request) throws(Problem) -> Response {
        try request.query.allow("since")
        let start = try request.query.since(now: UnixTime.now.milliseconds)
        let body = sampler.body(since: start ?? 0)
        return Response(json: body, capacity: 512 + 96 * body.seconds.count)
    }
}
