// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Memberlist
import Messaging
import TextForms
import Wire

/// A request to `POST /send/batch`: a body of `POST /send` in each line, and options for all.
struct BatchRequest: Sendable {
    /// Consecutive lines that differ only in their payloads.
    struct Run: Sendable {
        fileprivate(set) var lines: Range<Int>
        let recipients: SendRecipients
        let topic: String?
        let reliable: Bool
        let ttl: Duration?
        let followedChoice: String?

        fileprivate init(of message: borrowing SendRequest, at line: Int) {
            lines = line..<line + 1
            (recipients, topic, reliable) = (message.recipients, message.topic, message.reliable)
            (ttl, followedChoice) = (message.ttl, message.followedChoice)
        }

        fileprivate func hasOptions(of message: borrowing SendRequest) -> Bool {
            topic == message.topic && reliable == message.reliable && ttl == message.ttl
                && followedChoice == message.followedChoice
        }
    }

    /// Members that are compared to find the owners and the nearest members of all lines.
    private static let comparisonLimit: Int = 1_000_000
    /// The most lines for which memory is taken before they are read.
    private static let reservedLines: Int = 4_096

    let wait: Confirmation?
    let timeout: Duration
    private(set) var durable: Bool
    /// One for each line that is not empty, as are the `numbers`.
    private(set) var payloads = Payloads()
    /// They count from 1, empty lines included.
    private(set) var numbers: [Int] = []
    private(set) var runs: [Run] = []

    init(_ request: Request) throws(Problem) {
        try Self.checkType(of: request)
        try request.query.allow("wait", "timeout", "durable", "ttl", "follow", "topic")
        let shared = try SendRequest(optionsIn: request.query)
        wait = shared.wait
        timeout = shared.timeout
        durable = shared.durable
        var isDurabilityKnown = !request.query.all("durable").isEmpty
        var reader = JSONBodyReader(lines: request.body)
        var message: SendRequest = shared
        // Whether the last line has set options of its own; the first line is checked as if it had.
        var hadOptions: Bool = true
        for (number, range) in JSONLines(request.body) {
            guard numbers.count < MessageBatch.copyLimit else { throw .tooManyCopies }
            if numbers.isEmpty {
                let lines: Int = min(request.body.count / range.count + 1, Self.reservedLines)
                payloads.reserve(lines, bytes: request.body.count)
                numbers.reserveCapacity(lines)
            }
            do throws(Problem) {
                var hasOptions: Bool = false
                if hadOptions { message = shared }
                try reader.enterObject(in: range)
                try payloads.append { bytes throws(Problem) in
                    hasOptions = try message.read(from: &reader, into: &bytes)
                }
                if !isDurabilityKnown { (durable, isDurabilityKnown) = (message.durable, true) }
                try add(message, mayDiffer: hasOptions || hadOptions)
                hadOptions = hasOptions
            } catch {
                throw error.inLine(number)
            }
            numbers.append(number)
        }
        payloads.shrink()
    }

    /// - `mayDiffer`: false if the options are those of the last line.
    private mutating func add(_ message: SendRequest, mayDiffer: Bool) throws(Problem) {
        if mayDiffer { try check(message) }
        let (line, last): (Int, Int) = (numbers.count, runs.count - 1)
        guard last >= 0, runs[last].recipients.isSpelled(like: message.recipients),
            !mayDiffer || runs[last].hasOptions(of: message)
        else { return runs.append(Run(of: message, at: line)) }
        runs[last].lines = runs[last].lines.lowerBound..<line + 1
    }

    /// Accepts the types of lines, bytes for generated clients, and what curl sends by itself.
    private static func checkType(of request: Request) throws(Problem) {
        try request.requireNoCoding()
        let field = request.fields["Content-Type"] ?? ""
        switch field.part(before: ";").withoutOuterSpace.lowercased() {
        case "application/octet-stream", "application/x-www-form-urlencoded", "": break
        case let type where BodyType.ofLines.contains(type): break
        case let type: throw .unsupportedMediaType(type, accepted: ["application/x-ndjson"])
        }
    }

    /// Refuses a line whose options differ from those of the batch.
    private func check(_ message: SendRequest) throws(Problem) {
        func sharedOption(_ name: String) -> Problem {
            .invalidRequest(
                field: name,
                reason: "\(name) holds for the whole batch; write it as the parameter ?\(name)=."
            )
        }
        guard message.timeout == timeout else { throw sharedOption("timeout") }
        // The usual wait satisfies each line, and a durable batch has none.
        guard message.wait == wait || wait == nil && !durable else { throw sharedOption("wait") }
        // The outbox and the lane would overtake each other.
        guard message.durable == durable else {
            throw .invalidRequest(
                field: "durable",
                reason: "A batch is durable as a whole or not at all; send two batches."
            )
        }
    }

    /// Returns the members of each run; owners and nearest members are looked up now.
    func recipients(by access: NodeAccess) throws(Problem) -> [Recipients] {
        var all: [Recipients] = []
        var comparisons: Int = 0
        var previous: (named: SendRecipients, follows: Bool, members: Recipients)?
        for run in runs {
            var line: Int = run.lines.lowerBound
            do throws(Problem) {
                let follows: Bool = run.followedChoice != nil
                let members: Recipients
                if !run.recipients.isLookedUp {
                    members = try run.recipients.members(by: access)
                } else if let previous, run.recipients == previous.named,
                    follows == previous.follows
                {
                    members = previous.members
                } else {
                    members = try run.recipients.members(by: access, following: follows)
                    previous = (run.recipients, follows, members)
                    comparisons += access.node.snapshot.byName.count
                    guard comparisons <= Self.comparisonLimit else { throw .tooManyLookups }
                }
                all.append(members)
                guard wait == .delivered, !durable, payloads.bytes.count > LaneLimits.messageBytes
                else { continue }
                for index in run.lines {
                    line = index
                    try members.requireConfirmation(
                        ofBytes: payloads.range(at: index).count,
                        by: access
                    )
                }
            } catch {
                throw error.inLine(numbers[line])
            }
        }
        return all
    }

    /// The order for the node.
    func batch(by access: NodeAccess) throws(Problem) -> MessageBatch {
        let all = zip(runs, try recipients(by: access)).map { run, members in
            (MessageBatch.Run(run.lines, topic: run.topic, isReliable: run.reliable), members)
        }
        let confirm: Confirmation = wait ?? SendRequest.usualWait
        return MessageBatch(payloads, in: all, confirm: confirm, timeout: timeout)
    }
}

extension SendRecipients {
    /// Whether every member is compared to find the recipients.
    fileprivate var isLookedUp: Bool { if case .members = self { false } else { true } }
}
