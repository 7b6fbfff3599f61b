// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import GatewayCluster
import JobQueue
import Memberlist
import Reactor
import Synchronization

/// What a node has found out about queues; the metrics and the findings are made of it.
package struct QueueReport: Sendable {
    /// The sums over the members that have answered.
    package let queues: [QueueBody]
    /// Those whose first holder is so new that their workers may not have reached it.
    package let moved: Set<String>
    /// The members that were asked and have not answered; this node may be one of them.
    package let silent: [String]
    /// The members that hold queues.
    package let holding: [String]
    package let draining: [String]
    /// The members that have stopped with jobs on their disks, and are not dead; `known` is
    /// how long this node has known that.
    package let stopped: [(member: String, known: Duration)]
    /// The same with the dead ones.
    package let absent: [String]
    /// The number of members with a disk for jobs, except those that were drained and have left.
    package let disks: Int
    /// When the oldest of the replies was asked for.
    package let start: ContinuousClock.Instant
    /// `nil` if this node has no disk for jobs, or does not know what is on it.
    fileprivate let own: QueueReply?
    /// Whether no other member was meant to be asked.
    package fileprivate(set) var isOwnPart: Bool = false

    /// The queues of this node in which no job has begun or ended for unusually long.
    package var standstills: [(queue: String, time: Duration)] {
        guard case .counts(let counts, _) = own else { return [] }
        return counts.compactMap { count in count.standstill.map { (count.queue, $0) } }
    }

    /// The job of each queue of this node that has run for unusually long.
    package var overdueJobs: [(queue: String, id: String, worker: String?, time: Duration)] {
        guard case .counts(let counts, _) = own else { return [] }
        return counts.compactMap { count in
            count.overdue.map { (count.queue, $0.id.jobText, $0.worker, $0.time) }
        }
    }
}

