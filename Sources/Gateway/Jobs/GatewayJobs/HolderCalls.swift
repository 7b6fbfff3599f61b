// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist
import Reactor
import Synchronization

/// Asks one holder, and gives up as soon as another one is the better choice.
///
/// A plain call would wait seconds for a crashed member's restart, or for a link that is cut.
final class HolderCalls: Sendable {
    /// A call in progress.
    private struct Call: Sendable {
        let start: Instant
        /// Whether another member may be asked if this one falls silent.
        let hasAlternative: Bool
        let giveUp: @Sendable () -> Void
    }

    /// The calls to one member, by their numbers.
    private struct Pending: Sendable {
        var leases: [UInt64: Call] = [:]
        var others: [UInt64: Call] = [:]
    }

    /// How long a holder may take that is suspect, or that no lane reaches.
    private static let doubtfulTimeout: Duration = .milliseconds(500)
    /// How long a holder may take to end a lease that no worker wants any more.
    private static let endTimeout: Duration = .seconds(1)
    /// Leases that wait at one holder, of the 1,024 calls that a lane carries.
    private static let leaseLimit: Int = 512

    private let access: NodeAccess
    private let directory: HolderDirectory
    private let driver: JobDriver?
    private let holders = Mutex(HolderWatch())
    private let probeAlarm = Alarm()
    private let pending = Mutex<[String: Pending]>([:])
    private let lastCall = Atomic<UInt64>(0)
    private let alarm = Alarm()

    init(_ access: NodeAccess, _ directory: HolderDirectory, _ driver: JobDriver?) {
        self.access = access
        self.directory = directory
        self.driver = driver
    }

    /// Whether the workers of further queues must poll, so that the lane has room for other calls.
    func isCrowded(_ member: String) -> Bool {
        pending.withLock { $0[member]?.leases.count ?? 0 >= Self.leaseLimit }
    }

    /// The members that have stopped answering, though gossip has them alive.
    var silent: Set<String> { holders.withLock(\.silent) }

    /// Returns the member's reply; `failed` if it may have carried the request out.
    func ask(_ member: String, _ request: QueueRequest, hasAlternative: Bool = false) async
        -> QueueReply
    {
        if let driver, member == access.roster.localName { return await driver.ask(request) }
        let start: Instant = MonotonicClock.now
        holders.withLock { $0.beginRequest(to: member, at: start) }
        probe(at: start + QueueBudget.probePause)
        let reply: QueueReply =
            if case .lease = request.action {
                await lease(member, request, hasAlternative: hasAlternative)
            } else {
                await call(member, request, hasAlternative: hasAlternative)
            }
        holders.withLock { $0.endRequest(to: member, with: reply, at: MonotonicClock.now) }
        return reply
    }

    /// The request in the form that the member reads.
    private func bytes(of request: QueueRequest, for member: String) -> [UInt8] {
        request.bytes(in: directory.view?.members.form(of: member) ?? .second)
    }

    /// Reads the reply also if the task is cancelled, since jobs may be on their way in it.
    ///
    /// A cancelled call would drop them: they would run for their whole lease without a worker, and
    /// lose an attempt. So the holder is asked to end the wait, and the caller gives them back.
    private func lease(_ member: String, _ request: QueueRequest, hasAlternative: Bool) async
        -> QueueReply
    {
        guard !Task.isCancelled else { return .later }
        let reply = Task { await call(member, request, hasAlternative: hasAlternative) }
        return await withTaskCancellationHandler {
            await reply.value
        } onCancel: {
            if request.wait > .zero {
                Task { await endWait(for: reply, in: request.queue, at: member) }
            }
        }
    }

    /// Cancels the call only if the holder is silent, or has 0.7.0 or an earlier release.
    private func endWait(for reply: Task<QueueReply, Never>, in queue: String, at member: String)
        async
    {
        let end = ContinuousClock.now + Self.endTimeout
        // The request to end may overtake the lease, so it is repeated.
        while .now < end {
            do throws(CallError) {
                _ = try await access.call(
                    .endWait,
                    of: member,
                    body: Array(queue.utf8),
                    within: end - .now
                )
            } catch {
                if case .unknownMethod = error { break }
            }
            if await reply.value(within: HolderSearch.retryPause) != nil { return }
        }
        reply.cancel()
    }

