// SPDX-License-Identifier: Apache-2.0

import OutboxProtocol

/// A member that receives durable messages by the rules of `OutboxReceiver`.
struct SimulatedRecipient {
    enum Kind: CaseIterable {
        case withJournal
        /// Forgets its inbox when it restarts.
        case withoutJournal
        /// Another memberlist program, which takes no calls.
        case withoutLanes
    }

    /// What a restart keeps.
    struct Disk {
        var filter = OutboxDuplicateFilter()
        /// The serial numbers of all stored messages.
        var inbox: Set<Int> = []
        /// The outboxes that the filter has dropped for newer ones.
        var forgotten: Set<UInt64> = []
    }

    private static let sender = "sender"

    let name: String
    let kind: Kind
    var disk = Disk()
    var backup: Disk?
    /// How many more messages the inbox takes.
    var room = Int.max
    var isRunning = true
    /// Counts the starts.
    ///
    /// A call reaches only the life in which it began.
    private(set) var life = 0
    /// The latest life of the sender that has called; lanes drop the calls of earlier ones.
    var senderLife = 0
    private let plantedFault: OutboxScenario.PlantedFault?
    private var order = BatchSequence()
    private var early: [OutboxCall] = []

    init(_ name: String, _ kind: Kind, plantedFault: OutboxScenario.PlantedFault?) {
        self.name = name
        self.kind = kind
        self.plantedFault = plantedFault
    }

    mutating func restart() {
        life += 1
        order = BatchSequence()
        early = []
        if kind == .withoutJournal { disk = Disk() }
        if plantedFault == .recipientForgetsNumbers { disk.filter = OutboxDuplicateFilter() }
    }

    /// Drops the calls that wait, because their sender's process has ended.
    mutating func dropEarlyCalls() { early = [] }

    /// Takes a call, and returns the results of those that end now.
    mutating func take(_ call: OutboxCall, _ checker: inout DeliveryChecker)
        -> [(call: UInt64, result: OutboxCallResult)]
    {
        guard kind != .withoutLanes else { return [(call.id, .notServed)] }
        var results: [(call: UInt64, result: OutboxCallResult)] = []
        early.insert(call, at: 0)
        while let index = early.firstIndex(where: { turn(of: $0) != .early }) {
            let call = early.remove(at: index)
            results.append((call.id, turn(of: call) == .next ? store(call, &checker) : .outOfOrder))
        }
        return results
    }

    private func turn(of call: OutboxCall) -> BatchSequence.Turn {
        guard case .deliverNext(let previous, _) = call.method,
            plantedFault != .recipientIgnoresOrder
        else { return .next }
        let turn = order.turn(after: previous, of: Self.sender)
        return turn == .next && reply(to: call).highest != previous.number ? .outOfOrder : turn
    }

    private func reply(to call: OutboxCall) -> OutboxReply {
        OutboxReply(to: call.messages[0].identity, disk.filter[Self.sender] ?? [])
    }

    private mutating func store(_ call: OutboxCall, _ checker: inout DeliveryChecker)
        -> OutboxCallResult
    {
        let reply = reply(to: call)
        for (held, message) in call.messages.enumerated() {
            guard room > 0 || message.number <= reply.highest else {
                order.note(nil, of: Self.sender)
                return .partly(held: held, highest: reply.highest, .inboxFull)
            }
            guard !disk.filter.isRepeat(message.number, in: message.identity, of: Self.sender)
            else { continue }
            room -= 1
            add(message, &checker)
            let known = disk.filter[Self.sender]?.map(\.identity) ?? []
            disk.forgotten.formUnion(reply.others.filter { !known.contains($0) })
        }
        let last = call.messages[call.messages.count - 1]
        let token: UInt64 = if case .deliverNext(_, let token) = call.method { token } else { 0 }
        order.note(
            BatchEnd(identity: last.identity, number: last.number, token: token),
            of: Self.sender
        )
        return .confirmed(reply)
    }

    /// Puts a message into the inbox.
    mutating func add(_ message: OutboxMessage, _ checker: inout DeliveryChecker) {
        checker.noteArrival(
            of: message,
            at: kind,
            isInInbox: !disk.inbox.insert(message.serial).inserted,
            isOutboxForgotten: disk.forgotten.contains(message.identity)
        )
    }
}
