// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist
import Synchronization

/// Brings the requests of this node's clients to the holders of their queue.
///
/// Each request may be repeated at another holder: ids are chosen before, and a lease whose reply
/// is lost ends by itself.
final class QueueClient: Sendable {
    /// The requests in progress at one member.
    private struct Pending: Sendable {
        var leases: Set<Task<QueueReply, Never>> = []
        var others: Set<Task<QueueReply, Never>> = []
    }

    /// How long a request looks for a holder that answers.
    static let timeout: Duration = .seconds(10)
    /// How long one holder may take, beside the time for which it waits.
    static let callTimeout: Duration = .seconds(7)
    private static let retryPause: Duration = .milliseconds(50)
    /// The longest wait of one call; a longer one would not notice a holder that hangs.
    private static let longestWait: Duration = .seconds(30)
    /// Calls that wait at one holder, of the 1,024 that a lane carries; further workers poll.
    private static let waitLimit: Int = 512
    private static let pollInterval: Duration = .seconds(1)

    let access: NodeAccess
    let directory: HolderDirectory
    /// `nil` if this node has no disk for jobs.
    let driver: JobDriver?
    private let ids = Mutex(JobIDs(chance: .random(in: 0 ... .max)))
    private let pending = Mutex<[String: Pending]>([:])
    private let isEnding = Atomic(false)

    init(_ access: NodeAccess, _ directory: HolderDirectory, _ driver: JobDriver?) {
        self.access = access
        self.directory = directory
        self.driver = driver
    }

    func newIDs(_ count: Int, for queue: String) -> [Job.ID] {
        ids.withLock { $0.take(count, for: queue) }
    }

    func view() throws(Problem) -> HolderDirectory.View {
        guard let view = directory.view else { throw .membersNotKnown }
        return view
    }

    /// Ends the requests at members that have gone.
    ///
    /// A call would wait some seconds for a crashed member's restart, while another holder is ready.
    func membersChanged() {
        guard !pending.withLock(\.isEmpty) else { return }
        // The roster's thread must not wait for a list of all members.
        Task {
            guard let members = directory.view?.members.members else { return }
            let gone = pending.withLock {
                $0.filter { members[$0.key]?.standing ?? .away == .away }
            }
            // A member that stops still answers, and may have leased jobs.
            for (member, requests) in gone where !access.roster.isPresent(member) {
                for task in requests.leases.union(requests.others) { task.cancel() }
            }
        }
    }

    /// Returns the reply of one member; `failed` if it may have carried the request out.
    ///
    /// Uses a task of its own, which `membersChanged` and `endWaits` can cancel.
    private func ask(_ member: String, _ request: QueueRequest) async -> QueueReply {
        let isLease = if case .lease = request.action { true } else { false }
        let task = Task { await call(member, request, within: request.wait + Self.callTimeout) }
        let list: WritableKeyPath<Pending, Set<Task<QueueReply, Never>>> =
            isLease ? \.leases : \.others
        pending.withLock { _ = $0[member, default: Pending()][keyPath: list].insert(task) }
        defer {
            pending.withLock { pending in
                pending[member]?[keyPath: list].remove(task)
                if pending[member].map({ $0.leases.isEmpty && $0.others.isEmpty }) == true {
                    pending[member] = nil
                }
            }
        }
        // Either may have come before the task was listed.
        if isLease && isEnding.load(ordering: .acquiring) || !access.roster.isPresent(member) {
            task.cancel()
        }
        return await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
    }

    private func call(_ member: String, _ request: QueueRequest, within timeout: Duration) async
        -> QueueReply
    {
        if let driver, member == access.roster.localName { return await driver.ask(request) }
        do throws(CallError) {
            let bytes = try await access.call(
                .queue,
                of: member,
                body: request.bytes,
                within: timeout
            )
            return QueueReply.read(bytes) ?? .failed
        } catch {
            switch error {
            case .unknownMember, .memberNotAlive, .notCapable, .unreachable, .busy, .unknownMethod:
                return .later
            default: return .failed
            }
        }
    }