    private func call(_ member: String, _ request: QueueRequest, hasAlternative: Bool) async
        -> QueueReply
    {
        let isLease = if case .lease = request.action { true } else { false }
        let number = lastCall.add(1, ordering: .relaxed).newValue
        defer { set(nil, number, to: member, isLease: isLease) }
        do throws(CallError) {
            let reply = try await access.call(
                .queue,
                of: member,
                body: bytes(of: request, for: member),
                within: request.wait + QueueBudget.request
            ) { [self] giveUp in
                let now = MonotonicClock.now
                let call = Call(start: now, hasAlternative: hasAlternative, giveUp: giveUp)
                set(call, number, to: member, isLease: isLease)
                watch(after: now)
            }
            return QueueReply.read(reply) ?? .failed
        } catch {
            switch error {
            case .unknownMember, .memberNotAlive, .notCapable, .unreachable, .busy, .unknownMethod:
                return .later
            default: return .failed
            }
        }
    }

    private func set(_ call: Call?, _ number: UInt64, to member: String, isLease: Bool) {
        pending.withLock { pending in
            var calls = pending.removeValue(forKey: member) ?? Pending()
            if isLease { calls.leases[number] = call } else { calls.others[number] = call }
            if !calls.leases.isEmpty || !calls.others.isEmpty { pending[member] = calls }
        }
    }

    // MARK: Giving up

    func membersChanged() {
        // The caller is a traffic thread, which must not wait for a list of all members.
        if !pending.withLock(\.isEmpty) { Task { giveUp() } }
    }

    private func watch(after time: Instant) {
        alarm.set(to: time + Self.doubtfulTimeout) { [weak self] in self?.giveUp() }
    }

    private func giveUp() {
        let now = MonotonicClock.now
        let routes = access.node.routes.all
        for (name, calls) in pending.withLock({ $0 }) {
            let member = try? access.roster.member(named: name)
            if member?.isPresent != true {
                for call in [calls.leases.values, calls.others.values].joined() { call.giveUp() }
            } else if member?.state == .suspect || routes[name] == .unreachable {
                // Leases go on waiting: their jobs are only there, and some may be on their way.
                for call in calls.others.values where now - call.start >= Self.doubtfulTimeout {
                    call.giveUp()
                }
            }
            if !calls.others.isEmpty { watch(after: now) }
        }
    }

    private func probe(at time: Instant) {
        probeAlarm.set(to: time) { [weak self] in
            guard let self else { return }
            let members: QueueMembers? = directory.view?.members
            let (due, next) = holders.withLock { holders in
                holders.forget { members?.members[$0]?.holderState ?? .away == .away }
                return (holders.beginProbes(at: MonotonicClock.now), holders.nextDeadline)
            }
            for member in due { Task { await self.probe(member) } }
            if let next { probe(at: next) }
        }
    }

    private func probe(_ member: String) async {
        let body: [UInt8] = bytes(
            of: QueueRequest(.probe(wasSilent: silent.contains(member)), in: "probe"),
            for: member
        )
        let isAnswered: Bool
        do throws(CallError) {
            let reply = QueueReply.read(
                try await access.call(.queue, of: member, body: body, within: QueueBudget.step)
            )
            isAnswered = reply != .later && reply != .failed
        } catch {
            // A lane that is crowded says nothing about the member.
            isAnswered = if case .busy = error { true } else { false }
        }
        let now: Instant = MonotonicClock.now
        holders.withLock { $0.endProbe(of: member, isAnswered: isAnswered, at: now) }
        probe(at: now + QueueBudget.probePause)
        guard !isAnswered, let calls = pending.withLock({ $0[member] }) else { return }
        for call in [calls.leases.values, calls.others.values].joined() where call.hasAlternative {
            call.giveUp()
        }
    }
}
