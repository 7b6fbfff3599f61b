// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// The program as its users see it: what it prints.
@Suite(.scoped) struct CommandTests {
    /// Each case has 5 seeds: under a sanitizer, one search of all could outlast the wait for it.
    @Test(.longerWhenAsked, arguments: TestRun.isFull ? [1, 6, 11, 16] : [1])
    func `a search is told the same by any number of jobs`(firstSeed: Int) throws {
        let seeds = ["--seed", "\(firstSeed)", "--seeds", "5"]
        let search = ["search", "--nodes", "5", "--duration", "200"] + seeds
        let pingsim = try TestProgram("pingsim")
        let alone = try pingsim.run(search + ["--jobs", "1"])
        #expect(alone.status == 0)
        #expect(alone.output.hasPrefix("5 seeds from \(firstSeed), 0 failed; "), "\(alone.output)")
        #expect(try pingsim.run(search + ["--jobs", "2"]).output == alone.output)
    }
}
