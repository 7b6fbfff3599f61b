// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Reactor

/// The requests of `pingctl consume --queue`, and how long each kind is repeated.
struct QueueLink {
    private static let shortestPause: Duration = .milliseconds(100)
    private static let longestPause: Duration = .seconds(5)

    let queue: String
    let lease: Duration
    let client: GatewayClient
    let console: Console
    /// `HOST:PID`, by which the holder counts workers.
    let worker: String = "\(MachineName.current ?? "localhost"):\(getpid())"
    /// Whether a lease is answered at once, also if no job waits.
    let isDraining: Bool
    private let staying: FollowOptions

    init(_ queue: String, _ options: ConsumeCommand, _ client: GatewayClient, _ console: Console) {
        self.queue = queue
        self.client = client
        self.console = console
        lease = options.consumer.lease
        isDraining = options.drain
        staying = options.staying
    }

    func request(
        _ route: String,
        _ query: QueryText,
        uploading upload: Upload = .nothing,
        waiting wait: Duration = .zero
    ) -> TransferRequest {
        var request: TransferRequest = client.request(
            QueueNames.path(queue) + "/" + route + query.text,
            uploading: upload,
            waiting: wait + GatewayClient.grace
        )
        request.toleratesRepetition = true
        return request
    }

    /// Repeats requests for jobs; a drain is a run with an end, and gives up as others do.
    var leasing: Polling {
        guard !isDraining else { return Polling(client, staying.reconnection(console)) }
        return polling(limit: staying.reconnect, pause: Self.longestPause, console.complain)
    }

    /// Repeats requests about leases, often enough to reach a node that is back before they end.
    ///
    /// - `activity`: stands before each sentence about a failure.
    func reporting(_ activity: String) -> Polling {
        polling(limit: staying.reconnect, pause: min(lease / 6, Self.longestPause)) { [console] in
            console.complain("\(activity): \($0)")
        }
    }

    /// Ends a drain that has found no more jobs; members that are not known may still have some.
    func endDrain(with status: ExitStatus) -> ExitStatus {
        let found: QueueBody? = try? client.askQueues(QueueNames.path(queue), for: QueueBody.self)
            .body
        let isKnown: Bool =
            QueuesCommand.report(notKnown: found?.notKnown ?? [], to: console) == .done
        return isKnown || status != .done ? status : .partly
    }

    private func polling(
        limit: Duration?,
        pause: Duration,
        _ complain: @escaping (String) -> Void
    ) -> Polling {
        var reconnection = Reconnection(limit: limit, complain: complain)
        reconnection.isPersistent = true
        reconnection.pauses = Self.shortestPause...max(pause, Self.shortestPause)
        return Polling(client, reconnection)
    }
}

/// Leases jobs, with one request at a time.
///
/// A request waits for jobs only after one that has found none. So a stop can give a waiting
/// request up, and read the answer of any other, whose jobs would otherwise wait out their lease.
struct JobSource {
    typealias Page = GatewayClient.DecodedReply<LeasedJobsBody>

    /// How long a node waits for a holder.
    private static let answerTime: Duration = .seconds(10)
    /// How long a stop reads an answer that has arrived already.
    private static let readTime: Duration = .milliseconds(20)

    private let link: QueueLink
    private var polling: Polling
    /// Whether the present or the next request waits for jobs.
    private var isIdle: Bool = false
    /// When the last request is given up; `nil` before `stop`.
    private var end: ContinuousClock.Instant?

    init(_ link: QueueLink) {
        self.link = link
        polling = link.leasing
    }

    var isAsking: Bool { polling.askingSince != nil }
    var isStopped: Bool { end != nil }

    /// When `advance` has work again, if it is given room for a job.
    var nextDeadline: ContinuousClock.Instant? {
        isStopped ? (isAsking ? end : nil) : polling.nextDeadline
    }

    /// Sends no further request.
    mutating func stop() {
        guard !isStopped else { return }
        end = .now + (isIdle ? Self.readTime : Self.answerTime)
    }

    /// Asks for up to `room` jobs if a request is due, and returns the answer if it has come.
    mutating func advance(room: Int) throws(PingctlError) -> Page? {
        guard isAsking || room > 0 && !isStopped else { return nil }
        let link = link
        let wait = isIdle ? ConsumeLoop.pollTimeout : .zero
        do throws(PingctlError) {
            let page: Page? = try polling.advance(Self.request(link, room, wait)) {
                reply throws(PingctlError) in
                try link.client.answer(to: reply, for: LeasedJobsBody.self)
            }
            if let isEmpty = page?.body.jobs.isEmpty {
                if isEmpty, isIdle { polling.slowDown() }
                isIdle = isEmpty && !link.isDraining
            }
            if let end, end <= .now { polling.cancel() }
            return page
        } catch {
            polling.cancel()
            throw link.client.explainingAge(error)
        }
    }

    private static func request(_ link: QueueLink, _ limit: Int, _ wait: Duration)
        -> TransferRequest
    {
        let query = QueryText([
            "limit": "\(limit)", "wait": wait.text, "lease": link.lease.text, "worker": link.worker,
        ])
        return link.request("lease", query, waiting: wait)
    }
}
