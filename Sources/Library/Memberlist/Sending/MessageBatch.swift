// SPDX-License-Identifier: Apache-2.0

import Membership
package import Messaging
import Wire

/// Messages to send, with their options; a single message is a batch of one.
package struct MessageBatch: Sendable {
    /// Consecutive messages that travel alike.
    package struct Run: Sendable {
        package var messages: Range<Int>
        package let topic: String?
        /// Whether they go over a lane or a stream, and not in packets.
        package let isReliable: Bool

        package init(_ messages: Range<Int>, topic: String?, isReliable: Bool) {
            (self.messages, self.topic, self.isReliable) = (messages, topic, isReliable)
        }
    }

    /// Copies of one batch.
    package static let copyLimit: Int = 100_000

    package let payloads: Payloads
    /// All messages, in their order.
    package let runs: [(run: Run, recipients: Recipients)]
    package let confirm: Confirmation
    package let timeout: Duration
    /// The node sends the batch only if it is the first to take the claim.
    package var claim: RequestClaim?
    /// Whether the sender wants the result of each copy, and a refusal instead of a wait for room.
    private(set) var isSingle: Bool = false
    /// See `MessageRequest.isOrdered`.
    private(set) var isOrdered: Bool = true

    package init(
        _ payloads: Payloads,
        in runs: [(run: Run, recipients: Recipients)],
        confirm: Confirmation,
        timeout: Duration
    ) {
        (self.payloads, self.runs, self.confirm, self.timeout) = (payloads, runs, confirm, timeout)
    }

    init(_ message: MessageRequest) {
        let run = Run(0..<1, topic: message.topic, isReliable: message.reliable)
        self.init(
            Payloads(message.payload),
            in: [(run, message.recipients)],
            confirm: message.confirm,
            timeout: message.timeout
        )
        (claim, isSingle, isOrdered) = (message.claim, true, message.isOrdered)
    }

    init(messages: [BatchMessage], confirm: Confirmation, timeout: Duration) {
        var payloads = Payloads()
        var runs: [(run: Run, recipients: Recipients)] = []
        payloads.reserve(messages.count, bytes: messages.reduce(0) { $0 + $1.payload.count })
        for (index, message) in messages.enumerated() {
            payloads.append { $0 += message.payload }
            let next = Run(
                index..<index + 1,
                topic: message.topic?.name,
                isReliable: message.isReliable
            )
            guard let (last, recipients) = runs.last, last.topic == next.topic,
                last.isReliable == next.isReliable, recipients.isSpelled(like: message.recipients)
            else {
                runs.append((next, message.recipients))
                continue
            }
            runs[runs.count - 1].run.messages = last.messages.lowerBound..<index + 1
        }
        self.init(payloads, in: runs, confirm: confirm, timeout: timeout)
    }
}

/// The messages of a batch for one recipient, and how many of them have begun their way.
struct Share: Sendable {
    let member: Membership.Member
    private(set) var count: Int
    /// Most shares have one run, and so need no array.
    private let first: MessageBatch.Run
    private var later: [MessageBatch.Run] = []
    /// The run of the next message, counted from `first`, and that message's index in the batch.
    private var place: Int = 0
    private var next: Int

    init(_ run: MessageBatch.Run, for member: Membership.Member) {
        (self.member, first) = (member, run)
        (count, next) = (run.messages.count, run.messages.lowerBound)
    }

    mutating func add(_ run: MessageBatch.Run) {
        later.append(run)
        count += run.messages.count
    }

    /// The indices of all messages.
    var messages: [Int] { ([first] + later).flatMap(\.messages) }
    var hasRest: Bool { place <= later.count }

    /// The messages of the present run that have not begun; `nil` after the last run.
    var rest: MessageBatch.Run? {
        guard hasRest else { return nil }
        var run: MessageBatch.Run = place == 0 ? first : later[place - 1]
        run.messages = next..<run.messages.upperBound
        return run
    }

    /// Notes that the first messages of `rest` have begun.
    mutating func advance(by count: Int) {
        next += count
        guard next == messages(at: place).upperBound else { return }
        place += 1
        if hasRest { next = messages(at: place).lowerBound }
    }

    /// Goes back to a message, because it and the later ones need another way.
    mutating func rewind(to message: Int) {
        while !hasRest || messages(at: place).lowerBound > message { place -= 1 }
        next = message
    }

    private func messages(at place: Int) -> Range<Int> {
        place == 0 ? first.messages : later[place - 1].messages
    }
}

extension Recipients {
    /// Compares names by their bytes; `==` takes members whose names look alike for one.
    package func isSpelled(like other: Recipients) -> Bool {
        switch (self, other) {
        case (.everyoneElse, .everyoneElse): true
        case (.named(let ours), .named(let theirs)):
            ours.span.isIdentical(to: theirs.span)
                || ours.elementsEqual(theirs) { MemberName($0) == MemberName($1) }
        default: false
        }
    }
}
