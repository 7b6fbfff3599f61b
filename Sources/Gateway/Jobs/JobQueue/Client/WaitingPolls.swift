// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// The workers that wait for the jobs of one queue, at the node that they have asked.
///
/// A call for each poll would cost the holder a transaction whenever one begins or ends. So the
/// node keeps one *waiting* call open for the first polls, and the others move up when
/// it returns. "No jobs" is true only if a holder has said so after the poll began. So a poll
/// whose time is over, or that has none, shares a *last* call that does not wait. For example, if
/// 5,000 polls of 20 s end one after the other, the holder gets 20 calls a second instead of 250.
///
/// A call is cancelled only when all its polls have gone, because jobs may be on their way in its
/// reply. Jobs that find their poll gone are given back.
package struct WaitingPolls: Sendable {
    package typealias Number = UInt64

    package enum Kind: Sendable {
        case waiting
        case last
    }

    package enum Action: Equatable, Sendable {
        /// Make this call, and give its end to `receive` or `fail`.
        case call(Kind, [JobDemand])
        /// Cancel the waiting call, whose end must still be given.
        case cancel
        case respond(to: Number, [JobRequests.Leased])
        case giveBack([LeaseToken])
        /// Tell the holder of these workers, which no call names.
        case attend([String])
    }

    private struct Poll: Sendable {
        let demand: JobDemand
        let end: Instant
        var isNamed: Bool = false
    }

    private struct Call: Sendable {
        /// The polls of each demand.
        let polls: [[Number]]
        /// The polls that were waiting when the call began.
        let earlier: Int
        let end: Instant
        var isCancelled: Bool = false
    }

    /// The polls of one kind.
    private struct Part: Sendable {
        var polls: [Number: Poll] = [:]
        /// In the order of their arrival, from `head` on; some are gone.
        var order: [Number] = []
        var head: Int = 0
        var call: Call?

        var numbers: some Sequence<Number> { order[head...].lazy.filter { polls[$0] != nil } }
        var earlier: [Number] {
            order[head..<max(head, call?.earlier ?? 0)].filter { polls[$0] != nil }
        }
        var isCallWanted: Bool { call?.polls.joined().contains { polls[$0] != nil } == true }
    }

    /// How long an ended poll waits for the waiting call, and the least time between two looks.
    package static let slack: Duration = .milliseconds(50)
    /// The time between two namings of a worker; a holder remembers one for 5 s.
    private static let namingPause: Duration = .seconds(4)

    private var waiting = Part()
    private var last = Part()
    private var nextNaming: Instant = .origin
    package private(set) var nextDeadline: Instant?

    package init() {}

    package var isIdle: Bool { waiting.call == nil && last.call == nil }

    private subscript(kind: Kind) -> Part {
        get { kind == .waiting ? waiting : last }
        _modify { if kind == .waiting { yield &waiting } else { yield &last } }
    }

    package mutating func add(_ demand: JobDemand, as number: Number, at now: Instant) -> [Action] {
        let kind: Kind = demand.wait > .zero ? .waiting : .last
        enter(Poll(demand: demand, end: now + demand.wait), as: number, kind)
        if kind == .waiting {
            let look: Instant = now + Self.slack + (waiting.call == nil ? demand.wait : .zero)
            nextDeadline = min(nextDeadline ?? look, look)
        }
        return proceed(kind, at: now)
    }

    private mutating func enter(_ poll: Poll, as number: Number, _ kind: Kind) {
        self[kind].polls[number] = poll
        self[kind].order.append(number)
    }

    /// Forgets a poll whose client has gone.
    package mutating func remove(_ number: Number, at now: Instant) -> [Action] {
        let kind: Kind = waiting.polls[number] == nil ? .last : .waiting
        self[kind].polls[number] = nil
        return proceed(kind, at: now)
    }

    /// Ends the polls that wait, because the node stops.
    package mutating func endWaits(at now: Instant) -> [Action] {
        let ended: [Action] = waiting.numbers.map { .respond(to: $0, []) }
        waiting.polls = [:]
        return ended + proceed(.waiting, at: now)
    }

    // MARK: Calls

    /// Begins a call if none is open, and cancels a call whose polls have all gone.
    private mutating func proceed(_ kind: Kind, at now: Instant) -> [Action] {
        if let call = self[kind].call {
            guard !call.isCancelled, now < call.end, !self[kind].isCallWanted else { return [] }
            self[kind].call?.isCancelled = true
            return [.cancel]
        }
        var demands: [JobDemand] = []
        var polls: [[Number]] = []
        var room: Int = QueueRequest.jobLimit
        compact(kind)
        for number in self[kind].numbers.prefix(JobDemand.limit) {
            guard let poll = self[kind].polls[number], poll.demand.limit <= room else { break }
            room -= poll.demand.limit
            var demand: JobDemand = poll.demand
            demand.wait = kind == .waiting ? max(.zero, poll.end - now) : .zero
            if let former = demands.last,
                (former.duration, former.worker) == (demand.duration, demand.worker)
            {
                demands[demands.count - 1].limit += demand.limit
                demands[demands.count - 1].wait = max(former.wait, demand.wait)
                polls[polls.count - 1].append(number)
            } else {
                demands.append(demand)
                polls.append([number])
            }
        }
        // The holder counts the workers of an open call, also one that has left meanwhile.
        if demands.contains(where: { $0.worker != demands[0].worker }) {
            for index in demands.indices {
                demands[index].wait = min(demands[index].wait, Self.namingPause)
            }
        }
        guard let wait = demands.map(\.wait).max() else { return [] }
        self[kind].call = Call(polls: polls, earlier: self[kind].order.count, end: now + wait)
        return [.call(kind, demands)]
    }

    /// Drops the numbers of polls that are gone, in time that their removal has paid for.
    private mutating func compact(_ kind: Kind) {
        while self[kind].head < self[kind].order.count,
            self[kind].polls[self[kind].order[self[kind].head]] == nil
        {
            self[kind].head += 1
        }
        guard self[kind].order.count > 2 * self[kind].polls.count else { return }
        self[kind].order = Array(self[kind].numbers)
        self[kind].head = 0
    }

    /// Takes the jobs that a call has brought; an empty list is the holder's "no jobs".
    package mutating func receive(_ jobs: [JobRequests.Leased], _ kind: Kind, at now: Instant)
        -> [Action]
    {
        guard let call = self[kind].call else { return [] }
        var actions: [Action] = []
        var rest: ArraySlice<JobRequests.Leased> = jobs[...]
        var unwanted: [LeaseToken] = []
        while let place = rest.first?.demand {
            var own: ArraySlice<JobRequests.Leased> = rest.prefix { $0.demand == place }
            rest = rest.dropFirst(own.count)
            for number in place < call.polls.count ? call.polls[place] : [] where !own.isEmpty {
                // A poll that has ended meanwhile is still glad of a job.
                guard let poll = take(number) else { continue }
                actions.append(.respond(to: number, Array(own.prefix(poll.demand.limit))))
                own = own.dropFirst(poll.demand.limit)
            }
            unwanted += own.map(\.token)
        }
        if !unwanted.isEmpty { actions.append(.giveBack(unwanted)) }
        if jobs.isEmpty, !call.isCancelled {
            for number in kind == .last ? last.earlier : Array(call.polls.joined())
            where self[kind].polls[number].map({ kind == .last || $0.end <= now }) == true {
                self[kind].polls[number] = nil
                actions.append(.respond(to: number, []))
            }
        }
        self[kind].call = nil
        return actions + proceed(kind, at: now)
    }

    private mutating func take(_ number: Number) -> Poll? {
        waiting.polls.removeValue(forKey: number) ?? last.polls.removeValue(forKey: number)
    }

    /// Ends a call that no holder has answered; returns the polls that fail with it.
    package mutating func fail(_ kind: Kind, at now: Instant) -> (polls: [Number], [Action]) {
        let failed: [Number] = self[kind].call?.isCancelled == false ? self[kind].earlier : []
        for number in failed { self[kind].polls[number] = nil }
        self[kind].call = nil
        return (failed, proceed(kind, at: now))
    }

    // MARK: Time

    /// Moves the polls whose time is over to the last call, and names the workers of the others.
    package mutating func advance(to now: Instant) -> [Action] {
        guard let deadline = nextDeadline, deadline <= now else { return [] }
        let isDue: Bool = nextNaming <= now
        if isDue { nextNaming = now + Self.namingPause }
        var names: Set<String> = []
        var ended: [(end: Instant, number: Number)] = []
        var next: Instant?
        var index = waiting.polls.startIndex
        while index < waiting.polls.endIndex {
            let (number, poll) = waiting.polls[index]
            if poll.end + Self.slack <= now {
                ended.append((poll.end, number))
            } else {
                if isDue || !poll.isNamed { names.insert(poll.demand.worker) }
                waiting.polls.values[index].isNamed = true
                next = min(next ?? nextNaming, poll.end + Self.slack)
            }
            waiting.polls.formIndex(after: &index)
        }
        for (_, number) in ended.sorted(by: <) {
            if let poll = waiting.polls.removeValue(forKey: number) {
                enter(poll, as: number, .last)
            }
        }
        nextDeadline = next
        let actions: [Action] = proceed(.waiting, at: now) + proceed(.last, at: now)
        for number in waiting.call?.polls.joined() ?? [].joined() {
            if let poll = waiting.polls[number] { names.remove(poll.demand.worker) }
        }
        let all: [String] = names.sorted()
        return actions
            + stride(from: 0, to: all.count, by: QueueRequest.jobLimit).map {
                .attend(Array(all[$0...].prefix(QueueRequest.jobLimit)))
            }
    }
}
