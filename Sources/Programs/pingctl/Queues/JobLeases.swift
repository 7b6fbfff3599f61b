// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Extends, acknowledges and releases the leases of a worker, without waiting for any request.
///
/// Call `advance`, and wait in the pool at most until `nextDeadline`. Each kind of request carries
/// all tokens that are due, and is repeated after a failure.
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

    private struct Lease {
        let id: String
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

        init(_ report: Report, _ link: QueueLink) {
            self.report = report
            polling = link.reporting(report.activity)
        }
    }

    private let link: QueueLink
    /// By their tokens.
    private var leases: [String: Lease] = [:]
    private var channels: [Channel]
    /// The first error that a request was given up for.
    private(set) var failure: PingctlError?

    init(_ link: QueueLink) {
        self.link = link
        channels = Report.allCases.map { Channel($0, link) }
    }

    /// The jobs that run, or whose end the holder does not know yet.
    var count: Int { leases.count }
    /// Whether the holder has yet to learn of a job's end.
    var isReporting: Bool { leases.values.contains { $0.report != .extend } }

    var nextDeadline: ContinuousClock.Instant? {
        channels.compactMap { channel in
            guard let pause = channel.polling.nextDeadline, let due = dueTime(of: channel.report)
            else { return nil }
            return max(pause, due)
        }.min()
    }

    /// Keeps a job that has been leased just now.
    func hold(_ job: Job) { leases[job.token] = Lease(id: job.id) }

    /// Ends the lease of a job that is held.
    func end(_ job: Job, with report: Report) { leases[job.token]?.report = report }

    func advance() {
        // Releasing does no more than the end of the lease, so it must not hold up a stop for ever.
        let over: ContinuousClock.Instant = .now - link.lease - GatewayClient.grace
        leases = leases.filter { _, lease in
            [.extend, .acknowledge].contains(lease.report)
                || lease.renewedAt > over && !lease.isLost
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
            try pool.turn(until: [nextDeadline, deadline].compactMap { $0 }.min())
        }
    }

    private func open(_ report: Report) -> [String: Lease] {
        leases.filter { $1.report == report && (report != .extend || !$1.isLost) }
    }

    /// A lease is extended after a third of its time, which leaves the rest for repetitions.
    private func dueTime(of report: Report) -> ContinuousClock.Instant? {
        open(report).values.map(\.renewedAt).min().map {
            report == .extend ? $0 + link.lease / 3 : $0
        }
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
            channel.tokens = Array(open(channel.report).keys)
        }
        let report = channel.report
        let tokens = channel.tokens
        do throws(PingctlError) {
            let expired: [String]? = try channel.polling.advance(request(report, tokens)) {
                reply throws(PingctlError) in
                try expiredTokens(in: reply, of: tokens)
            }
            guard let expired = expired.map(Set.init), let sentAt else { return }
            for token in tokens {
                complete(report, of: token, sentAt: sentAt, hasExpired: expired.contains(token))
            }
        } catch {
            channel.polling.cancel()
            giveUp(report, of: tokens, after: error)
        }
    }

    private func request(_ report: Report, _ tokens: [String]) -> TransferRequest {
        let (route, query): (String, QueryText) =
            switch report {
            case .extend: ("extend", QueryText(["lease": link.lease.text, "worker": link.worker]))
            case .acknowledge: ("ack", QueryText())
            case .release: ("release", QueryText())
            case .giveBack: ("release", QueryText(["begun": "false"]))
            }
        let body: String = "{\"tokens\":[\(tokens.map(Payload.quoted).joined(separator: ","))]}"
        return link.request(route, query, uploading: .json(Array(body.utf8)))
    }

    private func expiredTokens(
        in reply: HTTPReply,
        of tokens: [String]
    ) throws(PingctlError) -> [String] {
        do throws(PingctlError) {
            return try link.client.answer(to: reply, for: TokensResultBody.self).body.expired
        } catch {
            guard case .problem(let problem) = error, problem.code == "lease-expired" else {
                throw error
            }
            return tokens
        }
    }

    private func complete(
        _ report: Report,
        of token: String,
        sentAt: ContinuousClock.Instant,
        hasExpired: Bool
    ) {
        // An acknowledgement can overtake an extension, whose answer then means nothing.
        guard let lease = leases[token], lease.report == report else { return }
        guard report == .extend else {
            leases[token] = nil
            guard report == .acknowledge, hasExpired, !lease.isLost else { return }
            return link.console.complain(
                "job \(lease.id) is done, but its lease had ended, so it may have run twice"
            )
        }
        leases[token]?.renewedAt = sentAt
        guard hasExpired else { return }
        leases[token]?.isLost = true
        link.console.complain(
            "job \(lease.id) has lost its lease, so another worker may run it too; the command "
                + "goes on (a longer --lease outlasts longer breaks)"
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