/// Counts queues for `GET /metrics`, `status` and `doctor`, and asks no more members than needed.
///
/// `status` and `doctor` judge each queue once. `status --local` judges the queues that the node
/// serves, and up to 1,000 to which its clients have added jobs. It queries their holders, whose
/// responses may be 2 s old, and forgets a queue that it finds empty. Among more than 128 members
/// with a disk, `status` does the same, and takes the other queues from their holders' findings.
package final class QueueWatch: Sendable {
    /// One question to the holders of some queues.
    private struct Inquiry: Sendable {
        let queues: Set<String>
        let members: [String]
        /// The number of the last addition before the question.
        let addition: UInt64
        let start: ContinuousClock.Instant
        let replies: Task<[String: QueueReply], Never>
    }

    private typealias Reading = (start: ContinuousClock.Instant, reply: Task<QueueReply, Never>)

    /// How long this node's disk may take, and then the holders.
    private static let timeout: Duration = .seconds(1)
    /// How long the holders' replies are used again.
    private static let cacheTime: Duration = .seconds(2)
    /// How long workers may take to reach a new first holder, which knows them only by their calls.
    private static let arrivalTime: Duration = .seconds(5)

    /// How long `status` waits for the members' counts, and how many it asks.
    private static let censusTimeout: Duration = .seconds(2)
    private static let censusLimit: Int = 128

    let client: QueueClient
    private let census = SharedTask<QueueReport?>(for: .milliseconds(500))
    private let reading = Mutex<Reading?>(nil)
    private let latest = Mutex<Inquiry?>(nil)
    private var name: String { client.access.roster.localName }

    init(_ client: QueueClient) { self.client = client }

    /// This node's part of the queues, without a call; `nil` until the members are known.
    package func ownQueues() async -> QueueReport? {
        guard let view = client.directory.view else { return nil }
        guard let driver = client.driver else { return report(of: [:], asked: [], view) }
        let reply = await read(driver)
        var own: QueueReport = report(of: reply.map { [name: $0] } ?? [:], asked: [name], view)
        own.isOwnPart = true
        return own
    }

    /// Counts the queues of the whole cluster; `nil` if too many members have a disk for that.
    package func clusterQueues() async -> QueueReport? {
        guard client.directory.view?.present.count ?? 0 <= Self.censusLimit else { return nil }
        return await census.value { [self] in
            await allQueues(without: [], within: Self.censusTimeout)
        }
    }

    /// Adds what their holders say of this node's queues, and of those that its clients added to.
    package func usedQueues(beside own: QueueReport) async -> QueueReport {
        guard let view = client.directory.view else { return own }
        let (added, addition) = client.added.all
        let names = added.union(own.queues.map(\.name))
        // The first holder knows the workers, so it need not ask the second.
        let asked = added.union(own.queues.filter { $0.holders.first != name }.map(\.name))
        let members = Set(asked.flatMap(view.members.servers)).subtracting([name]).sorted()
        var replies = [String: QueueReply]()
        var counted = addition
        var start = own.start
        if !members.isEmpty {
            let inquiry = inquiry(about: asked, at: members, after: addition)
            replies = await inquiry.replies.value
            counted = inquiry.addition
            start = min(start, inquiry.start)
        }
        replies[name] = own.own
        let all = report(of: replies, asked: members + own.silent, view, only: names, since: start)
        if all.silent.isEmpty, view.absent.isEmpty {
            let filled = all.queues.filter { $0.bytes > 0 }.map(\.name)
            client.added.forget(added.subtracting(filled), upTo: counted)
        }
        return all
    }

    /// Asks all members with a disk for jobs, except those that are known not to answer.
    package func allQueues(without silent: Set<String>, within timeout: Duration) async
        -> QueueReport?
    {
        guard let view = client.directory.view else { return nil }
        let members = view.present.filter { !silent.contains($0) }
        let start = ContinuousClock.now
        let replies = await counts(of: "", at: members, within: timeout)
        return report(of: replies, asked: members, view, since: start)
    }

    private func counts(of queue: String, at members: [String], within timeout: Duration) async
        -> [String: QueueReply]
    {
        var census = QueueCensus(of: queue, by: client)
        return await census.ask(RoundOfCalls(.count, for: members), within: timeout)
    }

    /// Shares one reading among all who wait, so that nothing piles up before a hanging disk.
    private func read(_ driver: JobDriver) async -> QueueReply? {
        let present: Reading = reading.withLock { reading in
            if let reading { return reading }
            let task = Task {
                let reply = await driver.ask(QueueRequest(.count, in: ""))
                self.reading.withLock { $0 = nil }
                return reply
            }
            reading = (.now, task)
            return (.now, task)
        }
        guard .now - present.start < Self.timeout else { return nil }
        return await present.reply.value(within: Self.timeout)
    }

    private func inquiry(about queues: Set<String>, at members: [String], after addition: UInt64)
        -> Inquiry
    {
        latest.withLock { latest in
            if let latest, .now - latest.start < Self.cacheTime, latest.members == members,
                latest.queues == queues
            {
                return latest
            }
            let subject = queues.count == 1 ? queues.joined() : ""
            let inquiry = Inquiry(
                queues: queues,
                members: members,
                addition: addition,
                start: .now,
                replies: Task { await counts(of: subject, at: members, within: Self.timeout) }
            )
            latest = inquiry
            return inquiry
        }
    }

    private func report(
        of replies: [String: QueueReply],
        asked: [String],
        _ view: HolderDirectory.View,
        only names: Set<String>? = nil,
        since start: ContinuousClock.Instant = .now
    ) -> QueueReport {
        let (all, answered) = QueueCensus.sum(replies, view)
        let queues = all.filter { names?.contains($0.name) ?? true }
        let roster = client.access.roster.soFar.snapshot
        return QueueReport(
            queues: queues,
            moved: view.moved(among: queues.map(\.name), after: start - Self.arrivalTime),
            silent: asked.filter { !answered.contains($0) },
            holding: view.members.holding,
            draining: view.members.draining,
            stopped: view.absent.filter { roster.member(named: $0)?.state != .dead }
                .map { ($0, .now - (view.absentSince[$0] ?? .now)) },
            absent: view.absent,
            disks: view.disks,
            start: start,
            own: answered.contains(name) ? replies[name] : nil
        )
    }
}

/// The queues to which this node's clients have added jobs that may not be done.
final class RecentlyUsedQueues: Sendable {
    private struct State: Sendable {
        /// The number of each queue's last addition.
        var queues: [String: UInt64] = [:]
        var additions: UInt64 = 0
    }

    /// Queues that are remembered; one more makes the older half go.
    static let limit: Int = 1_000

    private let state = Mutex(State())

    /// The names, and the number of the last addition.
    var all: (names: Set<String>, addition: UInt64) {
        state.withLock { (Set($0.queues.keys), $0.additions) }
    }

    /// Call this after the addition, or a count in between would find the queue empty.
    func note(_ queue: String) {
        state.withLock { state in
            state.additions += 1
            state.queues[queue] = state.additions
            guard state.queues.count > Self.limit else { return }
            let middle = state.queues.values.sorted()[Self.limit / 2]
            state.queues = state.queues.filter { $0.value > middle }
        }
    }

    /// Forgets queues that were found empty, unless jobs were added after `addition`.
    func forget(_ queues: Set<String>, upTo addition: UInt64) {
        state.withLock { state in
            for queue in queues where state.queues[queue] ?? 0 <= addition {
                state.queues[queue] = nil
            }
        }
    }
}
