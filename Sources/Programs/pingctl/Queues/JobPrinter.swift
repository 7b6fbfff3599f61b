// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// `pingctl consume --queue NAME` without a command: shows jobs, and acknowledges them.
struct JobPrinter {
    private let link: QueueLink
    private let session: CommandContext
    private let leases: JobLeases
    private var source: JobSource
    private var printer: PagePrinter
    private var table: Table
    private var hasHeader: Bool = false
    /// The jobs that may still be shown.
    private var left: Int

    init(_ link: QueueLink, _ options: ConsumeCommand, _ session: CommandContext) {
        self.link = link
        self.session = session
        left = options.count ?? .max
        leases = JobLeases(link)
        source = JobSource(link)
        printer = PagePrinter(session, lease: link.lease, isFinite: options.isFinite)
        table = Table(
            header: ["ID", "ATTEMPT", "BYTES", "PAYLOAD"],
            for: session.console,
            dispensable: [2, 1],
            tailColumns: 24
        )
    }

    /// A payload for people: its text, or its bytes in base64.
    static func summary(text: String?, base64: String) -> Table.Cell {
        Table.Cell(text ?? "base64 " + base64)
    }

    mutating func run() throws(PingctlError) -> ExitStatus {
        while left > 0, let page = try nextPage() {
            let jobs: [LeasedJobsBody.Job] = page.body.jobs
            if jobs.isEmpty, link.isDraining { return link.endDrain(with: .done) }
            let done: Int = jobs.isEmpty || source.isStopped ? 0 : try show(page)
            left -= min(left, done)
            try Self.end(jobs[done...], with: .giveBack, in: leases)
        }
        return .done
    }

    /// Returns `nil` after SIGINT or SIGTERM.
    private mutating func nextPage() throws(PingctlError) -> JobSource.Page? {
        session.console.endIfUnread()
        while true {
            if Signals.haveInterrupted { source.stop() }
            if let page = try source.advance(room: min(left, printer.limit)) { return page }
            if source.isStopped, !source.isAsking { return nil }
            try link.client.pool.turn(until: source.nextDeadline)
        }
    }

    /// Returns how many jobs were shown and acknowledged.
    private mutating func show(_ page: JobSource.Page) throws(PingctlError) -> Int {
        let jobs = page.body.jobs
        let leases = leases
        let rows: String = session.format == .table ? rendered(jobs) : ""
        return try printer.show(page.bytes, listing: "jobs", rows: rows, count: jobs.count) {
            range throws(PingctlError) in
            try Self.end(jobs[range], with: .acknowledge, in: leases)
        }
    }

    private mutating func rendered(_ jobs: [LeasedJobsBody.Job]) -> String {
        let rows: [[Table.Cell]] = jobs.map {
            [
                "\($0.id)", "\($0.attempt)", "\($0.bytes)",
                Self.summary(text: $0.text, base64: $0.base64),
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
