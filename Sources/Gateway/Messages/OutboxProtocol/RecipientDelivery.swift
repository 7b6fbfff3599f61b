// SPDX-License-Identifier: Apache-2.0

import Determinism
import HeapModule

/// The delivery of the outbox's messages to one recipient, for as long as some wait.
///
/// It offers the oldest messages in one batch. Once that is confirmed, a backlog follows in an
/// `OutboxWindow`. The recipient recognises repeated messages by their numbers. A member without
/// lanes confirms nothing and gets the messages one by one.
struct RecipientDelivery: Sendable {
    enum Event {
        case wake
        case pauseEnded
        case answer(DeliveryTask.Answer)
        case result(OutboxCallResult, call: UInt64)
    }

    /// What the delivery waits for.
    ///
    /// A round begins with `reading`, and any phase may end the round.
    private enum Phase: Sendable {
        /// For a wake, because the recipient is dead or has left.
        case away
        /// For a wake, because the delivery is new or the journal is closed.
        case stopped
        /// For the oldest messages. Can go to: offering, findingNextAttempt.
        case reading
        /// Can go to: pausing, finished.
        case findingNextAttempt
        /// For the result of `pingd.deliver`.
        ///
        /// Can go to: renewing, completing, postponing, pausing, sendingAlone.
        case offering(BatchOffer)
        /// For a new identity. Can go to: completing, pausing.
        case renewing(from: UInt64, held: [OutboxMessage], then: Step)
        /// For the commit of a status. Can go to: filling, sliding, pausing, sendingAlone.
        case completing(then: Step)
        /// For the next batch of the window. Can go to: sliding.
        case filling
        /// For the oldest call of the window. Can go to: completing, postponing, pausing.
        case sliding
        /// For the first of these messages. Can go to: completing, postponing.
        case sendingAlone(ArraySlice<OutboxMessage>, until: Instant)
        /// For the commit of a failed attempt. Can go to: pausing.
        case postponing(Duration)
        /// Can go to: renewing.
        case pausing(then: Step)
        /// No message waits.
        case finished
    }

    /// What follows a commit or a pause.
    private enum Step: Sendable {
        case beginRound
        indirect case renew(from: UInt64, held: [OutboxMessage], then: Step)
        case open(OutboxWindow)
        case fillWindow
        case waitForReader(OutboxDelivery.Failure, afterTaking: Int)
        case sendAlone(ArraySlice<OutboxMessage>, until: Instant)
    }

    /// How long messages are sent one by one, before the journal is asked which are still due.
    private static let timeAlone: Duration = .milliseconds(250)
    /// How long a call may take before the member counts as not confirming.
    private static let promptTime: Duration = .seconds(5)
    private static let backoff = Backoff(.seconds(1), atMost: .seconds(60))
    /// The pause after a failure of the journal.
    private static let journalPause: Duration = .seconds(1)

    private let name: String
    private var phase = Phase.stopped
    /// Exists from the first `filling` until the round ends or a call fails.
    private var window: OutboxWindow?
    /// Whether a message may have been posted since the round began.
    private var isWoken = false
    /// The highest number that this process has tried to send.
    private var tried: UInt64 = 0
    /// The highest number that `accept` has given a new identity; it does so once for a message.
    private var renewed: UInt64 = 0
    /// What the last attempt has shown.
    private var lastFailure: OutboxDelivery.Failure?
    private var pace = OfferPace()
    /// The most batches in a window: 1 after a failure, and one more for each confirmed batch.
    private var depth = OutboxWindow.depthLimit

    init(to name: String) { self.name = name }

    var isAway: Bool { if case .away = phase { true } else { false } }
    var isFinished: Bool { if case .finished = phase { true } else { false } }

    func failure(at now: Instant) -> OutboxDelivery.Failure? {
        let begun: Instant? =
            switch phase {
            case .offering(let offer): offer.begun
            case .sliding: window?.oldestBegun
            default: nil
            }
        return begun.map { now - $0 > Self.promptTime } == true ? .notConfirmed : lastFailure
    }

    mutating func handle(_ event: Event, _ context: inout DeliveryContext) {
        switch (event, phase) {
        case (.wake, .away), (.wake, .stopped): beginRound(&context)
        case (.pauseEnded, _): if case .pausing(let step) = phase { take(step, &context) }
        case (.wake, _): isWoken = true
        case (.answer(let answer), _): handle(answer, &context)
        case (.result(let result, let call), .offering(let offer)):
            if call == offer.call { handle(result, of: offer, &context) }
        case (.result(let result, let call), _):
            window?.note(result, of: call, at: context.now)
            if case .sliding = phase { slide(&context) }
        }
    }

