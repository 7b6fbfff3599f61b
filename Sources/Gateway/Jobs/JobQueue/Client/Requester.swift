// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// All that a node decides about its clients' requests to queues, without clock or network.
///
/// A request first joins others of its kind: in `SharedCalls`, or in the `WaitingPolls` of its
/// queue. Their call is an *errand*, which asks member after member until its search ends. For
/// example, of three jobs that arrive together, the first goes at once and the other two share the
/// next call. If the first holder is frozen, a probe fails, and both errands turn to the second.
///
/// The gateway and the simulation only make the calls, and bring the replies and the time.
package struct Requester: Sendable {
    /// Names a client's request until its end.
    package typealias Ticket = UInt64

    package enum Input: Sendable {
        case request(ClientRequest, queue: String, Ticket)
        /// The client of a lease has gone; other requests are made all the same.
        case withdraw(Ticket, queue: String)
        /// Leases that have reached no worker, whose jobs should lose no time and no attempt.
        case undelivered([LeaseToken], queue: String)
        /// The end of a call: `later` if the member has done nothing, `failed` if it may have.
        case reply(QueueReply, to: HolderCall.Number)
        case membersChanged
        /// The node stops: workers get only the jobs that are there.
        case endWaits
        /// `nextDeadline` has come.
        case time
    }

    package enum Output: Equatable, Sendable {
        /// Make this call, and give its end as `Input.reply`.
        case call(HolderCall)
        /// End this call now; its end must still be given.
        case abandon(HolderCall.Number)
        case end(Ticket, ClientResult, queue: String)
    }

    private enum Errand {
        case plain(HolderSearch, Ticket?)
        case add(HolderSearch, SharedAdd)
        case changes(HolderSearch, [LeaseChange], kind: [UInt8])
        /// The rest of one change, after its shared call.
        case change(LeaseChange, queue: String)
        case lease(LeaseSearch, WaitingPolls.Kind, call: HolderCall.Number?)
    }

    private struct Polling {
        var polls = WaitingPolls()
        var waitingErrand: Int = 0
    }

    private var calls = OpenCalls()
    private var errands: [Int: Errand] = [:]
    private var lastErrand: Int = 0
    /// The errands that take their next step within the present input.
    private var ready: [(errand: Int, reply: QueueReply?)] = []
    private var paused: [Int: Instant] = [:]
    private var adds = SharedCalls<SharedAdd.Kind, SharedAdd.Part>()
    private var changes = SharedCalls<[UInt8], LeaseChange>()
    private var givingBack: Int = 0
    private var pollings: [String: Polling] = [:]
    private var stranded = StrandedJobs()
    private var areWaitsEnded: Bool = false
    /// No pause ends earlier, and no poll needs a look.
    private var nextResumption: Instant = .distantFuture
    private var nextPollLook: Instant = .distantFuture

    package init() {}

    package var nextDeadline: Instant? {
        let sharing: Instant = min(adds.nextDeadline, changes.nextDeadline)
        let next: Instant = min(calls.nextDeadline, sharing, nextResumption, nextPollLook)
        return next < .distantFuture ? next : nil
    }

    package var hasCalls: Bool { !calls.isEmpty }
    package var isIdle: Bool { errands.isEmpty }
    /// Whether no call may still bring jobs, and no job is being given back.
    package var hasFinishedLeases: Bool { pollings.isEmpty && givingBack == 0 }

    package mutating func take(_ input: consuming Input, on node: any AskedNode, at now: Instant)
        -> [Output]
    {
        switch consume input {
        case .request(let request, let queue, let ticket):
            begin(request, in: queue, as: ticket, on: node, at: now)
        case .withdraw(let ticket, let queue):
            changePolls(of: queue, at: now) { $0.remove(ticket, at: now) }
        case .undelivered(let tokens, let queue): giveBack(tokens, to: queue, at: now)
        case .reply(let reply, let number):
            if let errand = calls.end(number, with: reply, at: now) {
                ready.append((errand, reply))
            }
        case .membersChanged: calls.review(on: node, at: now)
        case .endWaits:
            areWaitsEnded = true
            for queue in pollings.keys.sorted() {
                changePolls(of: queue, at: now) { $0.endWaits(at: now) }
            }
        case .time: advance(to: now, on: node)
        }
        var done: Int = 0
        while done < ready.count {
            let view = SearchView(node: node, silent: calls.silent, now: now)
            proceed(ready[done].errand, after: ready[done].reply, in: view)
            done += 1
        }
        ready.removeAll(keepingCapacity: true)
        return exchange(&calls.outputs, with: [])
    }

    private mutating func begin(
        _ request: ClientRequest,
        in queue: String,
        as ticket: Ticket,
        on node: any AskedNode,
        at now: Instant
    ) {
        switch request {
        case .add(let jobs, let minCopies):
            let hasKeys: Bool = jobs.first?.id.hasKey == true
            let kind = SharedAdd.Kind(queue: queue, minCopies: minCopies, hasKeys: hasKeys)
            let bytes: Int = jobs.reduce(0) { $0 + $1.content.size }
            let part = SharedAdd.Part(ticket: ticket, jobs: jobs)
            let parts = adds.add(part, of: .init(jobs: jobs.count, bytes: bytes), to: kind, at: now)
            send(parts, of: kind, on: node, at: now)
        case .lease where node.isLeaving: end(ticket, in: queue, with: .failed(.stopping()))
        case .lease(var demand):
            if areWaitsEnded { demand.wait = .zero }
            changePolls(of: queue, at: now) { $0.add(demand, as: ticket, at: now) }
        case .change(let action) where action.tokens.isEmpty:
            end(ticket, in: queue, with: .changed(outdated: []))
        case .change(let action):
            share(LeaseChange(action, in: queue, ticket: ticket, at: now), at: now)
        case .other(let action):
            start(.plain(HolderSearch(QueueRequest(action, in: queue), at: now), ticket))
        }
    }

    private mutating func end(_ ticket: Ticket?, in queue: String, with result: ClientResult) {
        if let ticket { calls.outputs.append(.end(ticket, result, queue: queue)) }
    }

    private mutating func advance(to now: Instant, on node: any AskedNode) {
        if calls.nextDeadline <= now { calls.review(on: node, at: now) }
        for (kind, parts) in adds.takeOverdue(at: now) { send(parts, of: kind, on: node, at: now) }
        for (kind, parts) in changes.takeOverdue(at: now) { send(parts, of: kind, at: now) }
        if nextResumption <= now {
            for number in paused.filter({ $1 <= now }).keys.sorted() { resume(number, at: now) }
            nextResumption = paused.values.min() ?? .distantFuture
        }
        guard nextPollLook <= now else { return }
        nextPollLook = .distantFuture
        let deadlines: [String: Instant] = pollings.compactMapValues(\.polls.nextDeadline)
        for queue in deadlines.filter({ $1 <= now }).keys.sorted() {
            changePolls(of: queue, at: now) { $0.advance(to: now) }
        }
        lookAtPolls(by: deadlines.values.lazy.filter { $0 > now }.min())
    }

    // MARK: Errands

    @discardableResult
    private mutating func start(_ errand: Errand) -> Int {
        lastErrand += 1
        errands[lastErrand] = errand
        ready.append((lastErrand, nil))
        return lastErrand
    }

    private mutating func resume(_ number: Int, at now: Instant) {
        guard paused.removeValue(forKey: number) != nil else { return }
        guard case .change(let change, _) = errands[number] else {
            return ready.append((number, nil))
        }
        errands[number] = nil
        share(change, at: now)
    }

    private mutating func proceed(_ number: Int, after reply: QueueReply?, in view: SearchView) {
        switch errands.removeValue(forKey: number) {
        case nil: break
        case .plain(var search, let ticket):
            let step = search.step(after: reply, in: view)
            guard let end = follow(step, of: number, view, { _ in .plain(search, ticket) }) else {
                return
            }
            self.end(ticket, in: search.request.queue, with: end.result { .answered($0) })
        case .add(var search, let add):
            let step = search.step(after: reply, in: view)
            guard let end = follow(step, of: number, view, { _ in .add(search, add) }) else {
                return
            }
            finish(add, with: end, mayBeDone: search.mayBeDone, on: view.node, at: view.now)
        case .changes(var search, let parts, let kind):
            let step = search.step(after: reply, in: view)
            let end = follow(step, of: number, view) { _ in .changes(search, parts, kind: kind) }
            guard let end else { return }
            send(changes.endCall(of: kind), of: kind, at: view.now)
            finish(parts, of: search.request, with: end, in: view)
        case .change(let change, let queue):
            proceed(change, in: queue, as: number, after: reply, view)
        case .lease(var search, let kind, _):
            let step = search.step(after: reply, &stranded, beside: calls, in: view)
            guard let end = follow(step, of: number, view, { .lease(search, kind, call: $0) })
            else { return }
            finishLease(kind, in: search.queue, with: end, at: view.now)
        }
    }

    /// Makes the step's call or pause and keeps the errand for it, or returns the step's end.
    private mutating func follow<End>(
        _ step: SearchStep<End>,
        of number: Int,
        _ view: SearchView,
        _ errand: (_ call: HolderCall.Number?) -> Errand
    ) -> Result<End, QueueFailure>? {
        switch step {
        case .call(let attempt):
            errands[number] = errand(calls.begin(attempt, for: number, in: view))
        case .pause(let end):
            errands[number] = errand(nil)
            paused[number] = end
            nextResumption = min(nextResumption, end)
        case .end(let end): return end
        }
        return nil
    }

    // MARK: Senders

    private mutating func send(
        _ parts: consuming [SharedAdd.Part]?,
        of kind: SharedAdd.Kind,
        on node: any AskedNode,
        at now: Instant
    ) {
        guard let parts else { return }
        let add = SharedAdd(parts, of: kind, on: node)
        start(.add(HolderSearch(add.request, at: now), add))
    }

    private mutating func finish(
        _ add: SharedAdd,
        with end: Result<HolderAnswer, QueueFailure>,
        mayBeDone: Bool,
        on node: any AskedNode,
        at now: Instant
    ) {
        if add.isDecided(by: end) {
            for part in add.parts {
                self.end(part.ticket, in: add.kind.queue, with: add.result(of: part, after: end))
            }
        } else {
            for retry in add.retries {
                start(.add(HolderSearch(retry.request, mayBeDone: mayBeDone, at: now), retry))
            }
        }
        if !add.isRetry { send(adds.endCall(of: add.kind), of: add.kind, on: node, at: now) }
    }

    // MARK: Changes of leases

    private mutating func giveBack(_ tokens: [LeaseToken], to queue: String, at now: Instant) {
        guard !tokens.isEmpty else { return }
        givingBack += 1
        share(LeaseChange(.giveBack(tokens), in: queue, ticket: nil, at: now), at: now)
    }

    private mutating func share(_ change: LeaseChange, at now: Instant) {
        let kind: [UInt8] = change.kind
        let parts = changes.add(change, of: .init(jobs: change.open.count), to: kind, at: now)
        send(parts, of: kind, at: now)
    }

    private mutating func send(_ parts: [LeaseChange]?, of kind: [UInt8], at now: Instant) {
        guard let parts, let request = parts.first?.request(for: parts.flatMap(\.open)) else {
            return
        }
        start(.changes(HolderSearch(request, at: now), parts, kind: kind))
    }

    private mutating func finish(
        _ parts: [LeaseChange],
        of request: QueueRequest,
        with end: Result<HolderAnswer, QueueFailure>,
        in view: SearchView
    ) {
        switch end {
        case .success(let answer):
            var outcomes = answer.reply.outcomes(count: request.action.tokens.count)
            for var change in parts {
                change.take(&outcomes, from: answer.member)
                lastErrand += 1
                proceed(change, in: request.queue, as: lastErrand, after: nil, view)
            }
        case .failure(let failure):
            for change in parts { finish(change, in: request.queue, with: .failed(failure)) }
        }
    }

    private mutating func proceed(
        _ former: LeaseChange,
        in queue: String,
        as number: Int,
        after reply: QueueReply?,
        _ view: SearchView
    ) {
        var change: LeaseChange = former
        let step = change.step(after: reply, in: view)
        guard let end = follow(step, of: number, view, { _ in .change(change, queue: queue) })
        else { return }
        finish(change, in: queue, with: end.result { .changed(outdated: $0) })
    }

    private mutating func finish(_ change: LeaseChange, in queue: String, with end: ClientResult) {
        if change.ticket == nil { givingBack -= 1 }
        self.end(change.ticket, in: queue, with: end)
    }

    // MARK: Workers

    private mutating func changePolls(
        of queue: String,
        at now: Instant,
        _ body: (inout WaitingPolls) -> [WaitingPolls.Action]
    ) {
        var polling: Polling = pollings.removeValue(forKey: queue) ?? Polling()
        for action in body(&polling.polls) {
            switch action {
            case .call(let kind, let demands):
                let search = LeaseSearch(demands, in: queue, stranded, at: now)
                let errand: Int = start(.lease(search, kind, call: nil))
                if kind == .waiting { polling.waitingErrand = errand }
            case .cancel: cancelLease(polling.waitingErrand, at: now)
            case .respond(let ticket, let jobs): end(ticket, in: queue, with: .leased(jobs))
            case .giveBack(let tokens): giveBack(tokens, to: queue, at: now)
            case .attend(let workers):
                start(.plain(HolderSearch(QueueRequest(.attend(workers), in: queue), at: now), nil))
            }
        }
        guard !polling.polls.isIdle else { return }
        pollings[queue] = polling
        lookAtPolls(by: polling.polls.nextDeadline)
    }

    /// Rounds the time up, so that one look serves many polls and many queues.
    private mutating func lookAtPolls(by time: Instant?) {
        guard let time else { return }
        let step: Int64 = WaitingPolls.slack.nanoseconds
        nextPollLook = min(nextPollLook, Instant(nanoseconds: (time.nanoseconds / step + 1) * step))
    }

    private mutating func cancelLease(_ number: Int, at now: Instant) {
        guard case .lease(var search, let kind, let call) = errands[number] else { return }
        search.isCancelled = true
        errands[number] = .lease(search, kind, call: call)
        if let call { calls.endWait(of: call, in: search.queue, at: now) }
        resume(number, at: now)
    }

    private mutating func finishLease(
        _ kind: WaitingPolls.Kind,
        in queue: String,
        with end: Result<[JobRequests.Leased], QueueFailure>,
        at now: Instant
    ) {
        var failed: [Ticket] = []
        changePolls(of: queue, at: now) { polls in
            if case .success(let jobs) = end { return polls.receive(jobs, kind, at: now) }
            let (tickets, actions) = polls.fail(kind, at: now)
            failed = tickets
            return actions
        }
        for ticket in failed { self.end(ticket, in: queue, with: end.result { .leased($0) }) }
    }
}

extension Result where Failure == QueueFailure {
    fileprivate func result(_ success: (Success) -> ClientResult) -> ClientResult {
        switch self {
        case .success(let value): success(value)
        case .failure(let failure): .failed(failure)
        }
    }
}
