// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// A call of a node's `Requester`, or of a control.
struct SimulatedCall {
    enum Event {
        // At the holder.
        case arrival(Int, HolderCall.Body)
        case cancel(Holder.Ticket)
        // At the node that was asked.
        case input(Requester.Input)
        case reply(QueueReply, to: Int, sent: Instant)
        case alarm
    }

    enum Caller: Equatable {
        case requester(HolderCall.Number)
        case control(Requester.Ticket)
    }

    let caller: Caller
    let from: Int
    let to: Int
    /// Set for a lease that has reached its holder.
    var lease: (ticket: Holder.Ticket, queue: String, waits: Bool)?
}

/// Drives each node's `Requester`, as `RequesterDriver` does.
extension QueueCluster {
    @discardableResult
    mutating func ask(_ request: ClientRequest, in queue: String, at index: Int) -> Requester.Ticket
    {
        let jobs: [NewJob] = if case .add(let jobs, _) = request { jobs } else { [] }
        let ticket: Requester.Ticket = clients.begin(adding: jobs, at: index)
        // A frozen node reads the request later.
        push(.input(.request(request, queue: queue, ticket)), to: index, after: .zero)
        return ticket
    }

    /// Lets a worker go away while it waits.
    mutating func withdraw(_ ticket: Requester.Ticket, in queue: String, at index: Int) {
        if end(ticket, with: .leased([])) {
            push(.input(.withdraw(ticket, queue: queue)), to: index, after: .zero)
        }
    }

    /// Makes one call of a `QueueControl`.
    mutating func call(
        _ member: Int,
        _ request: QueueRequest,
        from index: Int,
        within time: Duration
    )
        -> Requester.Ticket
    {
        let ticket: Requester.Ticket = clients.begin(at: index)
        begin(
            SimulatedCall(caller: .control(ticket), from: index, to: member),
            .request(request),
            time
        )
        return ticket
    }

    /// - `source`: the member that has sent the reply in `input`, and when.
    mutating func tell(
        _ input: Requester.Input,
        to index: Int,
        source: (member: Int, sent: Instant)? = nil
    ) {
        guard nodes[index].isRunning else { return }
        for output in nodes[index].tell(input, chance: chance.next(), at: now) {
            switch output {
            case .call(let call):
                guard let member = self.index(of: call.member) else { continue }
                let begun = SimulatedCall(caller: .requester(call.number), from: index, to: member)
                begin(begun, call.body, member == index ? nil : call.timeout)
            case .abandon(let number):
                for (id, call) in clientCalls
                where call.from == index && call.caller == .requester(number) {
                    push(.reply(.failed, to: id, sent: now), to: index, after: .zero)
                }
            case .end(let ticket, let value, let queue):
                guard !end(ticket, with: value, source), case .leased(let jobs) = value else {
                    continue
                }
                tell(.undelivered(jobs.map(\.token), queue: queue), to: index)
            }
        }
        guard let deadline = nodes[index].requester.nextDeadline,
            deadline < nodes[index].requesterAlarm ?? .distantFuture
        else { return }
        nodes[index].requesterAlarm = deadline
        push(.alarm, to: index, after: max(.zero, deadline - now))
    }

    /// Ends the calls and the connections of a process that has ended.
    mutating func dropClients(of index: Int) {
        for id in clientCalls.filter({ $1.from == index }).keys.sorted() { close(id, isLost: true) }
        for ticket in clients.tickets(at: index) {
            end(ticket, with: .failed(.unavailable([], isSafe: false)))
        }
    }

    @discardableResult
    private mutating func end(
        _ ticket: Requester.Ticket,
        with value: ClientResult,
        _ source: (member: Int, sent: Instant)? = nil
    ) -> Bool {
        let (member, sent): (Int, Instant) = source ?? (-1, now)
        return clients.end(
            .init(ticket: ticket, value: value, member: member, sent: sent, time: now)
        )
    }

    // MARK: Calls

