// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import JobQueue
import Reactor
import Synchronization

/// Drives a `PollLine` for each queue whose jobs this node's clients wait for.
final class WorkerLines: Sendable {
    typealias Jobs = [JobRequests.Leased]

    private struct Line {
        var polls = PollLine()
        var waitingCall: Task<Void, Never>?
    }

    private struct State {
        var lines: [String: Line] = [:]
        var waiters = WaiterTable<Result<Jobs, Problem>>()
        var areWaitsEnded: Bool = false
    }

    private let source: LeaseSource
    private let state = Mutex(State())
    private let alarm = Alarm()

    init(_ source: LeaseSource) { self.source = source }

    /// Whether no call is open; the jobs that a call has brought in vain are being given back.
    var isIdle: Bool { state.withLock(\.lines.isEmpty) }

    /// Returns no jobs after the wait, and at once if the task is cancelled.
    func lease(_ wanted: JobDemand, from queue: String) async throws(Problem) -> Jobs {
        guard !Task.isCancelled else { return [] }
        let waiter = Waiter<Result<Jobs, Problem>>()
        var number: PollLine.Number = 0
        change(queue) { line, state, now in
            number = state.waiters.add(waiter)
            var demand: JobDemand = wanted
            if state.areWaitsEnded { demand.wait = .zero }
            return line.add(demand, as: number, at: now)
        }
        if let result = await waiter.wait() { return try result.get() }
        change(queue) { line, state, now in
            state.waiters.remove(number)
            return line.remove(number, at: now)
        }
        return []
    }

    /// Ends the waits of workers; their further requests get only the jobs that are there.
    func endWaits() {
        let queues: [String] = state.withLock { state in
            state.areWaitsEnded = true
            return Array(state.lines.keys)
        }
        for queue in queues { change(queue) { line, _, now in line.endWaits(at: now) } }
    }

    /// Changes a line and acts, under the lock, so that its calls begin and end in their order.
    private func change(
        _ queue: String,
        _ body: (inout PollLine, inout State, _ now: Instant) -> [PollLine.Action]
    ) {
        var cancelled: Task<Void, Never>?
        let deadline: Instant? = state.withLock { state in
            var line: Line = state.lines.removeValue(forKey: queue) ?? Line()
            for action in body(&line.polls, &state, MonotonicClock.now) {
                switch action {
                case .call(let kind, let demands):
                    let task = Task { await self.call(kind, for: demands, in: queue) }
                    if kind == .waiting { line.waitingCall = task }
                case .cancel: cancelled = line.waitingCall
                case .respond(let number, let jobs):
                    guard !state.waiters.finish(number, with: .success(jobs)), !jobs.isEmpty else {
                        continue
                    }
                    source.giveBack(jobs.map(\.token), to: queue)
                case .giveBack(let tokens): source.giveBack(tokens, to: queue)
                case .attend(let workers): source.attend(workers, in: queue)
                }
            }
            guard !line.polls.isIdle else { return nil }
            state.lines[queue] = line
            return line.polls.nextDeadline
        }
        cancelled?.cancel()
        if let deadline { wake(at: deadline) }
    }

    private func call(_ kind: PollLine.Kind, for demands: [JobDemand], in queue: String) async {
        do throws(Problem) {
            let jobs: Jobs = try await source.lease(demands, from: queue)
            change(queue) { line, _, now in line.receive(jobs, kind, at: now) }
        } catch {
            change(queue) { line, state, now in
                let (failed, actions) = line.fail(kind, at: now)
                for number in failed { state.waiters.finish(number, with: .failure(error)) }
                return actions
            }
        }
    }

    /// Rounds the time up, so that one look serves many polls and many queues.
    private func wake(at time: Instant) {
        let step: Int64 = PollLine.slack.nanoseconds
        alarm.set(to: Instant(nanoseconds: (time.nanoseconds / step + 1) * step)) { [weak self] in
            guard let self else { return }
            let now: Instant = MonotonicClock.now
            let deadlines: [String: Instant] = state.withLock {
                $0.lines.compactMapValues(\.polls.nextDeadline)
            }
            for (queue, deadline) in deadlines where deadline <= now {
                change(queue) { line, _, now in line.advance(to: now) }
            }
            if let next = deadlines.values.filter({ $0 > now }).min() { wake(at: next) }
        }
    }
}
