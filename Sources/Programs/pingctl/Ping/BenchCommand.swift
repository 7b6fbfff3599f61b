// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc
import JSONText
import TextForms

/// `pingctl bench`: POST /send, many times.
struct BenchCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "bench",
        abstract: "Measures the latency and throughput of messages sent through the node.",
        discussion: """
            Latency is measured from the HTTP request to its response, so it includes delivery to \
            all recipients. A message counts as sent if all recipients received it; failed \
            messages are not timed. Ctrl-C stops the run and shows the results so far. The exit \
            code is 0 if all messages were sent, 2 if some were, and 1 if none was.

            The messages are real, and end up in the recipients' inboxes.

            EXAMPLES
              pingctl bench
              pingctl bench --to web2 --count 10000 --concurrency 8 --size 1000
              pingctl bench --count 100 -o json
            """
    )

    @Option(
        help: ArgumentHelp(
            "Name of a recipient; repeatable. (default: every other member)",
            valueName: "name"
        ),
        completion: MemberNames.completion
    )
    var to: [String] = []

    @Option(help: ArgumentHelp("How many messages to send.", valueName: "number"))
    var count = 1_000

    @Option(
        help: ArgumentHelp(
            "Number of messages to send concurrently, 1 to 16.",
            valueName: "number"
        )
    )
    var concurrency = 4

    @Option(
        help: ArgumentHelp(
            "Size of each message, in bytes or with a unit, like 64KiB.",
            valueName: "number"
        )
    )
    var size = SizeArgument(bytes: 24)

    @Flag(help: "Send one UDP packet instead of using a stream. It may be lost without notice.")
    var bestEffort = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard 1...10_000_000 ~= count else {
            throw ValidationError("--count must be 1 to 10000000")
        }
        guard 1...16 ~= concurrency else { throw ValidationError("--concurrency must be 1 to 16") }
        guard 0...MessageOptions.fileLimitBytes ~= size.bytes else {
            throw ValidationError("--size must be 0 to \(MessageOptions.fileLimitBytes)")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let outgoing = SendRequestText(
            to: to,
            isBestEffort: bestEffort,
            timeout: connection.timeout
        )
        let payload = Payload.bytes(Array(repeating: UInt8(ascii: "x"), count: size.bytes))
        let (target, upload) = outgoing.request(carrying: payload)
        var request = node.request(target, uploading: upload, waiting: NodeClient.grace)
        request.toleratesRepetition = true
        let run = BenchRun(node, request, count: count, concurrency: concurrency)
        node.pool.output = session.console
        node.pool.signals = Signals.watch([SIGINT])
        let begin = ContinuousClock.now
        try drive(run, session)
        show(run, begin.duration(to: .now), session)
        return run.exitStatus
    }

    private func drive(_ run: BenchRun, _ session: CommandContext) throws(PingctlError) {
        var bar = ProgressBar("bench", environment: session.environment)
        defer { bar.clear() }
        try run.advance()
        while !run.isDone, !Signals.haveInterrupted {
            try run.client.pool.turn(until: bar.nextDeadline)
            try run.advance()
            bar.show(run.done, of: count)
        }
    }

    private func show(_ run: BenchRun, _ elapsed: Duration, _ session: CommandContext) {
        let report = LatencyReport(run.times)
        let rate = Int(Double(run.times.count) / max(elapsed / .seconds(1), 0.000_001))
        let json = JSONWriter.object { json in
            json.member("sent", run.times.count)
            json.member("failed", run.failed)
            json.member("bytes", size.bytes)
            json.member("elapsedMs", elapsed)
            json.member("perSecond", rate)
            report.write(to: &json)
        }
        session.show(json) {
            "\(run.times.count) sent, \(run.failed) failed, of \(size.bytes) bytes, "
                + "\(concurrency) at a time, in \(Milliseconds.text(elapsed)) ms\n"
                + "\(rate) messages a second\n"
                + (run.times.isEmpty ? "" : "\n" + report.table(for: session.console))
        }
        for (sentence, times) in run.failures.sorted(by: { $0.value > $1.value }).prefix(5) {
            session.console.complain("\(times) failed: \(sentence)")
        }
    }
}

/// Sends the same message many times, some at once.
final class BenchRun {
    let client: NodeClient
    private let request: TransferRequest
    private let count: Int
    private let concurrency: Int
    private var underWay: [(transfer: Transfer, begin: ContinuousClock.Instant)] = []
    private var started = 0
    private(set) var done = 0
    /// The times of messages that every recipient got.
    private(set) var times: [Duration] = []
    /// How often a message failed, by the sentence that says why.
    private(set) var failures: [String: Int] = [:]

    init(_ client: NodeClient, _ request: TransferRequest, count: Int, concurrency: Int) {
        self.client = client
        self.request = request
        self.count = count
        self.concurrency = concurrency
    }

    var isDone: Bool { done == count }
    var failed: Int { done - times.count }

