// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import JobSimulation

/// `pingsim jobs`: runs `QueueScenario` for many seeds.
struct JobsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "jobs",
        abstract: "Disturb the holders of job queues, and check that no job is lost.",
        discussion: """
            A third of the seeds has planned changes, and may repeat no job. A third has many \
            faults at once. The rest has one sick member, and may not pause for 10 s. Each seed \
            runs with series of jobs and with single records, which no client may tell apart.
            """
    )

    @OptionGroup
    var range: SeedRange

    func run() async throws {
        try await range.run({ QueueScenario.run(seed: $0) }, violations: \.violations) { sum in
            "\(sum(\.jobs)) jobs, \(sum(\.lostDisks)) lost disks, "
                + "\(sum(\.duplicates)) duplicates, \(sum(\.calls)) calls"
        }
    }
}

/// `pingsim controls`: runs `ControlScenario` for many seeds.
struct ControlsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "controls",
        abstract: "Cancel, purge and pause beside a sick holder, and check what was promised."
    )

    @OptionGroup
    var range: SeedRange

    func run() async throws {
        try await range.run({ ControlScenario.run(seed: $0) }, violations: \.violations) { sum in
            "\(sum(\.plain)) plain successes, \(sum(\.partial)) with a missing member"
        }
    }
}
