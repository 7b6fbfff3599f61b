// SPDX-License-Identifier: Apache-2.0

import Determinism
import OutboxProtocol

/// Posts durable messages under drawn faults, ends the faults, and checks what has arrived.
///
/// `pingsim outbox` and `OutboxProtocolTests` run it. Every fourth seed has snapshots of the
/// sender's machine, which allow the most exceptions.
package struct OutboxScenario {
    /// A fault of the recipients that the checker must notice.
    package enum PlantedFault: Sendable {
        /// A restart keeps the inbox, but not how far each outbox has come.
        case recipientForgetsNumbers
        /// The batches of a window are stored as they come.
        case recipientIgnoresOrder
    }

    package struct Result: Equatable, Sendable {
        package let violations: [String]
        package let messages: Int
        package let calls: Int
        /// The calls of `pingd.deliver-next` among them.
        package let windowCalls: Int
        /// The disks that were wiped or set back.
        package let lostDisks: Int
        package let renewals: Int
        /// The repeated messages that an exception allows.
        package let repeats: Int
        /// The messages that were lost after a snapshot, as an exception allows.
        package let losses: Int
    }

    private static let steps = 60
    /// Longer than a late call, a timeout and the longest pause together.
    private static let calmTime: Duration = .seconds(300)

    private var cluster: OutboxCluster
    private var chance: SplitMix64
    private let hasSnapshots: Bool
    private var lostDisks = 0

    package static func run(seed: UInt64, planting fault: PlantedFault? = nil) -> Result {
        var scenario = OutboxScenario(seed: seed, fault: fault)
        for _ in 0..<steps { scenario.step() }
        scenario.calmDown()
        let cluster = scenario.cluster
        return Result(
            violations: cluster.checker.violations,
            messages: cluster.checker.messages,
            calls: cluster.calls,
            windowCalls: cluster.windowCalls,
            lostDisks: scenario.lostDisks,
            renewals: cluster.renewals,
            repeats: cluster.checker.repeats,
            losses: cluster.checker.losses
        )
    }

    private init(seed: UInt64, fault: PlantedFault?) {
        var chance = SplitMix64(seed: seed)
        var limits = OutboxBatchLimits()
        limits.messagesPerCall = 2 + chance.index(below: 6)
        limits.messagesPerOffer = 1
        limits.offerBytes = 8 << chance.index(below: 6)
        limits.windowBatchBytes = limits.offerBytes / 2
        limits.messagesInWindows = 4 << chance.index(below: 5)
        let kinds = SimulatedRecipient.Kind.allCases
        let recipients = ["a", "b", "c"].prefix(1 + chance.index(below: 3)).map { name in
            let kind = name == "a" ? .withJournal : kinds[chance.index(below: kinds.count)]
            return SimulatedRecipient(name, kind, plantedFault: fault)
        }
        cluster = OutboxCluster(recipients, limits: limits, seed: chance.next())
        hasSnapshots = seed % 4 == 0
        self.chance = chance
    }

    private mutating func draw<Value>(_ values: [Value]) -> Value {
        values[chance.index(below: values.count)]
    }

    private mutating func step() {
        let index = chance.index(below: cluster.recipients.count)
        switch chance.index(below: 10) {
        case 0..<4:
            for _ in 0..<draw([1, 1, 3, 10, 30]) {
                cluster.post(
                    to: cluster.recipients[index].name,
                    hasTopic: chance.index(below: 5) == 0
                )
            }
        case 4:
            cluster.lossPercent = draw([0, 0, 5, 25])
            cluster.journalFailurePercent = draw([0, 0, 0, 15])
        case 5, 6: disturbSender()
        default: disturbRecipient(index)
        }
        // Short times let the next step meet calls in progress.
        let longest: Duration = draw([
            .milliseconds(10), .milliseconds(100), .seconds(2), .seconds(40),
        ])
        cluster.run(for: chance.part(of: longest))
    }

    private mutating func disturbSender() {
        switch chance.index(below: 12) {
        case 0..<4: cluster.backUpSender(withMemory: hasSnapshots)
        case 4..<7:
            lostDisks += cluster.hasBackup ? 1 : 0
            cluster.setSenderBack()
        case 7:
            lostDisks += 1
            cluster.wipeSender()
        default: cluster.restartSender()
        }
    }

    private mutating func disturbRecipient(_ index: Int) {
        var recipient = cluster.recipients[index]
        switch chance.index(below: 12) {
        case 0: recipient.backup = recipient.disk
        case 1:
            lostDisks += 1
            recipient.disk = draw([recipient.backup, nil]) ?? SimulatedRecipient.Disk()
            recipient.restart()
        case 2, 3: recipient.restart()
        case 4:
            recipient.restart()
            recipient.isRunning = false
        // The list of members lags behind the truth, and may be wrong.
        case 5: cluster.list(recipient.name, asPresent: false)
        case 6, 7:
            // Only a journal refuses messages for lack of room.
            if recipient.kind == .withJournal { recipient.room = draw([0, 2, 9, 25]) }
        default:
            recipient.isRunning = true
            recipient.room = .max
            cluster.list(recipient.name, asPresent: true)
        }
        cluster.recipients[index] = recipient
    }

    private mutating func calmDown() {
        cluster.lossPercent = 0
        cluster.journalFailurePercent = 0
        for index in cluster.recipients.indices {
            cluster.recipients[index].isRunning = true
            cluster.recipients[index].room = .max
            cluster.list(cluster.recipients[index].name, asPresent: true)
        }
        cluster.run(for: Self.calmTime)
        cluster.finish()
    }
}
