// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Simulation
import TextForms

/// `pingsim lifeguard`: repeats the interval experiment of the Lifeguard paper.
struct LifeguardCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lifeguard",
        abstract: "Count healthy members declared dead, with and without Lifeguard's parts.",
        discussion: """
            In a cluster of 128 nodes, 1, 4, 8, 16 or 32 are slow for 120 s. A slow node is \
            blocked for 512, 4,096 or 32,768 ms, then handles and sends messages for 4, 256 or \
            16,384 ms, and so on. Every combination is run. Suspicion: alpha 5, beta 6, K 3.

            False positives: how often any member declares a healthy one dead. At healthy members: \
            how often a healthy member does. Messages: packets and frames of streams that are \
            sent; a compound counts once. Each figure is the sum over all runs, followed by its \
            ratio to SWIM, and in brackets the ratio in the paper.
            """
    )

    @Option(help: "Nodes of the cluster, 40 to 1,000.")
    var nodes = 128

    @Option(help: "Seed of every run.")
    var seed: UInt64 = 1

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp("How many members are slow, in place of the grid's.", valueName: "count")
    )
    var anomalies: [Int] = []

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp("Milliseconds blocked, in place of the grid's.", valueName: "ms")
    )
    var blocked: [Int] = []

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp("Milliseconds open, in place of the grid's.", valueName: "ms")
    )
    var open: [Int] = []

    @Flag(help: "A part of the grid: 4 and 16 slow, blocked 4,096 and 32,768 ms, open 256 ms.")
    var quick = false

    @Option(help: "How many crashes to time with each configuration.")
    var crashes = 40

    @Option(help: "Runs at a time.")
    var jobs = 2

    @Flag(help: "Print JSON, a line for each configuration.")
    var json = false

    @Option(help: ArgumentHelp("Draw false positives by slow members as SVG.", valueName: "file"))
    var plot: String?

    func validate() throws {
        guard (40...1_000).contains(nodes) else {
            throw ValidationError("--nodes must be from 40 to 1,000")
        }
        guard anomalies.allSatisfy({ (1..<nodes).contains($0) }) else {
            throw ValidationError("--anomalies must be at least 1 and below --nodes")
        }
        guard (blocked + open).allSatisfy({ (1...600_000).contains($0) }) else {
            throw ValidationError("--blocked and --open must be from 1 to 600,000 milliseconds")
        }
        guard (0...10_000).contains(crashes), (1...1_024).contains(jobs) else {
            throw ValidationError("--crashes must be up to 10,000, --jobs from 1 to 1,024")
        }
    }

    func run() async throws {
        let file = try plot.map { try PlotFile($0) }
        let report = LifeguardReport(runs: await countFalsePositives(), detections: await detect())
        print(json ? report.json : report.table)
        try file?.write(report.plot)
    }

    private var grid: LifeguardGrid {
        var grid = quick ? LifeguardGrid.quick : LifeguardGrid()
        grid.nodes = nodes
        if !anomalies.isEmpty { grid.anomalies = anomalies }
        if !blocked.isEmpty { grid.blocked = blocked }
        if !open.isEmpty { grid.open = open }
        return grid
    }

    private func countFalsePositives() async -> [(LifeguardScenario, LifeguardCounts)] {
        let scenarios = grid.scenarios
        let seed = seed
        let progress = Progress()
        let counts = await Jobs.results(of: scenarios, jobs: jobs) { finished in
            progress.show("\(finished) of \(scenarios.count) runs with slow members")
        } run: { scenario in
            scenario.run(seed: seed)
        }
        progress.clear()
        return Array(zip(scenarios, counts))
    }

    private func detect() async -> [[LifeguardDetection.Times]] {
        let progress = Progress()
        let seeds = (0..<UInt64(crashes)).map { seed &+ 7_919 &* $0 }
        guard !seeds.isEmpty else { return [] }
        var detections: [[LifeguardDetection.Times]] = []
        for parts in LifeguardGrid.ablations {
            var scenario = LifeguardDetection()
            scenario.nodes = nodes
            scenario.parts = parts
            let detection = scenario
            let times = await Jobs.results(of: seeds, jobs: jobs) { finished in
                progress.show("\(finished) of \(seeds.count) crashes, \(detections.count) of 5")
            } run: { seed in
                detection.run(seed: seed)
            }
            detections.append(times.compactMap(\.self))
        }
        progress.clear()
        return detections
    }
}

/// The results of the experiment, as a table, as JSON, or as a picture.
struct LifeguardReport {
    let runs: [(scenario: LifeguardScenario, counts: LifeguardCounts)]
    /// The times to detect crashes, for each of `LifeguardGrid.ablations`; empty if not measured.
    let detections: [[LifeguardDetection.Times]]

    private static let names = [
        "SWIM", "+ awareness", "+ dynamic suspicion", "+ buddy", "Lifeguard, all",
    ]

    private func sum(
        _ parts: LifeguardParts,
        where isWanted: (LifeguardScenario) -> Bool = { _ in true }
    ) -> LifeguardCounts {
        runs.reduce(into: LifeguardCounts()) { sum, run in
            if run.scenario.parts == parts, isWanted(run.scenario) { sum += run.counts }
        }
    }

