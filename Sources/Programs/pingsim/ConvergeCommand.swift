// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Simulation
import TextForms

/// `pingsim converge`: measures how fast clusters learn of a change and of a crash, or form.
struct ConvergeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "converge",
        abstract: "Time how fast news spreads, crashes are found and a cluster forms.",
        discussion: """
            In an idle cluster, members change their metadata and crash in turn.

            News: the time until 99 of 100 members know a change, beside the logistic curve \
            1/(1+(n+1)e^(-rt)), where r is half of the gossip fanout per round. Crashes: the probe \
            intervals until the first probe that finds the crash begins, as in the SWIM paper \
            (mean 1.58, worst 2n-1), and the seconds until all members know of the death.

            With --join, a cluster forms: each node starts at a random time, knows only the first \
            node, and exchanges tables with it. When all nodes see each other, one crashes. The \
            run ends when all others have noticed.
            """
    )

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp("Sizes of clusters, 10 to 20,000.", valueName: "count")
    )
    var nodes: [Int] = []

    @Option(help: "Changes and crashes to time with each size, over several runs.")
    var samples = 60

    @Option(help: "Seed of the first run; each further run takes the next.")
    var seed: UInt64 = 1

    @Flag(help: "Let clusters form from nothing; sizes one after another.")
    var join = false

    @Option(
        help: """
            Seconds within which the nodes start, with --join; by default 30 for each 1,000 nodes, \
            and at least 30.
            """
    )
    var spread: Int?

    @Option(help: "Runs at a time; not with --join.")
    var jobs = 2

    @Flag(help: "Print JSON, a line for each size.")
    var json = false

    @Option(
        help: ArgumentHelp("Draw the times of news as SVG; not with --join.", valueName: "file")
    )
    var plot: String?

    func validate() throws {
        guard nodes.allSatisfy({ (10...20_000).contains($0) }) else {
            throw ValidationError("--nodes must be from 10 to 20,000")
        }
        guard (1...10_000).contains(samples) else {
            throw ValidationError("--samples must be from 1 to 10,000")
        }
        guard spread.map({ (0...3_600).contains($0) }) ?? true else {
            throw ValidationError("--spread must be up to 3,600 seconds")
        }
        guard (1...1_024).contains(jobs) else {
            throw ValidationError("--jobs must be from 1 to 1,024")
        }
        guard !join || plot == nil else {
            throw ValidationError("--plot draws the times of news, which --join does not take")
        }
    }

    func run() async throws {
        if join { try formClusters() } else { try await timeNews() }
    }

    // MARK: At rest

    private func timeNews() async throws {
        let file = try plot.map { try PlotFile($0) }
        var results: [ConvergeResult] = []
        if !json { print(ConvergeReport.head) }
        for size in nodes.isEmpty ? [30, 100, 1_000] : nodes {
            let result = await times(of: size)
            results.append(result)
            let report = ConvergeReport(result: result)
            print(json ? report.json : report.row)
        }
        try file?.write(ConvergeReport.plot(results))
        let violations = results.flatMap(\.violations)
        for violation in violations { Progress.complain(violation.description) }
        guard violations.isEmpty, results.allSatisfy({ $0.missed == 0 }) else { throw ExitCode(1) }
    }

    private func times(of size: Int) async -> ConvergeResult {
        var scenario = ConvergeScenario()
        scenario.nodes = size
        // Each sample crashes a node. With few in one run, the cluster hardly shrinks.
        scenario.samples = max(1, min(20, size / 10))
        let runs = (samples + scenario.samples - 1) / scenario.samples
        let seeds = (0..<UInt64(runs)).map { seed &+ $0 }
        let progress = Progress()
        let chosen = scenario
        // Two large clusters at once could fill the machine's memory.
        let atOnce = size > 2_000 ? 1 : jobs
        progress.show("\(size) nodes")
        let results = await Jobs.results(of: seeds, jobs: atOnce) { finished in
            progress.show("\(size) nodes: \(finished) of \(runs) runs")
        } run: { seed in
            chosen.run(seed: seed)
        }
        progress.clear()
        return results.reduce(into: ConvergeResult(nodes: size)) { $0 += $1 }
    }

    // MARK: From nothing

    private func formClusters() throws {
        var failed = false
        for size in nodes.isEmpty ? [1_000] : nodes {
            var scenario = JoinScenario()
            scenario.nodes = size
            scenario.startSpread = .seconds(spread ?? max(30, size * 3 / 100))
            let progress = Progress()
            let start = ContinuousClock.now
            var looks = 0
            let result = scenario.run(seed: seed) { stage, counts in
                looks += 1
                let passed = "\(looks / 2) s of the cluster's time, \(counts.events) events"
                switch stage {
                case .joining(let complete):
                    progress.show("\(complete) of \(size) see all; \(passed)")
                case .spreadingNews(let unaware):
                    progress.show("\(unaware) do not know of the crash; \(passed)")
                }
            }
            progress.clear()
            let report = FormationReport(result: result, wall: ContinuousClock.now - start)
            print(json ? report.json : report.table)
            failed = failed || result.crashKnown == nil || !result.violations.isEmpty
        }
        if failed { throw ExitCode(1) }
    }
}

/// The results for one size of cluster, as a row of a table or as JSON.
struct ConvergeReport {
    let result: ConvergeResult

    private static let titles = [
        "nodes", "samples", "news: mean", "worst", "logistic", "crash: mean", "worst", "bound",
        "suspected", "dead: mean", "worst",
    ]
    private static let units = [
        "", "", "s", "s", "s", "intervals", "intervals", "2n-1", "s", "s", "s",
    ]

