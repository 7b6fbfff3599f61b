// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import OutboxSimulation

/// `pingsim outbox`: runs `OutboxScenario` for many seeds.
struct OutboxScenarioCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "outbox",
        abstract: "Disturb the delivery of durable messages, and check that each arrives once.",
        discussion: "Every fourth seed also sets the sender's machine back to snapshots."
    )

    @OptionGroup
    var range: SeedRange

    func run() async throws {
        try await range.run({ OutboxScenario.run(seed: $0) }, violations: \.violations) { sum in
            """
            \(sum(\.messages)) messages, \(sum(\.calls)) calls (\(sum(\.windowCalls)) in windows), \
            \(sum(\.lostDisks)) lost disks, \(sum(\.renewals)) new identities; \
            allowed by exceptions: \(sum(\.repeats)) repeated, \(sum(\.losses)) lost
            """
        }
    }
}
