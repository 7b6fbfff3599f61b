// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Simulation

/// `pingsim crashes`: the time until all know of a crash, with and without watching lanes.
struct CrashesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "crashes",
        abstract: "End processes, and measure how long it takes until all members know.",
        discussion: "Prints the times with crash detection, and with probes alone."
    )

    @Option(parsing: .upToNextOption, help: "The sizes of the clusters.")
    var nodes: [Int] = [16, 100, 1_000]

    @Option(help: "Crashes in each cluster; at most half of its nodes crash.")
    var samples: Int = 5

    @Option(help: "The seed.")
    var seed: UInt64 = 1

    func validate() throws {
        guard nodes.allSatisfy((2...20_000).contains), (1...1_000).contains(samples) else {
            throw ValidationError("--nodes must be from 2 to 20,000, and --samples from 1 to 1,000")
        }
    }

    func run() throws {
        print("| nodes | crashes | all know: median, worst | with probes alone |")
        print("|---:|---:|---:|---:|")
        var failures: [String] = []
        for size in nodes {
            let scenarios = [true, false].map {
                CrashScenario(nodes: size, samples: samples, detectsCrashes: $0)
            }
            var cells = [Figure.grouped(size), "\(scenarios[0].samples)"]
            for scenario in scenarios {
                let (times, violations) = scenario.run(seed: seed)
                failures += violations.map(\.description)
                if times.count < scenario.samples { failures.append("a crash did not reach all") }
                let quantiles = Quantiles(times)
                let texts = [quantiles.median, quantiles.worst].map { Figure.text($0, decimals: 2) }
                cells.append("\(texts[0]) s, \(texts[1]) s")
            }
            print("| \(cells.joined(separator: " | ")) |")
        }
        failures.forEach(Progress.complain)
        if !failures.isEmpty { throw ExitCode.failure }
    }
}

/// `pingsim false-deaths`: whether crash detection kills members that still run.
struct FalseDeathsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "false-deaths",
        abstract: "Count running members that are declared dead, with and without crash detection.",
        discussion: """
            Each seed draws cut lanes, firewalls that reject, full backlogs, stopped and slow \
            processes, and restarts. The second row is the experiment of pingsim lifeguard. Fails \
            if the process of a running member is declared ended.
            """
    )

    @Option(help: "How many seeds.")
    var seeds: UInt64 = 1_000

    @Option(help: "The first seed.")
    var seed: UInt64 = 1

    @Flag(help: "Run only a small part of the experiment with slow members.")
    var quick: Bool = false

    func validate() throws {
        guard (1...1_000_000).contains(seeds), seed < .max / 2 else {
            throw ValidationError("--seeds must be from 1 to 1,000,000")
        }
    }

    func run() async throws {
        print("| false deaths | with crash detection | with probes alone ", terminator: "")
        print("| difference, and what chance explains | by a refused port |")
        print("|---|---:|---:|---:|---:|")
        let drawn = await draw(true)
        let drawnWithout = await draw(false)
        let sum = drawn.reduce(FalseDeaths(), +)
        printRow(
            "\(Figure.grouped(Int(seeds))) seeds",
            with: drawn.map(\.members),
            without: drawnWithout.map(\.members),
            wrongCrashes: sum.wrongCrashes
        )
        let slow = await slowMembers(true)
        let slowWithout = await slowMembers(false)
        let wrongWhenSlow = slow.reduce(0) { $0 + $1.wrongCrashes }
        printRow(
            "slow members",
            with: slow.map(\.falsePositives),
            without: slowWithout.map(\.falsePositives),
            wrongCrashes: wrongWhenSlow
        )
        print("\n\(Figure.grouped(sum.checks)) members were checked for a crash in the seeds.")
        let violations = sum.violations + drawnWithout.flatMap(\.violations)
        violations.map(\.description).forEach(Progress.complain)
        if sum.wrongCrashes + wrongWhenSlow > 0 || !violations.isEmpty { throw ExitCode.failure }
    }

    /// Prints the sums of paired runs.
    ///
    /// One more packet changes all that follows in a run. If only chance decides which of a pair
    /// has more deaths, the sums differ by less than two standard deviations in 19 of 20 cases.
    private func printRow(_ title: String, with: [Int], without: [Int], wrongCrashes: Int) {
        let differences = zip(with, without).map(-)
        let difference = differences.reduce(0, +)
        let chance = 2 * Double(differences.reduce(0) { $0 + $1 * $1 }).squareRoot()
        let cells = [
            title, Figure.grouped(with.reduce(0, +)), Figure.grouped(without.reduce(0, +)),
            "\(difference > 0 ? "+" : "")\(difference), ±\(Int(chance.rounded()))",
            Figure.grouped(wrongCrashes),
        ]
        print("| \(cells.joined(separator: " | ")) |")
    }

    private func draw(_ detectsCrashes: Bool) async -> [FalseDeaths] {
        let scenario = FalseDeathScenario(detectsCrashes: detectsCrashes)
        return await results(of: Array(seed..<seed + seeds), scenario.run)
    }

    private func slowMembers(_ detectsCrashes: Bool) async -> [LifeguardCounts] {
        let scenarios = (quick ? LifeguardGrid.quick : LifeguardGrid()).scenarios
        return await results(of: scenarios.filter { $0.parts == .all }) { [seed] scenario in
            var scenario = scenario
            scenario.detectsCrashes = detectsCrashes
            return scenario.run(seed: seed)
        }
    }

    private func results<Input: Sendable, Output: Sendable>(
        of inputs: [Input],
        _ run: @escaping @Sendable (Input) -> Output
    ) async -> [Output] {
        let progress = Progress()
        defer { progress.clear() }
        let jobs = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))
        return await Jobs.results(of: inputs, jobs: jobs) { finished in
            progress.show("\(finished) of \(inputs.count) done")
        } run: {
            run($0)
        }
    }
}