    /// Asks the first holder, then the second, until one has carried the request out.
    func ask(_ request: QueueRequest) async throws(Problem) -> (reply: QueueReply, member: String) {
        let end = ContinuousClock.now + Self.timeout
        let added: Job.ID? =
            if case .add(let jobs, _) = request.action { jobs.first?.id } else { nil }
        var mayBeDone = false
        while true {
            let members = try view().members
            let asked =
                added != nil
                ? members.holders(of: request.queue) : members.servers(of: request.queue)
            guard !asked.isEmpty || mayBeDone else { throw .noHolder }
            for member in asked where .now < end {
                switch await ask(member, request) {
                case .later: continue
                case .failed: mayBeDone = true
                // A refusal says that nothing was stored.
                case .refused where mayBeDone:
                    throw .holderUnavailable(asked, isSafe: added?.hasKey != false)
                case let reply: return (reply, member)
                }
            }
            guard await pause(Self.retryPause, before: end) else {
                throw .holderUnavailable(asked, isSafe: !mayBeDone || added?.hasKey != false)
            }
        }
    }

    /// Brings a change of each item to the primary of its job; returns the items that are outdated.
    func change<Item>(
        _ items: [Item],
        in queue: String,
        by action: ([Item]) -> QueueRequest.Action
    ) async throws(Problem) -> [Item] {
        let end = ContinuousClock.now + Self.timeout
        var outdated: [Item] = []
        var open = items
        while !open.isEmpty {
            let (reply, first) = try await ask(QueueRequest(action(open), in: queue))
            var referred: [String: [Item]] = [:]
            for (item, outcome) in reply.outcomes(of: exchange(&open, with: [])) {
                switch outcome {
                case .changed: break
                case .outdated: outdated.append(item)
                case .later: open.append(item)
                case .ask(let member): referred[member, default: []].append(item)
                }
            }
            for (member, items) in referred {
                let reply = await ask(member, QueueRequest(action(items), in: queue))
                for (item, outcome) in reply.outcomes(of: items) where outcome != .changed {
                    if outcome == .outdated { outdated.append(item) } else { open.append(item) }
                }
            }
            guard !open.isEmpty else { break }
            guard await pause(Self.retryPause, before: end) else {
                throw .holderUnavailable([first])
            }
        }
        return outdated
    }

    /// Returns false if the time is over, or the client has gone.
    private func pause(_ time: Duration, before end: ContinuousClock.Instant) async -> Bool {
        guard .now < end else { return false }
        try? await Task.sleep(for: min(time, end - .now))
        return !Task.isCancelled
    }

    // MARK: Workers

    struct Wanted: Sendable {
        let limit: Int
        let duration: Duration
        let wait: Duration
        let worker: String

        fileprivate func action(waiting wait: Duration) -> QueueRequest.Action {
            .lease(limit: limit, duration: duration, wait: wait, worker: worker)
        }
    }

    /// Waits for jobs at whichever member serves the queue; returns none after the wait.
    func lease(_ wanted: Wanted, from queue: String) async throws(Problem) -> [JobRequests.Leased] {
        guard !isEnding.load(ordering: .acquiring) else { throw .leaseWhileStopping }
        let end = ContinuousClock.now + wanted.wait
        // "No jobs" is true only if a holder has said so.
        var silentSince = ContinuousClock.now
        while !isEnding.load(ordering: .acquiring) {
            let asked = try view().members.servers(of: queue)
            guard !asked.isEmpty else { throw .noHolder }
            var pauseTime = Self.retryPause
            for member in asked {
                let polls = isCrowded(member)
                let start = ContinuousClock.now
                let wait = polls ? .zero : min(max(.zero, end - start), Self.longestWait)
                let reply = await ask(member, QueueRequest(wanted.action(waiting: wait), in: queue))
                guard case .leased(let jobs) = reply else {
                    // The member has taken the request, and has gone while it waited.
                    if .now - start > Self.callTimeout, .now - start < wait { silentSince = .now }
                    continue
                }
                if !jobs.isEmpty || .now >= end { return jobs }
                silentSince = .now
                if polls { pauseTime = min(Self.pollInterval, end - .now) }
                break
            }
            guard await pause(pauseTime, before: silentSince + Self.timeout) else {
                throw .holderUnavailable(asked)
            }
        }
        return []
    }

    private func isCrowded(_ member: String) -> Bool {
        member != access.roster.localName
            && pending.withLock { $0[member]?.leases.count ?? 0 >= Self.waitLimit }
    }

    /// Sends the waiting workers away, and refuses further ones.
    func endWaits() {
        isEnding.store(true, ordering: .releasing)
        for task in pending.withLock({ $0.values.flatMap(\.leases) }) { task.cancel() }
    }
}

extension QueueReply {
    /// `later` for every item, unless this reply has an outcome for each.
    fileprivate func outcomes<Item>(of items: [Item]) -> [(Item, JobRequests.Outcome)] {
        guard case .outcomes(let outcomes) = self, outcomes.count == items.count else {
            return items.map { ($0, .later) }
        }
        return Array(zip(items, outcomes))
    }
}
