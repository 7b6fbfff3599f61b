// SPDX-License-Identifier: Apache-2.0

import Determinism
import OutboxProtocol
import Simulation

/// A sender with an `OutboxDelivery`, its recipients, and their calls on a virtual clock.
struct OutboxCluster {
    private enum Event {
        case deadline
        /// The sender's journal or lane has carried out the recipient's request.
        case answer(for: String)
        case arrival(OutboxCall, recipientLife: Int)
        case result(OutboxCallResult, call: UInt64)
    }

    /// What the sender has in memory.
    private struct SenderProcess {
        var delivery: OutboxDelivery
        var requests: [String: DeliveryTask] = [:]
        /// The calls in progress, with the highest number that was sent to their recipient before.
        var calls: [UInt64: (call: OutboxCall, sentBefore: UInt64)] = [:]
        /// The highest number that was sent to each recipient.
        var sent: [String: UInt64] = [:]
        /// The recipients for which a call or a request has failed since the last offer.
        var troubled: Set<String> = []
        /// Whether the machine has resumed from a snapshot.
        var isResumed = false
    }

    var recipients: [SimulatedRecipient]
    var checker = DeliveryChecker()
    var chance: SplitMix64
    /// The percentage of calls, and of replies, that are lost.
    ///
    /// As many are late.
    var lossPercent = 0
    /// The percentage of the journal's operations that fail.
    var journalFailurePercent = 0
    private(set) var now = Instant.origin
    private(set) var calls = 0
    private(set) var windowCalls = 0
    private(set) var renewals = 0

    private let limits: OutboxBatchLimits
    private var disk = SenderDisk(journal: 1)
    private var process: SenderProcess
    /// The sender's disk as it was once, and its memory if the copy is a snapshot of the machine.
    private var backup: (disk: SenderDisk, process: SenderProcess?)?
    /// Counts the sender's processes; an event belongs to one.
    private var life = 0
    private var schedule = EventSchedule<(life: Int, event: Event)>()
    private var alarm: Instant?
    /// The members that the sender takes for dead.
    private var absent: Set<String> = []
    private var completed: Set<Int> = []

    init(_ recipients: [SimulatedRecipient], limits: OutboxBatchLimits, seed: UInt64) {
        self.recipients = recipients
        self.limits = limits
        chance = SplitMix64(seed: seed)
        disk.open(random: chance.next())
        process = SenderProcess(delivery: OutboxDelivery(identity: disk.identity, limits: limits))
    }

    var hasBackup: Bool { backup != nil }
    private var waiting: [Int] { disk.rows.map(\.message.serial) }

    // MARK: What a scenario does

    mutating func post(to name: String, hasTopic: Bool) {
        let serial = checker.post(to: name, hasTopic: hasTopic, isResumed: process.isResumed)
        disk.post(serial, to: name, topic: hasTopic ? "t" : nil, at: now)
        process.delivery.wake(name)
        advance()
    }

    /// Changes what the sender's list of members says.
    mutating func list(_ name: String, asPresent isPresent: Bool) {
        if isPresent { absent.remove(name) } else { absent.insert(name) }
        if isPresent, process.delivery.absent.contains(name) { process.delivery.wake(name) }
        advance()
    }

    mutating func restartSender() {
        endProcess()
        disk.open(random: chance.next())
        process = SenderProcess(delivery: OutboxDelivery(identity: disk.identity, limits: limits))
        for recipient in recipients { process.delivery.wake(recipient.name) }
        advance()
    }

    mutating func wipeSender() {
        checker.noteLostDisk(with: waiting)
        disk = SenderDisk(journal: UInt64(life + 2))
        backup = nil
        restartSender()
    }

    mutating func backUpSender(withMemory: Bool) { backup = (disk, withMemory ? process : nil) }

    mutating func setSenderBack() {
        guard let backup else { return }
        checker.noteLostDisk(with: waiting)
        checker.wasSenderSetBack = true
        disk = backup.disk
        guard let memory = backup.process else { return restartSender() }
        endProcess()
        process = memory
        process.isResumed = true
        for id in memory.calls.keys.sorted() { add(.result(.failed, call: id), after: latency()) }
        for name in recipients.map(\.name) {
            if memory.requests[name] != nil { add(.answer(for: name), after: latency()) }
            list(name, asPresent: !absent.contains(name))
        }
    }

    private mutating func endProcess() {
        checker.note(waiting, interrupted: true)
        life += 1
        alarm = nil
    }

    mutating func run(for time: Duration) {
        let end = now + time
        while let (at, (life, event)) = schedule.pop(by: end) {
            now = at
            handle(event, of: life)
        }
        now = end
    }

    /// Checks what must hold long after the last fault.
    mutating func finish() {
        if !disk.rows.isEmpty { checker.report("\(disk.rows.count) messages stay in the outbox") }
        if !process.delivery.isIdle { checker.report("the sender does not come to rest") }
        checker.finish(completed: completed)
    }

    // MARK: Events

    private mutating func add(_ event: Event, after time: Duration) {
        schedule.push((life, event), at: now + time)
    }

    private mutating func happens(_ percent: Int) -> Bool { chance.index(below: 100) < percent }

    private mutating func latency() -> Duration { chance.part(of: .milliseconds(20)) }