    private mutating func handle(_ answer: DeliveryTask.Answer, _ context: inout DeliveryContext) {
        switch (phase, answer) {
        case (.reading, .messages(let messages)):
            guard !messages.isEmpty else {
                return ask(.findNextAttempt, as: .findingNextAttempt, &context)
            }
            offer(messages, &context)
        case (.findingNextAttempt, .nextAttempt(let wait?)):
            // An earlier process has postponed the oldest message.
            if wait > .zero { lastFailure = .notConfirmed }
            pause(for: min(wait, Self.backoff.longest), &context)
        case (.findingNextAttempt, .nextAttempt(nil)):
            phase = .finished
            guard isWoken else { return }
            self = RecipientDelivery(to: name)
            beginRound(&context)
        case (.renewing(_, let held, let step), .stored): complete(held, then: step, &context)
        case (.renewing(let number, let held, let step), .failed):
            // A new round would take the messages for tried, and so for delivered.
            pause(
                for: Self.journalPause,
                then: .renew(from: number, held: held, then: step),
                &context
            )
        case (.completing(let step), .stored): take(step, &context)
        case (.filling, .messages(let messages)):
            let goesOn =
                window?.send(messages, &context) == true
                && Self.isFull(messages, at: context.limits.windowBatchBytes, context)
            if goesOn { fillWindow(&context) } else { slide(&context) }
        case (.sendingAlone(let messages, let end), .sentAlone(let completion)):
            let first = messages[messages.startIndex]
            guard let completion else { return postpone(first, &context) }
            lastFailure = nil
            let step = Step.sendAlone(messages.dropFirst(), until: end)
            ask(.complete([first], completion), as: .completing(then: step), &context)
        // If the journal cannot store the attempt, the pause is kept all the same.
        case (.postponing(let time), _): pause(for: time, &context)
        case (_, .closed):
            closeWindow(&context)
            phase = .stopped
        default:
            // If a status is not stored, its batch is sent again, and the recipient recognises it.
            closeWindow(&context)
            pause(for: Self.journalPause, &context)
        }
    }

    private mutating func take(_ step: Step, _ context: inout DeliveryContext) {
        switch step {
        case .beginRound: beginRound(&context)
        case .renew(let number, let held, let step):
            let request = DeliveryTask.renewIdentity(from: number, random: context.chance.next())
            ask(request, as: .renewing(from: number, held: held, then: step), &context)
        case .open(let new):
            window = new
            fillWindow(&context)
        case .fillWindow: fillWindow(&context)
        case .waitForReader(let failure, let count):
            lastFailure = failure
            pause(for: pace.note(failure, afterTaking: count, context.limits), &context)
        case .sendAlone(let messages, let end):
            guard let first = messages.first, context.now < end else { return beginRound(&context) }
            ask(.sendAlone(first), as: .sendingAlone(messages, until: end), &context)
        }
    }

    private mutating func beginRound(_ context: inout DeliveryContext) {
        isWoken = false
        guard context.isPresent else { return phase = .away }
        let limit = pace.limit ?? context.limits.messagesPerCall
        let read = DeliveryTask.read(
            after: 0,
            limit: limit,
            payloadBytes: context.limits.offerBytes
        )
        ask(read, as: .reading, &context)
    }

    // MARK: The first batch

    private mutating func offer(_ messages: [OutboxMessage], _ context: inout DeliveryContext) {
        let call = OutboxCall(id: context.nextCall(), method: .deliver, messages: messages)
        context.outputs.append(.call(call))
        phase = .offering(
            BatchOffer(messages: messages, triedBefore: tried, begun: context.now, call: call.id)
        )
        tried = max(tried, messages[messages.count - 1].number)
    }

    private mutating func handle(
        _ result: OutboxCallResult,
        of offer: BatchOffer,
        _ context: inout DeliveryContext
    ) {
        let messages = offer.messages
        switch result {
        case .confirmed(let reply):
            pace.noteConfirmation(context.limits)
            // An inbox that takes a small offer may still be full.
            if pace.limit == nil { lastFailure = nil }
            let opensWindow =
                reply.highest < messages[0].number
                && Self.isFull(messages, at: context.limits.offerBytes, context)
            let window = OutboxWindow(after: messages, confirmedIn: context.now - offer.begun)
            let step: Step = opensWindow ? .open(window) : .beginRound
            accept(messages.count, of: offer, reply, then: step, &context)
        case .partly(let held, let highest, let failure):
            let step = Step.waitForReader(failure, afterTaking: held)
            accept(held, of: offer, OutboxReply(highest: highest), then: step, &context)
        case .notServed:
            take(.sendAlone(messages[...], until: context.now + Self.timeAlone), &context)
        case .restarting: beginRound(&context)
        case .outOfOrder, .busy, .failed: postpone(messages[0], &context)
        }
    }

