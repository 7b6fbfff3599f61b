// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Reactor

/// The requests of `pingctl consume --queue`, and how long each kind is repeated.
struct QueueLink {
    private static let shortestPause: Duration = .milliseconds(100)
    private static let longestPause: Duration = .seconds(5)

    let queue: String
    /// What `--lease` says; `nil`: the queue's setting counts.
    let lease: Duration?
    let client: NodeClient
    let console: Console
    /// `HOST:PID`, by which the holder counts workers.
    let worker: String = "\(MachineName.current ?? "localhost"):\(getpid())"
    /// Whether a lease is answered at once, also if no job waits.
    let isDraining: Bool
    private let staying: FollowOptions

    init(_ queue: String, _ options: ConsumeCommand, _ client: NodeClient, _ console: Console) {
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
            waiting: wait + NodeClient.grace
        )
        request.toleratesRepetition = true
        return request
    }

    func leaseRequest(limit: Int, wait: Duration) -> TransferRequest {
        let query = QueryText([
            "limit": "\(limit)", "wait": wait.text, "lease": lease?.text, "worker": worker,
        ])
        return request("lease", query, waiting: wait)
    }

    /// Repeats requests for jobs; a drain is a run with an end, and gives up as others do.
    var leasing: Polling {
        guard !isDraining else { return Polling(client, staying.reconnection(console)) }
        return polling(console.complain)
    }

    /// Repeats requests about leases.
    ///
    /// - `activity`: stands before each sentence about a failure.
    func reporting(_ activity: String) -> Polling {
        polling { [console] in console.complain("\(activity): \($0)") }
    }

    /// The pauses that reach a node that is back before a lease of this duration ends.
    static func pauses(within lease: Duration) -> ClosedRange<Duration> {
        shortestPause...max(min(lease / 6, longestPause), shortestPause)
    }

    /// Says why jobs may wait although a lease has found none; returns whether some may.
    func reportJobsLeft() -> Bool {
        let queues = QueueAnswers(client)
        guard let found = try? queues.ask(QueueNames.path(queue), for: QueueBody.self).body
        else { return false }
        queues.report(to: console)
        guard found.isPaused, found.waiting > 0 else { return !queues.isComplete }
        console.complain(
            "the queue \(queue) is paused with \(quantity(found.waiting, "waiting job")); to "
                + "continue, use pingctl queues unpause \(queue)"
        )
        return true
    }

    private func polling(_ complain: @escaping (String) -> Void) -> Polling {
        var reconnection = Reconnection(limit: staying.reconnect, complain: complain)
        reconnection.isPersistent = true
        reconnection.pauses = Self.shortestPause...Self.longestPause
        return Polling(client, reconnection)
    }
}
