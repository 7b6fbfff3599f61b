// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// `pingctl consume --queue NAME` without a command: shows jobs, and acknowledges them.
struct JobPrinter {
    private let pool: TransferPool
    private let session: CommandContext
    private var feed: JobFeed
    private var printer: PagePrinter
    private var table: Table
    private var hasHeader: Bool = false
    /// The jobs that may be shown in all.
    private let limit: Int
    private var shown: Int = 0

    init(_ options: ConsumeCommand, _ client: NodeClient, _ session: CommandContext) {
        self.session = session
        pool = client.pool
        limit = options.count ?? .max
        feed = JobFeed(options, client, session.console)
        printer = PagePrinter(session, isFinite: options.isFinite)
        table = Table(
            header: ["ID", "ATTEMPT", "BYTES", "PAYLOAD"],
            for: session.console,
            dispensable: [2, 1],
            tailColumns: 24
        )
    }

    mutating func run() throws(PingctlError) -> ExitStatus {
        while true {
            session.console.endIfUnread()
            if Signals.haveInterrupted || shown >= limit { feed.stop() }
            let room: Int = Signals.haveInterrupted ? 0 : min(limit - shown, printer.limit)
            if let page = try feed.advance(room: room, done: shown) {
                let jobs: [LeasedJobsBody.Job] = page.reply.body.jobs
                let fits: Bool = room > 0 && jobs.count <= limit - shown
                let done: Int = fits ? try show(page) : 0
                shown += done
                try Self.end(jobs[done...], with: .giveBack, in: page.leases)
                continue
            }
            if feed.isDrained(done: shown) { return feed.endDrain(with: .done) }
            if feed.hasStopped { return .done }
            try pool.turn(until: feed.nextDeadline(hasRoom: room > 0))
        }
    }

    /// Returns how many jobs were shown and acknowledged.
    private mutating func show(_ page: JobFeed.Page) throws(PingctlError) -> Int {
        let jobs: [LeasedJobsBody.Job] = page.reply.body.jobs
        let rows: String = session.format == .table ? rendered(jobs) : ""
        return try printer.show(
            page.reply.bytes,
            listing: "jobs",
            rows: rows,
            count: jobs.count,
            lease: page.leases.duration
        ) { range throws(PingctlError) in
            try Self.end(jobs[range], with: .acknowledge, in: page.leases)
        }
    }

    private mutating func rendered(_ jobs: [LeasedJobsBody.Job]) -> String {
        let rows: [[Table.Cell]] = jobs.map {
            [
                "\($0.id)", "\($0.attempt)", "\($0.bytes)",
                JobCells.payload(text: $0.text, base64: $0.base64),
            ]
        }
        table.terminalColumns = session.console.columns
        defer { hasHeader = true }
        return hasHeader ? table.continued(rows) : table.rendered(rows)
    }

    private static func end(
        _ jobs: ArraySlice<LeasedJobsBody.Job>,
        with report: JobLeases.Report,
        in leases: JobLeases
    ) throws(PingctlError) {
        for job in jobs {
            leases.hold(job)
            leases.end(job, with: report)
        }
        try leases.finish()
        if let failure = leases.failure { throw failure }
    }
}