    static var head: String { row(titles) + "\n" + row(units) }

    private static func row(_ cells: [String]) -> String {
        cells.map { " " + $0.rightAligned(width: 11) }.joined()
    }

    var row: String {
        let detections = result.detections.map(Double.init)
        return Self.row([
            "\(result.nodes)", "\(result.detections.count)", text(mean(result.news)),
            text(worst(result.news)), text(logistic), text(mean(detections)),
            "\(result.detections.max() ?? 0)", "\(2 * result.nodes - 1)",
            text(mean(result.suspicions)), text(mean(result.deaths)), text(worst(result.deaths)),
        ])
    }

    var json: String {
        let fields = [
            "\"nodes\":\(result.nodes)", "\"samples\":\(result.detections.count)",
            "\"missed\":\(result.missed)",
            "\"news_seconds\":{\"mean\":\(number(mean(result.news))),"
                + "\"worst\":\(number(worst(result.news))),\"logistic\":\(number(logistic))}",
            "\"detection_intervals\":{\"mean\":\(number(mean(result.detections.map(Double.init)))),"
                + "\"worst\":\(result.detections.max() ?? 0)}",
            "\"suspected_seconds\":\(number(mean(result.suspicions)))",
            "\"dead_seconds\":{\"mean\":\(number(mean(result.deaths))),"
                + "\"worst\":\(number(worst(result.deaths)))}",
            "\"events\":\(result.events)", "\"violations\":\(result.violations.count)",
        ]
        return "{\(fields.joined(separator: ","))}"
    }

    static func plot(_ results: [ConvergeResult]) -> Plot {
        func points(_ value: (ConvergeReport) -> Double) -> [PlotSeries.Point] {
            results.map { .init(x: Double($0.nodes), y: value(ConvergeReport(result: $0))) }
        }
        return Plot(
            "From a change of one member until 99 of 100 members know",
            note: "LAN profile: gossip to 3 members every 200 ms; simulated",
            horizontal: PlotAxis("members (log)", scale: .logarithmic),
            vertical: PlotAxis("seconds"),
            series: [
                PlotSeries("pingd, mean", points: points { $0.mean($0.result.news) }),
                PlotSeries("pingd, worst", points: points { $0.worst($0.result.news) }),
                PlotSeries("logistic curve", style: .reference, points: points { $0.logistic }),
            ]
        )
    }

    private var logistic: Double { ConvergeResult.logisticSeconds(nodes: result.nodes) }

    private func mean(_ times: [Duration]) -> Double { mean(times.map { $0 / .seconds(1) }) }
    private func mean(_ values: [Double]) -> Double {
        values.isEmpty ? .nan : values.reduce(0, +) / Double(values.count)
    }
    private func worst(_ times: [Duration]) -> Double {
        times.max().map { $0 / .seconds(1) } ?? .nan
    }

    private func text(_ value: Double) -> String { Figure.text(value, decimals: 2) }
    private func number(_ value: Double) -> String {
        value.isFinite ? Figure.text(value, decimals: 4) : "null"
    }
}

/// The result of forming a cluster, as a table or as JSON.
struct FormationReport {
    let result: JoinResult
    /// The real time that the run took.
    let wall: Duration

    private var wallSeconds: Double { wall / .seconds(1) }
    private var perSecond: Int { Int(Double(result.counts.events) / max(wallSeconds, 1e-9)) }

    var table: String {
        func time(_ duration: Duration) -> String {
            "\(Figure.text(duration / .seconds(1), decimals: 1)) s"
        }
        let counts = result.counts
        let rows = [
            ("nodes", "\(result.nodes)"),
            ("all see all", result.joined.map { "after \(time($0))" } ?? "never"),
            ("a crash is known to all", result.crashKnown.map { "after \(time($0))" } ?? "never"),
            ("suspected while joining", "\(result.suspicionsWhileJoining)"),
            ("declared dead while joining", "\(result.deathsWhileJoining)"),
            (
                "packets and streams",
                "\(Figure.grouped(counts.messages)), \(Figure.grouped(counts.bytes)) bytes"
            ),
            ("trace", result.trace.hexadecimal(digits: 16)),
            ("simulated", time(result.simulated)), ("took", "\(time(wall)) here"),
            ("events", "\(Figure.grouped(counts.events)), \(Figure.grouped(perSecond)) a second"),
        ]
        return Figure.table(rows, width: 30, result.violations)
    }

    var json: String {
        func time(_ duration: Duration?) -> String {
            duration.map { Figure.text($0 / .seconds(1), decimals: 3) } ?? "null"
        }
        let fields = [
            "\"nodes\":\(result.nodes)", "\"joined_seconds\":\(time(result.joined))",
            "\"buried_seconds\":\(time(result.crashKnown))",
            "\"suspicions_while_joining\":\(result.suspicionsWhileJoining)",
            "\"deaths_while_joining\":\(result.deathsWhileJoining)",
            "\"messages\":\(result.counts.messages)", "\"bytes\":\(result.counts.bytes)",
            "\"simulated_seconds\":\(time(result.simulated))", "\"wall_seconds\":\(time(wall))",
            "\"events\":\(result.counts.events)", "\"events_per_second\":\(perSecond)",
            "\"trace\":\"\(result.trace.hexadecimal(digits: 16))\"",
            "\"violations\":\(result.violations.count)",
        ]
        return "{\(fields.joined(separator: ","))}"
    }
}