    /// Sends a call or its result, which may be lost or late.
    private mutating func transmit(_ event: Event, of call: UInt64, life: Int) {
        guard !happens(lossPercent) else {
            // The sender learns of a broken connection, or waits for its timeout.
            if happens(80) {
                schedule.push((life, .result(.failed, call: call)), at: now + latency())
            }
            return
        }
        let delay =
            happens(lossPercent) ? chance.part(of: .seconds(happens(80) ? 2 : 45)) : latency()
        schedule.push((life, event), at: now + delay)
    }

    private func index(of name: String) -> Int { recipients.firstIndex { $0.name == name } ?? 0 }

    private mutating func handle(_ event: Event, of life: Int) {
        if case .arrival(let call, let recipientLife) = event {
            return deliver(call, from: life, to: recipientLife)
        }
        guard life == self.life else { return }
        switch event {
        case .arrival: break
        case .deadline: if alarm == now { alarm = nil }
        case .answer(let name):
            guard let request = process.requests.removeValue(forKey: name) else { break }
            process.delivery.receive(answer(request, for: name), for: name)
        case .result(let result, let id):
            guard let (call, sentBefore) = process.calls.removeValue(forKey: id) else { return }
            note(result, of: call, sentBefore: sentBefore)
            process.delivery.receive(result, of: id, to: call.recipient)
        }
        advance()
    }

    private mutating func deliver(_ call: OutboxCall, from life: Int, to recipientLife: Int) {
        let index = index(of: call.recipient)
        let recipient = recipients[index]
        guard recipient.isRunning, recipient.life == recipientLife, recipient.senderLife <= life
        else { return transmit(.result(.failed, call: call.id), of: call.id, life: life) }
        if recipient.senderLife < life { recipients[index].dropEarlyCalls() }
        recipients[index].senderLife = life
        let results =
            happens(lossPercent / 4) ? [(call.id, .busy)] : recipients[index].take(call, &checker)
        for (id, result) in results { transmit(.result(result, call: id), of: id, life: life) }
    }

    /// Tells the checker what the sender can know from a result.
    private mutating func note(_ result: OutboxCallResult, of call: OutboxCall, sentBefore: UInt64)
    {
        var highest: UInt64 = 0
        switch result {
        case .failed, .busy, .restarting: process.troubled.insert(call.recipient)
        case .confirmed(let reply): highest = reply.highest
        case .partly(_, let number, _): highest = number
        default: break
        }
        // A number that this process has never sent shows that a copy has used the identity.
        guard call.method == .deliver, highest > sentBefore,
            OutboxIdentity.isSameOpening(call.messages[0].identity, disk.identity)
        else { return }
        checker.note(call.messages.map(\.serial), interrupted: false)
    }

    private mutating func answer(_ request: DeliveryTask, for name: String) -> DeliveryTask.Answer {
        let index = index(of: name)
        if case .sendAlone(let message) = request {
            let arrives = recipients[index].isRunning && !happens(lossPercent)
            if arrives { recipients[index].add(message, &checker) }
            if arrives, !happens(lossPercent) { return .sentAlone(.sent) }
            checker.note([message.serial], interrupted: true)
            return .sentAlone(nil)
        }
        if happens(journalFailurePercent) {
            // A renewal that fails excuses no loss: the sender knows that the numbers were used.
            if case .renewIdentity = request { return .failed }
            process.troubled.insert(name)
            return .failed
        }
        switch request {
        case .complete(let messages, _):
            for message in messages {
                checker.noteCompletion(of: message.serial)
                completed.insert(message.serial)
            }
        case .renewIdentity(let number, _):
            if !process.isResumed { checker.report("the identity is renewed without a snapshot") }
            renewals += 1
            checker.noteRenewal(
                of: disk.rows.map(\.message).filter { $0.number >= number }.map(\.serial)
            )
        default: break
        }
        return disk.answer(request, for: name, at: now)
    }

    private mutating func advance() {
        let outputs = process.delivery.advance(to: now, seed: chance.next()) { [absent] in
            !absent.contains($0)
        }
        for output in outputs {
            switch output {
            case .ask(let request, let name):
                if process.requests.updateValue(request, forKey: name) != nil {
                    checker.report("two requests for \(name) are in progress")
                }
                add(.answer(for: name), after: chance.part(of: .milliseconds(5)))
            case .call(let call): begin(call)
            case .cancel(let id): process.calls[id] = nil
            case .outdated:
                if !checker.wasSenderSetBack { checker.report("the journal counts as outdated") }
            }
        }
        guard let deadline = process.delivery.nextDeadline, alarm.map({ deadline < $0 }) ?? true
        else { return }
        alarm = deadline
        add(.deadline, after: deadline - now)
    }

    private mutating func begin(_ call: OutboxCall) {
        let name = call.recipient
        let sentBefore = process.sent[name] ?? 0
        if call.method == .deliver, process.troubled.remove(name) != nil {
            let sent = disk.rows.map(\.message).filter {
                $0.recipient == name && $0.number <= sentBefore
            }
            checker.note(sent.map(\.serial), interrupted: true)
        }
        calls += 1
        if call.method != .deliver { windowCalls += 1 }
        process.calls[call.id] = (call, sentBefore)
        process.sent[name] = max(sentBefore, call.messages[call.messages.count - 1].number)
        add(.result(.failed, call: call.id), after: OutboxDelivery.callTimeout)
        let arrival = Event.arrival(call, recipientLife: recipients[index(of: name)].life)
        transmit(arrival, of: call.id, life: life)
    }
}
