// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Extends, acknowledges and releases the leases of a worker, without waiting for any request.
///
/// Call `advance`, and wait in the pool at most until `nextDeadline`. Each kind of request carries
/// all tokens that are due, and is repeated after a failure. A release carries one error.
///
/// A lost lease is reported, and its command continues; its success still finishes the job.
final class JobLeases {
    typealias Job = LeasedJobsBody.Job

    /// What the holder is told about a lease.
    ///
    /// A lease begins with `extend`, and can go to any other, with which it ends.
    enum Report: CaseIterable {
        case extend, acknowledge
        /// The attempt has failed, and the job pauses by its back-off.
        case release
        /// The job is free for another worker at once, and no attempt is counted.
        case giveBack

        fileprivate var activity: String {
            switch self {
            case .extend: "extending leases"
            case .acknowledge: "acknowledging jobs"
            case .release, .giveBack: "releasing jobs"
            }
        }
    }

    /// What a release says about its attempt.
    struct Failure: Equatable {
        var error: String?
        /// Whether the job becomes a dead letter at once.
        var isFinal: Bool = false
    }

    private struct Lease {
        let id: String
        var duration: Duration
        var failure = Failure()
        var report: Report = .extend
        /// When the lease began, or when the request was sent that has extended it.
        var renewedAt: ContinuousClock.Instant = .now
        /// Whether the holder has said that the lease is over.
        var isLost: Bool = false
    }

    /// The requests of one kind.
    private struct Channel {
        let report: Report
        var polling: Polling
        /// Those of the latest request.
        var tokens: [String] = []
        /// What the latest request says about all its tokens.
        var duration: Duration = .zero
        var failure = Failure()

        init(_ report: Report, _ link: QueueLink) {
            self.report = report
            polling = link.reporting(report.activity)
        }
    }

    private let link: QueueLink
    /// By their tokens.
    private var leases: [String: Lease] = [:]
    private var channels: [Channel]
    /// The duration of the latest leases, which is also that of the next extension.
    private(set) var duration: Duration = ConsumerOptions.usualLease
    /// The first error that a request was given up for.
    private(set) var failure: PingctlError?

    init(_ link: QueueLink) {
        self.link = link
        channels = Report.allCases.map { Channel($0, link) }
    }

    /// The jobs that run, or whose end the holder does not know yet.
    var count: Int { leases.count }
    var isEmpty: Bool { leases.isEmpty }
    var queue: String { link.queue }
    /// The jobs whose command has ended, and whose end the holder does not know yet.
    var endedCount: Int { leases.values.count { [.acknowledge, .release].contains($0.report) } }
    /// Whether the holder has yet to learn of a job's end.
    private var isReporting: Bool { leases.values.contains { $0.report != .extend } }

    var nextDeadline: ContinuousClock.Instant? {
        channels.compactMap { channel in
            guard let pause = channel.polling.nextDeadline, let due = dueTime(of: channel.report)
            else { return nil }
            return max(pause, due)
        }.min()
    }

    /// Reads how long the leases of a page last.
    func learnDuration(from page: LeasedJobsBody) {
        let allowed: ClosedRange<Duration> = QueueOption.lease.range
        let said: Duration? = page.leaseSeconds.map { .seconds(min(max(0, $0), 86_400)) }
        let given: Duration = link.lease ?? said ?? ConsumerOptions.usualLease
        duration = min(max(given, allowed.lowerBound), allowed.upperBound)
    }

    /// Keeps a job that has been leased just now.
    func hold(_ job: Job) { leases[job.token] = Lease(id: job.id, duration: duration) }

    /// Ends the lease of a job that is held.
    func end(_ job: Job, with report: Report, _ failure: Failure = Failure()) {
        leases[job.token]?.report = report
        leases[job.token]?.failure = failure
    }

    /// Frees jobs that have been leased just now, and will not be begun.
    func giveBack(_ jobs: ArraySlice<Job>) {
        for job in jobs {
            hold(job)
            end(job, with: .giveBack)
        }
    }

    func advance() {
        // Releasing does no more than the end of the lease, so it must not hold up a stop for ever.
        let over: ContinuousClock.Instant = .now - NodeClient.grace
        leases = leases.filter { _, lease in
            [.extend, .acknowledge].contains(lease.report)
                || lease.renewedAt + lease.duration > over && !lease.isLost
        }
        for index in channels.indices {
            var channel: Channel = channels[index]
            advance(&channel)
            channels[index] = channel
        }
    }

    /// Waits until the holder knows of every end, at most until `deadline`.
    func finish(until deadline: ContinuousClock.Instant? = nil) throws(PingctlError) {
        // The end of the reader must not stop this: the jobs have been dealt with.
        let pool: TransferPool = link.client.pool
        let output: Console? = pool.output.take()
        defer { pool.output = output }
        while true {
            advance()
            guard isReporting, deadline.map({ .now < $0 }) ?? true else { return }
            try pool.turn(until: [nextDeadline, deadline].earliest)
        }
    }

