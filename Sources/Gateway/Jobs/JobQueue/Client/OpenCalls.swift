// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A call that the driver of a `Requester` makes.
package struct HolderCall: Equatable, Sendable {
    package typealias Number = UInt64

    package enum Body: Equatable, Sendable {
        case request(QueueRequest)
        /// Ends this node's waiting lease in a queue; the reply is `later` if the member cannot.
        case endWait(queue: String)
    }

    package let number: Number
    package let member: String
    package let body: Body
    /// It does not apply to the node itself, whose disk has a watchdog.
    package let timeout: Duration
}

/// The calls of a node to holders; it gives one up as soon as another holder is the better choice.
///
/// A plain call would wait seconds for a crashed member's restart, or for a link that is cut.
struct OpenCalls: Sendable {
    private enum Purpose: Equatable {
        case errand(Int)
        case probe
        case endWait(of: HolderCall.Number)
    }

    private struct Call {
        let member: String
        let purpose: Purpose
        let start: Instant
        /// Whether it is an errand's call to another member.
        var isWatched: Bool = false
        var isLease: Bool = false
        var waits: Bool = false
        var hasAlternative: Bool = false
        var isAbandoned: Bool = false
    }

    /// A waiting lease that no worker wants any more.
    private struct Ending {
        let queue: String
        let limit: Instant
        /// When to ask the holder to end it, again because the request may overtake the lease.
        var next: Instant
    }

    /// How long a holder may take that is doubtful.
    private static let doubtfulTimeout: Duration = .milliseconds(500)
    /// How long a holder may take to end a lease.
    private static let endTimeout: Duration = .seconds(1)
    /// Leases that wait at one holder, of the 1,024 calls that a lane carries.
    private static let leaseLimit: Int = 512

    /// What the driver must do; the owner empties it.
    var outputs: [Requester.Output] = []
    private(set) var nextDeadline: Instant = .distantFuture
    private var open: [HolderCall.Number: Call] = [:]
    private var endings: [HolderCall.Number: Ending] = [:]
    private var leases: [String: Int] = [:]
    private var watch = HolderWatch()
    private var lastNumber: HolderCall.Number = 0

    var isEmpty: Bool { open.isEmpty }
    var silent: Set<String> { watch.silent }

    /// Whether the workers of further queues must poll, so that the lane has room for other calls.
    func isCrowded(_ member: String) -> Bool { leases[member] ?? 0 >= Self.leaseLimit }

    mutating func begin(_ attempt: HolderAttempt, for errand: Int, in view: SearchView)
        -> HolderCall.Number
    {
        let wait: Duration = attempt.request.wait
        var call = Call(member: attempt.member, purpose: .errand(errand), start: view.now)
        call.isWatched = attempt.member != view.node.name
        call.isLease = if case .lease = attempt.request.action { true } else { false }
        call.waits = wait > .zero
        call.hasAlternative = attempt.hasAlternative
        if call.isWatched {
            watch.beginRequest(to: call.member, at: view.now)
            if call.isLease { leases[call.member, default: 0] += 1 }
            nextDeadline = min(nextDeadline, view.now + Self.doubtfulTimeout)
        }
        return begin(call, .request(attempt.request), within: wait + QueueBudget.request)
    }

    @discardableResult
    private mutating func begin(_ call: Call, _ body: HolderCall.Body, within timeout: Duration)
        -> HolderCall.Number
    {
        lastNumber += 1
        open[lastNumber] = call
        outputs.append(
            .call(HolderCall(number: lastNumber, member: call.member, body: body, timeout: timeout))
        )
        return lastNumber
    }

    /// Returns the errand that the reply is for, if any.
    mutating func end(_ number: HolderCall.Number, with reply: QueueReply, at now: Instant) -> Int?
    {
        guard let call = open.removeValue(forKey: number) else { return nil }
        switch call.purpose {
        case .errand(let errand):
            guard call.isWatched else { return errand }
            watch.endRequest(to: call.member, with: reply, at: now)
            if call.isLease {
                leases[call.member] = leases[call.member].flatMap { $0 > 1 ? $0 - 1 : nil }
                endings[number] = nil
            }
            return errand
        case .probe:
            let isAnswered: Bool = reply != .later && reply != .failed
            watch.endProbe(of: call.member, isAnswered: isAnswered, at: now)
            nextDeadline = min(nextDeadline, now + QueueBudget.probePause)
            if !isAnswered { abandon { $0.member == call.member && $0.hasAlternative } }
        case .endWait(let lease) where reply == .later: abandon(lease)
        case .endWait(let lease):
            let next: Instant = now + SearchStep<Never>.retryPause
            endings[lease]?.next = next
            nextDeadline = min(nextDeadline, next)
        }
        return nil
    }

    /// Ends a lease early, and still reads its reply, since jobs may be on their way in it.
    ///
    /// An abandoned call would drop them: they would run for their whole lease without a worker,
    /// and lose an attempt. That is left for a holder that is silent.
    mutating func endWait(of number: HolderCall.Number, in queue: String, at now: Instant) {
        guard let call = open[number], call.waits else { return }
        guard call.isWatched else { return abandon(number) }
        endings[number] = Ending(queue: queue, limit: now + Self.endTimeout, next: now)
        proceed(ending: number, at: now)
    }

    private mutating func proceed(ending number: HolderCall.Number, at now: Instant) {
        guard let ending = endings[number], let member = open[number]?.member else { return }
        guard now < ending.limit else { return abandon(number) }
        nextDeadline = min(
            nextDeadline,
            ending.next > now ? ending.next : .distantFuture,
            ending.limit
        )
        guard ending.next <= now else { return }
        endings[number]?.next = .distantFuture
        let call = Call(member: member, purpose: .endWait(of: number), start: now)
        begin(call, .endWait(queue: ending.queue), within: ending.limit - now)
    }

    // MARK: Giving up

    /// Gives up the calls to members that are gone or doubtful, and probes those that are quiet.
    mutating func review(on node: any AskedNode, at now: Instant) {
        nextDeadline = .distantFuture
        var reaches: [String: MemberReach] = [:]
        for call in open.values where call.isWatched {
            reaches[call.member] = reaches[call.member] ?? node.reach(of: call.member)
            if !call.isLease { nextDeadline = now + Self.doubtfulTimeout }
        }
        abandon { call in
            // Leases go on waiting: their jobs are only there, and some may be on their way.
            reaches[call.member] == .gone
                || reaches[call.member] == .doubtful && !call.isLease
                    && now - call.start >= Self.doubtfulTimeout
        }
        for number in endings.keys.sorted() { proceed(ending: number, at: now) }
        let members: QueueMembers? = node.members
        watch.forget { members?.members[$0]?.holderState ?? .away == .away }
        for member in watch.beginProbes(at: now) {
            let probe = QueueRequest(
                .probe(wasSilent: silent.contains(member)),
                in: "probe",
                form: members?.form(of: member) ?? .third
            )
            let call = Call(member: member, purpose: .probe, start: now)
            begin(call, .request(probe), within: QueueBudget.step)
        }
        nextDeadline = min(nextDeadline, watch.nextDeadline ?? .distantFuture)
    }

    private mutating func abandon(where isLost: (Call) -> Bool) {
        for number in open.filter({ $1.isWatched && isLost($1) }).keys.sorted() { abandon(number) }
    }

    private mutating func abandon(_ number: HolderCall.Number) {
        guard open[number]?.isAbandoned == false else { return }
        open[number]?.isAbandoned = true
        endings[number] = nil
        outputs.append(.abandon(number))
    }
}