    private mutating func begin(
        _ call: SimulatedCall,
        _ body: HolderCall.Body,
        _ timeout: Duration?
    ) {
        lastClientCall += 1
        clientCalls[lastClientCall] = call
        if case .request(let request) = body, case .add(let jobs, _) = request.action {
            clients.note(sent: jobs)
        }
        send(.arrival(lastClientCall, body), from: call.from, to: call.to)
        guard let timeout else { return }
        push(.reply(.failed, to: lastClientCall, sent: now), to: call.from, after: timeout)
    }

    @discardableResult
    private mutating func close(_ id: Int, isLost: Bool) -> SimulatedCall? {
        guard let call = clientCalls.removeValue(forKey: id) else { return nil }
        if isLost, let lease = call.lease {
            send(.cancel(lease.ticket), from: call.from, to: call.to)
        }
        return call
    }

    mutating func respond(_ reply: QueueReply, to id: Int, from index: Int, caller: Int) {
        clientCalls[id]?.lease = nil
        let form: JobForm = nodes[index].form
        let read: QueueReply? = form == .fourth ? reply : QueueReply.read(reply.bytes(in: form))
        send(.reply(read ?? .failed, to: id, sent: now), from: index, to: caller)
    }

    mutating func handle(_ event: SimulatedCall.Event, at index: Int, from sender: Int) {
        switch event {
        case .arrival(let id, .request(let sent)):
            let form: JobForm = nodes[index].form
            guard let request = form == .fourth ? sent : QueueRequest.read(sent.bytes(in: form))
            else {
                return respond(.failed, to: id, from: index, caller: sender)
            }
            serve(request, of: id, at: index, for: sender)
        case .arrival(let id, .endWait(let queue)):
            for (other, call) in clientCalls.sorted(by: { $0.key < $1.key })
            where call.from == sender && call.to == index {
                guard let lease = call.lease, lease.queue == queue, lease.waits else { continue }
                cancel(lease.ticket, at: index)
                respond(.leased([]), to: other, from: index, caller: sender)
            }
            respond(.outcomes([]), to: id, from: index, caller: sender)
        case .cancel(let ticket): cancel(ticket, at: index)
        case .reply(let reply, let id, let sent):
            guard let call = close(id, isLost: reply == .failed) else { return }
            switch call.caller {
            case .requester(let number):
                tell(.reply(reply, to: number), to: index, source: (call.to, sent))
            case .control(let ticket):
                end(ticket, with: .answered(HolderAnswer(reply, of: nodes[call.to].name)))
            }
        case .input(let input): tell(input, to: index)
        case .alarm:
            guard nodes[index].requesterAlarm ?? .distantFuture <= now else { return }
            nodes[index].requesterAlarm = nil
            tell(.time, to: index)
        }
        endIfStopped(index)
    }

    private mutating func serve(_ request: QueueRequest, of id: Int, at index: Int, for caller: Int)
    {
        if case .probe(let wasSilent) = request.action {
            if wasSilent { post(.missed, to: index) }
            let isWell: Bool = nodes[index].isRunning && !nodes[index].health.isStopped
            return respond(isWell ? .outcomes([]) : .later, to: id, from: index, caller: caller)
        }
        let isLease: Bool = if case .lease = request.action { true } else { false }
        if request.needsNews, nodes[index].holder != nil {
            nodes[index].inputs.append(.sighting(of: nodes[caller].name))
        }
        let waiter = Waiter.request(id, caller: caller)
        let ticket: Holder.Ticket = post(for: waiter, to: index) { .request(request, $0) }
        guard isLease, isWaiting(ticket, at: index) else { return }
        clientCalls[id]?.lease = (ticket, request.queue, request.wait > .zero)
        // The caller has given the call up, and its notice follows on the same connection.
        if clientCalls[id] == nil { cancel(ticket, at: index) }
    }

    private mutating func push(_ event: SimulatedCall.Event, to index: Int, after delay: Duration) {
        push(.client(event, from: index), to: index, life: nodes[index].life, after: delay)
    }

    private mutating func send(_ event: SimulatedCall.Event, from: Int, to: Int) {
        guard isLinked(from, to) else { return }
        push(.client(event, from: from), to: to, after: latency(from, to))
    }
}
