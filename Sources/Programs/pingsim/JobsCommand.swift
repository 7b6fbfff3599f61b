// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import JobSimulation

/// `pingsim jobs`: runs `QueueScenario` for many seeds.
struct JobsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "jobs",
        abstract: "Disturb the holders of job queues, and check that no job is lost.",
        discussion: "Odd seeds have faults. Even ones have planned changes, and may repeat no job."
    )

    @Option(help: "How many seeds.")
    var seeds: UInt64 = 10_000

    @Option(help: "The first seed.")
    var seed: UInt64 = 1

    func validate() throws {
        guard (1...1_000_000).contains(seeds), !seed.addingReportingOverflow(seeds).overflow else {
            throw ValidationError("--seeds must be from 1 to 1,000,000")
        }
    }

    func run() async throws {
        let progress = Progress()
        let all = Array(seed..<seed + seeds)
        let processors = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))
        let results = await Jobs.results(of: all, jobs: processors) { finished in
            progress.show("\(finished) of \(seeds) done")
        } run: { seed in
            QueueScenario.run(seed: seed)
        }
        progress.clear()
        for (seed, result) in zip(all, results) {
            for violation in result.violations { print("seed \(seed): \(violation)") }
        }
        func sum(_ part: (QueueScenario.Result) -> Int) -> Int { results.map(part).reduce(0, +) }
        let failed = results.count { !$0.violations.isEmpty }
        print(
            "\(seeds) seeds from \(seed), \(failed) failed; \(sum(\.jobs)) jobs, "
                + "\(sum(\.lostDisks)) lost disks, \(sum(\.duplicates)) duplicates, "
                + "\(sum(\.calls)) calls"
        )
        if failed > 0 { throw ExitCode(1) }
    }
}