    /// Completes the first `count` messages of an offer.
    ///
    /// Those that the recipient has taken for repeated ones, because another copy of the journal
    /// has used their numbers, get a new identity instead.
    private mutating func accept(
        _ count: Int,
        of offer: BatchOffer,
        _ reply: OutboxReply,
        then step: Step,
        _ context: inout DeliveryContext
    ) {
        let identity = context.identity
        // A message from before a restart may have been sent then.
        let isOwn = OutboxIdentity.isSameOpening(offer.messages[0].identity, identity)
        // Normally a message that was tried before may really have arrived. But if the recipient
        // knows a higher number than any that was tried, that came from another copy of the
        // journal, so it has dropped the earlier attempts as repetitions too.
        let trusted = reply.highest > offer.triedBefore ? renewed : offer.triedBefore
        func isMistaken(_ message: OutboxMessage) -> Bool {
            isOwn && message.number > trusted && message.number <= reply.highest
        }
        let first = offer.messages.first(where: isMistaken)
        if first != nil
            || reply.others.contains(where: { OutboxIdentity.isUnknown($0, to: identity) })
        {
            context.reportOutdated(by: name)
        }
        let held = offer.messages.prefix(count).filter { !isMistaken($0) }
        guard let first else { return complete(held, then: step, &context) }
        renewed = min(reply.highest, offer.messages[offer.messages.count - 1].number)
        take(.renew(from: first.number, held: held, then: step), &context)
    }

    /// Whether a batch has reached a limit, so that more messages probably wait.
    private static func isFull(
        _ messages: [OutboxMessage],
        at bytes: Int,
        _ context: DeliveryContext
    ) -> Bool {
        messages.count == context.limits.messagesPerCall || messages.batchBytes >= bytes
    }

    // MARK: The window

    /// Reads the next batch if the window has room for it.
    ///
    /// Only a confirmation lets more messages go. A machine that was set back gets none, so its new
    /// messages do not count as tried, and `accept` still finds them.
    private mutating func fillWindow(_ context: inout DeliveryContext) {
        guard let window, window.hasRoom(depth: depth, context.budget), context.isPresent else {
            return slide(&context)
        }
        let read = DeliveryTask.read(
            after: window.end.number,
            limit: context.limits.messagesPerCall,
            payloadBytes: context.limits.windowBatchBytes
        )
        ask(read, as: .filling, &context)
    }

    /// Handles the window's oldest call, or waits for it; after a failure, a new round begins.
    private mutating func slide(_ context: inout DeliveryContext) {
        guard window?.oldestBegun != nil else {
            closeWindow(&context)
            return beginRound(&context)
        }
        guard let (messages, result) = window?.next(&context.budget) else {
            return phase = .sliding
        }
        if case .confirmed = result {
            depth = min(depth + 1, OutboxWindow.depthLimit)
            lastFailure = nil
            return complete(messages, then: .fillWindow, &context)
        }
        depth = 1
        closeWindow(&context)
        switch result {
        case .partly(let held, _, let failure):
            let step = Step.waitForReader(failure, afterTaking: held)
            complete(Array(messages.prefix(held)), then: step, &context)
        case .restarting, .busy, .outOfOrder, .notServed: beginRound(&context)
        default: postpone(messages[0], &context)
        }
    }

    private mutating func closeWindow(_ context: inout DeliveryContext) {
        guard var closed = window.take() else { return }
        closed.close(&context)
        tried = max(tried, closed.tried)
    }

    // MARK: Requests and pauses

    private mutating func ask(
        _ request: DeliveryTask,
        as phase: Phase,
        _ context: inout DeliveryContext
    ) {
        self.phase = phase
        context.outputs.append(.ask(request, for: name))
    }

    private mutating func complete(
        _ messages: [OutboxMessage],
        then step: Step,
        _ context: inout DeliveryContext
    ) {
        guard !messages.isEmpty else { return take(step, &context) }
        ask(.complete(messages, .deliveredInBatch), as: .completing(then: step), &context)
    }

    private mutating func postpone(_ message: OutboxMessage, _ context: inout DeliveryContext) {
        context.retries += 1
        lastFailure = .notConfirmed
        let time = Self.backoff.pause(after: Int(message.attempts))
        ask(.postpone(message.number, for: time), as: .postponing(time), &context)
    }

    private mutating func pause(
        for time: Duration,
        then step: Step = .beginRound,
        _ context: inout DeliveryContext
    ) {
        phase = .pausing(then: step)
        context.pauses.insert(DeliveryContext.Pause(end: context.now + time, recipient: name))
    }
}
