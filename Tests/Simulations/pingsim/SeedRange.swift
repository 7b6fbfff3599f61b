// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc

/// The seeds for which `pingsim jobs` and `pingsim outbox` run their scenario.
struct SeedRange: ParsableArguments {
    @Option(help: "How many seeds.")
    var seeds: UInt64 = 10_000

    @Option(help: "The first seed.")
    var seed: UInt64 = 1

    func validate() throws {
        guard (1...1_000_000).contains(seeds), !seed.addingReportingOverflow(seeds).overflow else {
            throw ValidationError("--seeds must be from 1 to 1,000,000")
        }
    }

    /// Runs all seeds, prints their violations and a last line, and fails if any seed has failed.
    ///
    /// - `totals`: words the end of that line; its argument adds up one number of all results.
    func run<Result: Sendable>(
        _ scenario: @escaping @Sendable (UInt64) -> Result,
        violations: (Result) -> [String],
        totals: (_ sum: (KeyPath<Result, Int>) -> Int) -> String
    ) async throws {
        let progress = Progress()
        let all = Array(seed..<seed + seeds)
        let processors = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))
        let results = await Jobs.results(of: all, jobs: processors) { finished in
            progress.show("\(finished) of \(seeds) done")
        } run: { seed in
            scenario(seed)
        }
        progress.clear()
        for (seed, result) in zip(all, results) {
            for violation in violations(result) { print("seed \(seed): \(violation)") }
        }
        let failed = results.count { !violations($0).isEmpty }
        let end = totals { part in results.reduce(0) { $0 + $1[keyPath: part] } }
        print("\(seeds) seeds from \(seed), \(failed) failed; \(end)")
        if failed > 0 { throw ExitCode(1) }
    }
}