    // MARK: Table

    var table: String {
        let swim = sum([])
        var lines = [
            row("", ["false positives", "at healthy members", "messages", "bytes"]),
            row("", [String](repeating: "ours  ratio (paper)", count: 4)),
        ]
        for (name, parts) in zip(Self.names, LifeguardGrid.ablations) {
            let ours = sum(parts)
            let paper = LifeguardPublished(parts)
            lines.append(
                row(
                    name,
                    [
                        cell(ours.falsePositives, swim.falsePositives, paper.falsePositives),
                        cell(
                            ours.falsePositivesAtHealthy,
                            swim.falsePositivesAtHealthy,
                            paper.falsePositivesAtHealthy
                        ),
                        cell(ours.traffic.messages, swim.traffic.messages, paper.messages),
                        cell(ours.traffic.bytes, swim.traffic.bytes, paper.bytes),
                    ]
                )
            )
        }
        return (lines + detectionTable).joined(separator: "\n")
    }

    private var detectionTable: [String] {
        guard !detections.isEmpty else { return [] }
        let heads = ["first: median", "worst", "everywhere: median", "worst"]
        let rows = zip(Self.names, detections).map { name, times in
            let first = Quantiles(times.map(\.first))
            let everywhere = Quantiles(times.map(\.everywhere))
            let cells = [first.median, first.worst, everywhere.median, everywhere.worst]
            return row(name, cells.map { Figure.text($0, decimals: 2) + " s" })
        }
        return ["", row("a crash is seen", heads)] + rows
    }

    private func cell(_ ours: Int, _ swim: Int, _ paper: Double) -> String {
        let ratio = swim > 0 ? Figure.text(Double(ours) / Double(swim), decimals: 4) : "-"
        return "\(Figure.grouped(ours))  \(ratio) (\(Figure.text(paper, decimals: 4)))"
    }

    private func row(_ name: String, _ cells: [String]) -> String {
        name.leftAligned(width: 20) + cells.map { " " + $0.rightAligned(width: 31) }.joined()
    }

    // MARK: JSON

    /// One line with an object for each configuration.
    var json: String {
        LifeguardGrid.ablations.indices.map(object).joined(separator: "\n")
    }

    private func object(_ index: Int) -> String {
        let parts = LifeguardGrid.ablations[index]
        let counts = sum(parts)
        let kinds = TrafficKind.allCases.map { "\"\($0)\":\(counts.traffic[$0])" }
        let bySlow = anomalies.map { anomalies in
            let counts = sum(parts) { $0.anomalies == anomalies }
            return "{\"anomalies\":\(anomalies),\(numbers(counts))}"
        }
        var fields = [
            "\"configuration\":\"\(Self.names[index])\"", numbers(counts),
            "\"kinds\":{\(kinds.joined(separator: ","))}",
            "\"by_anomalies\":[\(bySlow.joined(separator: ","))]",
        ]
        if index < detections.count {
            let first = Quantiles(detections[index].map(\.first))
            let everywhere = Quantiles(detections[index].map(\.everywhere))
            fields.append(
                "\"first_seconds\":\(first.json),\"everywhere_seconds\":\(everywhere.json)"
            )
        }
        return "{\(fields.joined(separator: ","))}"
    }

    private func numbers(_ counts: LifeguardCounts) -> String {
        "\"fp\":\(counts.falsePositives),\"fp_healthy\":\(counts.falsePositivesAtHealthy),"
            + "\"messages\":\(counts.traffic.messages),\"bytes\":\(counts.traffic.bytes)"
    }

    // MARK: Picture

    private var anomalies: [Int] { Set(runs.map(\.scenario.anomalies)).sorted() }

    var plot: Plot {
        let nodes = runs.first?.scenario.nodes ?? 0
        return Plot(
            "Healthy members declared dead while others are slow",
            note: "\(nodes) members, 120 s; sums over the times blocked and open; zero at the foot",
            horizontal: PlotAxis("slow members", ticks: anomalies.map(Double.init)),
            vertical: PlotAxis("false positives", scale: .logarithmicFromZero),
            series: zip(Self.names, LifeguardGrid.ablations).map { name, parts in
                let points = anomalies.map { anomalies in
                    let counts = sum(parts) { $0.anomalies == anomalies }
                    return PlotSeries.Point(x: Double(anomalies), y: Double(counts.falsePositives))
                }
                return PlotSeries(name, points: points)
            }
        )
    }
}

/// The results that the Lifeguard paper has published for the interval experiment, as ratios to
/// SWIM.
struct LifeguardPublished {
    let falsePositives: Double
    let falsePositivesAtHealthy: Double
    let messages: Double
    let bytes: Double

    init(_ parts: LifeguardParts) {
        let ratios =
            switch parts {
            case .awareness: (0.677, 0.329, 0.985, 0.900)
            case .dynamicSuspicion: (0.030, 0.067, 1.113, 1.065)
            case .buddy: (0.941, 0.446, 1.001, 0.990)
            case .all: (0.0153, 0.0189, 1.106, 0.980)
            default: (1.0, 1.0, 1.0, 1.0)
            }
        (falsePositives, falsePositivesAtHealthy, messages, bytes) = ratios
    }
}