    private func open(_ report: Report) -> [String: Lease] {
        leases.filter { $1.report == report && (report != .extend || !$1.isLost) }
    }

    /// A lease is extended after a third of its time, which leaves the rest for repetitions.
    private func dueTime(of report: Report) -> ContinuousClock.Instant? {
        open(report).values.map { $0.renewedAt + (report == .extend ? $0.duration / 3 : .zero) }
            .min()
    }

    private func advance(_ channel: inout Channel) {
        let sentAt: ContinuousClock.Instant? = channel.polling.askingSince
        if sentAt == nil {
            guard let due = dueTime(of: channel.report) else {
                // A break that has outlasted its tokens must not count towards the next one.
                guard !channel.tokens.isEmpty else { return }
                return channel = Channel(channel.report, link)
            }
            guard due <= .now else { return }
            fill(&channel)
        }
        let sent: Channel = channel
        do throws(PingctlError) {
            let expired: Set<String>? = try channel.polling.advance(request(of: sent)) {
                reply throws(PingctlError) in
                try read(reply, to: sent)
            }
            guard let expired, let sentAt else { return }
            for token in sent.tokens {
                complete(sent, token, sentAt: sentAt, hasExpired: expired.contains(token))
            }
        } catch {
            channel.polling.cancel()
            giveUp(sent.report, of: sent.tokens, after: error)
        }
    }

    /// Chooses the tokens of the next request: the oldest, and all with the same failure.
    private func fill(_ channel: inout Channel) {
        let all: [String: Lease] = open(channel.report)
        let failure = all.values.min { $0.renewedAt < $1.renewedAt }?.failure ?? Failure()
        channel.tokens = all.filter { $1.failure == failure }.map(\.key)
        channel.failure = failure
        channel.duration = duration
        channel.polling.reconnection.pauses = QueueLink.pauses(within: duration)
    }

    private func request(of channel: Channel) -> TransferRequest {
        let (route, query): (String, QueryText) =
            switch channel.report {
            case .extend:
                ("extend", QueryText(["lease": channel.duration.text, "worker": link.worker]))
            case .acknowledge: ("ack", QueryText())
            case .release: ("release", QueryText())
            case .giveBack: ("release", QueryText(["begun": "false"]))
            }
        var body: String = "{\"tokens\":" + Payload.array(of: channel.tokens)
        if let error = channel.failure.error { body += ",\"error\":" + Payload.quoted(error) }
        if channel.failure.isFinal { body += ",\"retry\":false" }
        return link.request(route, query, uploading: .json(Array((body + "}").utf8)))
    }

    /// Returns the leases that were over.
    private func read(_ reply: HTTPReply, to sent: Channel) throws(PingctlError) -> Set<String> {
        do throws(PingctlError) {
            return Set(try link.client.answer(to: reply, for: TokensResultBody.self).body.expired)
        } catch .problem(let problem) where problem.code == "lease-expired" {
            return Set(sent.tokens)
        } catch {
            throw error
        }
    }

    private func complete(
        _ sent: Channel,
        _ token: String,
        sentAt: ContinuousClock.Instant,
        hasExpired: Bool
    ) {
        let report: Report = sent.report
        // An acknowledgement can overtake an extension, whose answer then means nothing.
        guard let lease = leases[token], lease.report == report else { return }
        guard report == .extend else {
            leases[token] = nil
            guard report == .acknowledge, hasExpired, !lease.isLost else { return }
            return link.console.complain(
                "job \(lease.id) is done, but its lease had expired, so it may have run twice"
            )
        }
        leases[token]?.renewedAt = sentAt
        leases[token]?.duration = sent.duration
        guard hasExpired else { return }
        leases[token]?.isLost = true
        link.console.complain(
            "job \(lease.id) has lost its lease, but the command is still running; unless it was "
                + "cancelled (see pingctl queues show), another worker may run it too"
        )
    }

    private func giveUp(_ report: Report, of tokens: [String], after error: PingctlError) {
        failure = failure ?? error
        for token in tokens {
            guard let lease = leases[token], lease.report == report else { continue }
            if report == .extend {
                leases[token]?.isLost = true
                link.console.complain(
                    "the lease of job \(lease.id) cannot be extended, so another worker may run "
                        + "it too: \(error.problem(at: nil))"
                )
            } else {
                leases[token] = nil
            }
            guard report == .acknowledge else { continue }
            link.console.complain("job \(lease.id) is done but not acknowledged, and may run again")
        }
    }
}
