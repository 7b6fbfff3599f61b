// SPDX-License-Identifier: Apache-2.0

import OutboxProtocol

/// Checks that each durable message arrives once and in order, with the exceptions that
/// docs/internals/storage.md lists.
struct DeliveryChecker {
    private struct Record {
        let recipient: String
        let hasTopic: Bool
        /// Whether a machine that resumed from a snapshot has posted it, under a used identity.
        let mayHaveUsedNumber: Bool
        var hasArrived = false
        /// Whether the sender may lack the result of an attempt, or of the chance for one.
        var isInterrupted = false
        /// Whether it has got a new identity.
        var isRenewed = false
        /// Whether it waited on a disk of the sender that was wiped or set back.
        var wasOnLostDisk = false
    }

    /// By serial number.
    private var records: [Record] = []
    /// The highest serial number that has arrived at each recipient.
    private var latest: [String: Int] = [:]
    private(set) var violations: [String] = []
    /// The repeated messages that an exception allows.
    private(set) var repeats = 0
    /// The lost messages that an exception allows, without those of lost disks.
    private(set) var losses = 0
    /// Whether the sender's disk or machine has ever been set back.
    var wasSenderSetBack = false

    var messages: Int { records.count }

    mutating func report(_ violation: String) { violations.append(violation) }

    /// Returns the serial number of a new message.
    mutating func post(to recipient: String, hasTopic: Bool, isResumed: Bool) -> Int {
        records.append(
            Record(recipient: recipient, hasTopic: hasTopic, mayHaveUsedNumber: isResumed)
        )
        return records.count - 1
    }

    mutating func note(_ serials: [Int], interrupted: Bool) {
        for serial in serials { records[serial].isInterrupted = interrupted }
    }

    mutating func noteRenewal(of serials: [Int]) {
        for serial in serials { records[serial].isRenewed = true }
    }

    mutating func noteLostDisk(with serials: [Int]) {
        for serial in serials { records[serial].wasOnLostDisk = true }
    }

    mutating func noteArrival(
        of message: OutboxMessage,
        at kind: SimulatedRecipient.Kind,
        isInInbox: Bool,
        isOutboxForgotten: Bool
    ) {
        let serial = message.serial
        let record = records[serial]
        if isInInbox {
            let isAllowed =
                record.isRenewed || (kind == .withoutLanes && record.isInterrupted)
                || isOutboxForgotten
            if isAllowed { repeats += 1 } else { report("message \(serial) is repeated") }
        }
        if record.hasTopic, message.topic == nil, kind != .withoutLanes {
            report("message \(serial) has lost its topic")
        }
        guard !record.hasArrived else { return }
        records[serial].hasArrived = true
        let before = latest[record.recipient] ?? serial
        if before > serial, !record.isRenewed, !record.mayHaveUsedNumber {
            report("message \(serial) comes after \(before)")
        }
        latest[record.recipient] = max(before, serial)
    }

    /// Notes that the sender has deleted a message as delivered.
    mutating func noteCompletion(of serial: Int) {
        let record = records[serial]
        guard !record.hasArrived else { return }
        guard record.mayHaveUsedNumber, record.isInterrupted else {
            return report("message \(serial) is lost")
        }
        losses += 1
    }

    /// Checks, once the outbox is empty, that no other message has vanished from it.
    mutating func finish(completed: Set<Int>) {
        for (serial, record) in records.enumerated()
        where !record.hasArrived && !record.wasOnLostDisk && !completed.contains(serial) {
            report("message \(serial) has not arrived")
        }
    }
}
