// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import JobQueue
import Reactor
import Synchronization

/// Drives the `WaitingPolls` of each queue whose jobs this node's clients wait for.
final class PollDriver: Sendable {
    typealias Jobs = [JobRequests.Leased]

    private struct Polling {
        var polls = WaitingPolls()
        var waitingCall: Task<Void, Never>?
    }

    private struct State {
        var queues: [String: Polling] = [:]
        var waiters = WaiterTable<Result<Jobs, Problem>>()
        var areWaitsEnded: Bool = false
    }

    private let source: LeaseSource
    private let state = Mutex(State())
    private let alarm = Alarm()

    init(_ source: LeaseSource) { self.source = source }

    /// Whether no call is open; the jobs that a call has brought in vain are being given back.
    var isIdle: Bool { state.withLock(\.queues.isEmpty) }

    /// Returns no jobs after the wait, and at once if the task is cancelled.
    func lease(_ wanted: JobDemand, from queue: String) async throws(Problem) -> Jobs {
        guard !Task.isCancelled else { return [] }
        let waiter = Waiter<Result<Jobs, Problem>>()
        var number: WaitingPolls.Number = 0
        change(queue) { polls, state, now in
            number = state.waiters.add(waiter)
            var demand: JobDemand = wanted
            if state.areWaitsEnded { demand.wait = .zero }
            return polls.add(demand, as: number, at: now)
        }
        if let result = await waiter.wait() { return try result.get() }
        change(queue) { polls, state, now in
            state.waiters.remove(number)
            return polls.remove(number, at: now)
        }
        return []
    }

    /// Ends the waits of workers; their further requests get only the jobs that are there.
    func endWaits() {
        let queues: [String] = state.withLock { state in
            state.areWaitsEnded = true
            return Array(state.queues.keys)
        }
        for queue in queues { change(queue) { polls, _, now in polls.endWaits(at: now) } }
    }

    /// Changes a queue's polls and acts under the lock, so that calls begin and end in order.
    private func change(
        _ queue: String,
        _ body: (inout WaitingPolls, inout State, _ now: Instant) -> [WaitingPolls.Action]
    ) {
        var cancelled: Task<Void, Never>?
        let deadline: Instant? = state.withLock { state in
            var polling: Polling = state.queues.removeValue(forKey: queue) ?? Polling()
            for action in body(&polling.polls, &state, MonotonicClock.now) {
                switch action {
                case .call(let kind, let demands):
                    let task = Task { await self.call(kind, for: demands, in: queue) }
                    if kind == .waiting { polling.waitingCall = task }
                case .cancel: cancelled = polling.waitingCall
                case .respond(let number, let jobs):
                    guard !state.waiters.finish(number, with: .success(jobs)), !jobs.isEmpty else {
                        continue
                    }
                    source.giveBack(jobs.map(\.token), to: queue)
                case .giveBack(let tokens): source.giveBack(tokens, to: queue)
                case .attend(let workers): source.attend(workers, in: queue)
                }
            }
            guard !polling.polls.isIdle else { return nil }
            state.queues[queue] = polling
            return polling.polls.nextDeadline
        }
        cancelled?.cancel()
        if let deadline { wake(at: deadline) }
    }

    private func call(_ kind: WaitingPolls.Kind, for demands: [JobDemand], in queue: String) async {
        do throws(Problem) {
            let jobs: Jobs = try await source.lease(demands, from: queue)
            change(queue) { polls, _, now in polls.receive(jobs, kind, at: now) }
        } catch {
            change(queue) { polls, state, now in
                let (failed, actions) = polls.fail(kind, at: now)
                for number in failed { state.waiters.finish(number, with: .failure(error)) }
                return actions
            }
        }
    }

    /// Rounds the time up, so that one look serves many polls and many queues.
    private func wake(at time: Instant) {
        let step: Int64 = WaitingPolls.slack.nanoseconds
        alarm.set(to: Instant(nanoseconds: (time.nanoseconds / step + 1) * step)) { [weak self] in
            guard let self else { return }
            let now: Instant = MonotonicClock.now
            let deadlines: [String: Instant] = state.withLock {
                $0.queues.compactMapValues(\.polls.nextDeadline)
            }
            for (queue, deadline) in deadlines where deadline <= now {
                change(queue) { polls, _, now in polls.advance(to: now) }
            }
            if let next = deadlines.values.filter({ $0 > now }).min() { wake(at: next) }
        }
    }
}
