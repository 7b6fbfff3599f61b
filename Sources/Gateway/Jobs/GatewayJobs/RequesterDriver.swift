// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist
import Reactor
import Synchronization

/// Runs the node's `Requester`: makes its calls, keeps its time, and wakes its clients.
final class RequesterDriver: Sendable {
    private struct State {
        var requester = Requester()
        /// By their tickets.
        var clients = WaiterTable<ClientResult>()
        var calls: [HolderCall.Number: Task<Void, Never>] = [:]
    }

    private let access: NodeAccess
    private let directory: HolderDirectory
    private let holder: JobDriver?
    private let state = Mutex(State())
    private let hasCalls = Atomic<Bool>(false)
    private let alarm = Alarm()

    init(_ access: NodeAccess, _ directory: HolderDirectory, holder: JobDriver?) {
        self.access = access
        self.directory = directory
        self.holder = holder
    }

    var hasFinishedLeases: Bool { state.withLock(\.requester.hasFinishedLeases) }

    /// `nil` if the task is cancelled first.
    func ask(_ request: ClientRequest, in queue: String) async -> ClientResult? {
        let client = Waiter<ClientResult>()
        var ticket: Requester.Ticket = 0
        take { state in
            ticket = state.clients.add(client)
            return .request(request, queue: queue, ticket)
        }
        if let result = await client.wait() { return result }
        take { state in
            state.clients.remove(ticket)
            return .withdraw(ticket, queue: queue)
        }
        return nil
    }

    func giveBack(_ tokens: [LeaseToken], to queue: String) {
        take { _ in .undelivered(tokens, queue: queue) }
    }

    func endWaits() { take { _ in .endWaits } }

    func membersChanged() {
        // The caller is a traffic thread, which must not wait for a list of all members.
        if hasCalls.load(ordering: .relaxed) { Task { take { _ in .membersChanged } } }
    }

    /// Acts on the outputs under the lock, so that calls begin and end in order.
    private func take(_ input: (inout State) -> Requester.Input) {
        var abandoned: [Task<Void, Never>] = []
        let deadline: Instant? = state.withLock { state in
            act(on: input(&state), &state, abandoning: &abandoned)
            hasCalls.store(state.requester.hasCalls, ordering: .relaxed)
            return state.requester.nextDeadline
        }
        for task in abandoned { task.cancel() }
        if let deadline { alarm.set(to: deadline) { [weak self] in self?.take { _ in .time } } }
    }

    private func act(
        on input: consuming Requester.Input,
        _ state: inout State,
        abandoning abandoned: inout [Task<Void, Never>]
    ) {
        for output in state.requester.take(input, on: self, at: MonotonicClock.now) {
            switch output {
            case .call(let call):
                let bytes: Int =
                    if case .request(let request) = call.body { request.size } else { 0 }
                let executor: (any TaskExecutor)? = ShortWork.executor(for: bytes)
                state.calls[call.number] = Task(executorPreference: executor) {
                    await self.make(call)
                }
            case .abandon(let number): if let task = state.calls[number] { abandoned.append(task) }
            case .end(let ticket, let result, let queue):
                guard !state.clients.finish(ticket, with: result), case .leased(let jobs) = result
                else { continue }
                act(
                    on: .undelivered(jobs.map(\.token), queue: queue),
                    &state,
                    abandoning: &abandoned
                )
            }
        }
    }

    private func make(_ call: HolderCall) async {
        let reply: QueueReply =
            switch call.body {
            case .request(let request): await ask(call.member, request, within: call.timeout)
            case .endWait(let queue):
                await endWait(in: queue, at: call.member, within: call.timeout)
            }
        take { state in
            state.calls[call.number] = nil
            return .reply(reply, to: call.number)
        }
    }

    private func ask(_ member: String, _ request: QueueRequest, within timeout: Duration) async
        -> QueueReply
    {
        if let holder, member == name { return await holder.ask(request) }
        do throws(CallError) {
            let reply = try await access.call(
                .queue,
                of: member,
                body: request.bytes,
                within: timeout
            )
            return await ShortWork.run(bytes: reply.count) { QueueReply.read(reply) ?? .failed }
        } catch {
            return switch (error, request.action) {
            // A lane that is crowded says nothing about the member.
            case (.busy, .probe): .outcomes([])
            case (.unknownMember, _), (.memberNotAlive, _), (.notCapable, _), (.unreachable, _),
                (.busy, _), (.unknownMethod, _):
                .later
            default: .failed
            }
        }
    }

    private func endWait(in queue: String, at member: String, within timeout: Duration) async
        -> QueueReply
    {
        do throws(CallError) {
            _ = try await access.call(
                .endWait,
                of: member,
                body: Array(queue.utf8),
                within: timeout
            )
            return .outcomes([])
        } catch {
            return if case .unknownMethod = error { .later } else { .failed }
        }
    }
}

extension RequesterDriver: AskedNode {
    var name: String { access.roster.localName }
    var members: QueueMembers? { directory.view?.members }
    var isLeaving: Bool { access.node.readiness.isLeaving }

    func reach(of name: String) -> MemberReach {
        guard let member = try? access.roster.member(named: name), member.isPresent else {
            return .gone
        }
        let isUnreachable: Bool = access.node.routes.all[name] == .unreachable
        return member.state == .suspect || isUnreachable ? .doubtful : .well
    }

    func newIDs(_ count: Int, in queue: String) -> [Job.ID] {
        JobIDs.random(
            count,
            unixMilliseconds: UnixTime.now.milliseconds,
            chance: .random(in: 0 ... .max),
            for: queue
        )
    }
}
