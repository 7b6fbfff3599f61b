// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Leases the jobs of `pingctl consume` from its queues, of which it prefers the earlier ones.
///
/// A queue is asked only while all earlier ones are empty or cannot be asked. So an idle worker has
/// a waiting request at each queue. Such a request stays open when the worker gets busy, because a
/// cancelled one could cost a job its attempt. A page can therefore exceed the present room.
struct JobFeed {
    /// Jobs of one queue; there is at least one.
    struct Page {
        let reply: NodeClient.DecodedReply<LeasedJobsBody>
        let leases: JobLeases
    }

    /// One for each queue.
    let leases: [JobLeases]
    private let isDraining: Bool
    private var polls: [QueuePoll]
    /// `done` when the first queue was last asked.
    private var doneAtFirstRequest: Int = 0
    /// Whether `advance` has returned before it has looked at every queue.
    private var isCutShort: Bool = false

    init(_ options: ConsumeCommand, _ client: NodeClient, _ console: Console) {
        let links = options.worker.queues.map { QueueLink($0, options, client, console) }
        leases = links.map(JobLeases.init)
        polls = links.map(QueuePoll.init)
        isDraining = options.drain
    }

    /// Whether the last request has ended after `stop`.
    var hasStopped: Bool { polls.allSatisfy { $0.isStopped && !$0.isAsking } }

    /// Whether a drain has found every queue empty since the last job, which may have added one.
    ///
    /// - `done`: counts the jobs whose end the holder knows.
    func isDrained(done: Int) -> Bool {
        isDraining && polls.allSatisfy(\.isEmpty) && doneAtFirstRequest == done
    }

    /// When `advance` has work again, even if no response comes.
    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        guard !isCutShort else { return .now }
        var mayAsk: Bool = hasRoom
        var deadlines: [ContinuousClock.Instant?] = []
        for poll in polls {
            deadlines.append(poll.nextDeadline(mayAsk: mayAsk))
            mayAsk = mayAsk && poll.letsLaterOnesAsk
        }
        return deadlines.earliest
    }

    /// Asks for up to `room` jobs where a request is due, and returns the first page that has come.
    mutating func advance(room: Int, done: Int) throws(PingctlError) -> Page? {
        if room == 0 { forgetEmptiness() }
        var room: Int = room
        isCutShort = true
        for index in polls.indices {
            if index == 0, !polls[0].isAsking, !polls[0].isEmpty { doneAtFirstRequest = done }
            if let reply = try polls[index].advance(room: room), !reply.body.jobs.isEmpty {
                forgetEmptiness()
                leases[index].learnDuration(from: reply.body)
                return Page(reply: reply, leases: leases[index])
            }
            if !polls[index].letsLaterOnesAsk { room = 0 }
        }
        isCutShort = false
        if isDraining, polls.allSatisfy(\.isEmpty), doneAtFirstRequest != done { forgetEmptiness() }
        return nil
    }

    /// Sends no further request.
    mutating func stop() { for index in polls.indices { polls[index].stop() } }

    /// Ends a drain that has found no more jobs; says where some may be left all the same.
    func endDrain(with status: ExitStatus) -> ExitStatus {
        let unfinished: Int = polls.count { $0.link.reportJobsLeft() }
        return unfinished == 0 || status != .done ? status : .partly
    }

    /// Has the next requests begin with the first queue again.
    private mutating func forgetEmptiness() {
        for index in polls.indices { polls[index].forgetEmptiness() }
    }
}

/// Leases the jobs of one queue, with one request at a time.
///
/// A request waits for jobs only after one that has found none. So a stop can give a waiting
/// request up, and read the answer of any other, whose jobs would otherwise wait out their lease.
private struct QueuePoll {
    typealias Reply = NodeClient.DecodedReply<LeasedJobsBody>

    /// How long a node waits for a holder.
    private static let answerTime: Duration = .seconds(10)
    /// How long a stop reads an answer that has arrived already.
    private static let readTime: Duration = .milliseconds(20)

    let link: QueueLink
    private var polling: Polling
    /// Whether the latest answer had no job.
    private(set) var isEmpty: Bool = false
    /// When the last request is given up; `nil` before `stop`.
    private var end: ContinuousClock.Instant?

    init(_ link: QueueLink) {
        self.link = link
        polling = link.leasing
    }

    var isAsking: Bool { polling.askingSince != nil }
    var isStopped: Bool { end != nil }
    /// A queue whose holders are away must not stop the later ones.
    var letsLaterOnesAsk: Bool { isEmpty || polling.reconnection.isBroken }

    /// Whether the present or the next request waits for jobs.
    private var waits: Bool { isEmpty && !link.isDraining }
    private var wantsToAsk: Bool { !isStopped && (waits || !isEmpty) }

    func nextDeadline(mayAsk: Bool) -> ContinuousClock.Instant? {
        isAsking ? end : mayAsk && wantsToAsk ? polling.nextDeadline : nil
    }

    /// An open request still vouches for the queue's emptiness.
    mutating func forgetEmptiness() { if !isAsking { isEmpty = false } }

    mutating func stop() {
        guard !isStopped else { return }
        end = .now + (waits ? Self.readTime : Self.answerTime)
    }

    /// Asks for up to `room` jobs if a request is due, and returns the answer if it has come.
    mutating func advance(room: Int) throws(PingctlError) -> Reply? {
        guard isAsking || room > 0 && wantsToAsk else { return nil }
        let link = link
        let wait: Duration = waits ? Polling.usualWait : .zero
        do throws(PingctlError) {
            let page: Reply? = try polling.advance(link.leaseRequest(limit: room, wait: wait)) {
                reply throws(PingctlError) in
                try link.client.answer(to: reply, for: LeasedJobsBody.self)
            }
            if let page {
                if page.body.jobs.isEmpty, waits { polling.slowDown() }
                isEmpty = page.body.jobs.isEmpty
            }
            if let end, end <= .now { polling.cancel() }
            return page
        } catch {
            polling.cancel()
            throw error
        }
    }
}