    var exitStatus: ExitStatus {
        if times.isEmpty { return .no }
        return failed == 0 ? .done : .partly
    }

    /// - Throws: what would happen to every further message too.
    func advance() throws(PingctlError) {
        for (transfer, begin) in underWay {
            guard let outcome = transfer.outcome else { continue }
            let failure = try failure(outcome)
            done += 1
            if let failure {
                failures[failure, default: 0] += 1
            } else {
                times.append(begin.duration(to: .now))
            }
        }
        underWay.removeAll { $0.transfer.outcome != nil }
        while started < count, underWay.count < concurrency {
            let begin = ContinuousClock.now
            underWay.append((try client.pool.start(request), begin))
            started += 1
        }
    }

    private func failure(
        _ outcome: Result<HTTPReply, PingctlError>
    ) throws(PingctlError) -> String? {
        do throws(PingctlError) {
            return try client.deliveryFailure(in: outcome)
        } catch {
            if case .problem(let problem) = error, problem.code == "unknown-member" { throw error }
            // Before the first success an error is likely to be one of all messages.
            if times.isEmpty || [.notAllowed, .usage].contains(error.exitStatus) { throw error }
            return error.sentence
        }
    }
}

/// How long many exchanges took: percentiles and a histogram.
struct LatencyReport {
    struct Bar: Equatable {
        /// The longest time that it counts.
        var limit: Duration
        var count: Int
    }

    /// Sorted.
    let times: [Duration]

    init(_ times: [Duration]) { self.times = times.sorted() }

    /// The smallest time that at least so many thousandths do not exceed (nearest rank).
    ///
    /// - Returns: `nil` without times.
    func percentile(thousandths: Int) -> Duration? {
        guard !times.isEmpty else { return nil }
        let rank = (times.count * thousandths + 999) / 1_000
        return times[min(max(rank, 1), times.count) - 1]
    }

    var mean: Duration? {
        times.isEmpty ? nil : times.reduce(.zero, +) / times.count
    }

    /// Limits 1, 2, 5 times a power of ten, from the shortest time's to the longest's.
    var bars: [Bar] {
        guard let most = times.last else { return [] }
        var bars: [Bar] = []
        var power = Duration.microseconds(10)
        var step = 0
        var place = 0
        while true {
            let limit = power * [1, 2, 5][step]
            let end = times[place...].firstIndex { $0 > limit } ?? times.count
            if end > place || !bars.isEmpty { bars.append(Bar(limit: limit, count: end - place)) }
            place = end
            if limit >= most { return bars }
            step += 1
            if step == 3 { (power, step) = (power * 10, 0) }
        }
    }

    private static let percentiles: [(name: String, key: StaticString, thousandths: Int)] = [
        ("P50", "p50Ms", 500), ("P90", "p90Ms", 900), ("P99", "p99Ms", 990),
        ("P99.9", "p999Ms", 999),
    ]

    func table(for console: Console) -> String {
        guard let least = times.first, let most = times.last, let mean else { return "" }
        let percentiles = Self.percentiles.compactMap { percentile(thousandths: $0.thousandths) }
        let times = [least, mean] + percentiles + [most]
        let table = console.table(
            ["MS", "MIN", "MEAN"] + Self.percentiles.map(\.name) + ["MAX"],
            [[""] + times.map { "\(Milliseconds.text($0))" }]
        )
        return table + "\n" + histogram(columns: console.columns ?? 80)
    }

    func histogram(columns: Int) -> String {
        let bars = bars
        let labels = bars.map { "<= " + Milliseconds.text($0.limit) + " ms" }
        let counts = bars.map { "\($0.count)" }
        let labelWidth = labels.map(\.utf8.count).max() ?? 0
        let countWidth = counts.map(\.utf8.count).max() ?? 0
        let room = min(60, max(1, columns - labelWidth - countWidth - 4))
        let most = bars.map(\.count).max() ?? 1
        return bars.indices.map { index in
            // Rounded up, so that even a single time is seen.
            let share = Double(bars[index].count) / Double(max(1, most))
            let length = Int((share * Double(room)).rounded(.up))
            let bar = String(repeating: "#", count: length)
            let line =
                labels[index].rightAligned(width: labelWidth) + "  "
                + counts[index].rightAligned(width: countWidth)
            return line + (bar.isEmpty ? "" : "  " + bar) + "\n"
        }
        .joined()
    }

    /// Adds members in milliseconds; none without times.
    func write(to json: inout JSONWriter) {
        guard let least = times.first, let most = times.last, let mean else { return }
        json.member("minMs", least)
        json.member("meanMs", mean)
        for (_, key, thousandths) in Self.percentiles {
            json.member(key, percentile(thousandths: thousandths) ?? most)
        }
        json.member("maxMs", most)
        json.member("histogram", bars) { json, bar in
            json.object { json in
                json.member("upToMs", bar.limit)
                json.member("count", bar.count)
            }
        }
    }
}
