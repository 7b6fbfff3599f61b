// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import OutboxSimulation

/// `pingsim outbox`: runs `OutboxScenario` for many seeds.
struct OutboxScenarioCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "outbox",
        abstract: "Disturb the delivery of durable messages, and check that each arrives once.",
        discussion: "Every fourth seed also sets the sender's machine back to snapshots."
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
            OutboxScenario.run(seed: seed)
        }
        progress.clear()
        for (seed, result) in zip(all, results) {
            for violation in result.violations { print("seed \(seed): \(violation)") }
        }
        func sum(_ part: (OutboxScenario.Result) -> Int) -> Int { results.map(part).reduce(0, +) }
        let failed = results.count { !$0.violations.isEmpty }
        print(
            """
            \(seeds) seeds from \(seed), \(failed) failed; \(sum(\.messages)) messages, \
            \(sum(\.calls)) calls (\(sum(\.windowCalls)) in windows), \
            \(sum(\.lostDisks)) lost disks, \(sum(\.renewals)) new identities; \
            allowed by exceptions: \(sum(\.repeats)) repeated, \(sum(\.losses)) lost
            """
        )
        if failed > 0 { throw ExitCode(1) }
    }
}
