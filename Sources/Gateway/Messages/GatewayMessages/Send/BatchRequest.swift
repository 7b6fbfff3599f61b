// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Memberlist
import TextForms

/// A request to `POST /send/batch`: a body of `POST /send` in each line, and options for all.
struct BatchRequest: Sendable {
    struct Line: Sendable {
        /// Counts from 1, empty lines included.
        let number: Int
        var payload: [UInt8]
        let recipients: SendRecipients
        let topic: String?
        let reliable: Bool
        let ttl: Duration?
        let followedChoice: String?
    }

    /// Members that are compared to find the owners and the nearest members of all lines.
    private static let comparisonLimit: Int = 1_000_000
    /// The most lines for which memory is taken before they are read.
    private static let reservedLines: Int = 4_096

    let wait: Confirmation?
    let timeout: Duration
    private(set) var durable: Bool
    private(set) var lines: [Line] = []

    init(_ request: Request) throws(Problem) {
        try Self.checkType(of: request)
        try request.query.allow("wait", "timeout", "durable", "ttl", "follow", "topic")
        let shared = try SendRequest(optionsIn: request.query)
        wait = shared.wait
        timeout = shared.timeout
        durable = shared.durable
        var isDurabilityKnown = !request.query.all("durable").isEmpty
        var reader = JSONBodyReader(lines: request.body)
        for (number, range) in JSONLines(request.body) {
            guard lines.count < MessageBatch.copyLimit else { throw .tooManyCopies }
            if lines.isEmpty {
                lines.reserveCapacity(min(request.body.count / range.count + 1, Self.reservedLines))
            }
            do throws(Problem) {
                var message: SendRequest = shared
                try reader.enterObject(in: range)
                try message.read(from: &reader)
                if !isDurabilityKnown { (durable, isDurabilityKnown) = (message.durable, true) }
                try check(message)
                lines.append(
                    Line(
                        number: number,
                        payload: message.payload,
                        recipients: message.recipients,
                        topic: message.topic,
                        reliable: message.reliable,
                        ttl: message.ttl,
                        followedChoice: message.followedChoice
                    )
                )
            } catch {
                throw error.inLine(number)
            }
        }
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
        guard message.wait == wait || wait == nil && message.wait == .sent && !durable else {
            throw sharedOption("wait")
        }
        // The outbox and the lane would overtake each other.
        guard message.durable == durable else {
            throw .invalidRequest(
                field: "durable",
                reason: "A batch is durable as a whole or not at all; send two batches."
            )
        }
    }

    /// Returns a message for each line; owners and nearest members are looked up now.
    func messages(by access: NodeAccess) throws(Problem) -> [BatchMessage] {
        var messages: [BatchMessage] = []
        messages.reserveCapacity(lines.count)
        var previous: (named: SendRecipients, follows: Bool, members: Recipients)?
        var comparisons = 0
        for index in lines.indices {
            do throws(Problem) {
                let recipients: SendRecipients = lines[index].recipients
                let follows: Bool = lines[index].followedChoice != nil
                let members: Recipients
                if !recipients.isLookedUp {
                    members = try recipients.members(by: access)
                } else if let previous, recipients == previous.named, follows == previous.follows {
                    members = previous.members
                } else {
                    members = try recipients.members(by: access, following: follows)
                    previous = (recipients, follows, members)
                    comparisons += access.node.snapshot.members.count
                    guard comparisons <= Self.comparisonLimit else { throw .tooManyLookups }
                }
                if wait == .delivered, !durable {
                    try members.requireConfirmation(ofBytes: lines[index].payload.count, by: access)
                }
                messages.append(
                    BatchMessage(lines[index].payload, to: members, reliable: lines[index].reliable)
                )
                if let topic = lines[index].topic {
                    messages[index].topic = MessageTopic(checked: topic)
                }
            } catch {
                throw error.inLine(lines[index].number)
            }
        }
        return messages
    }
}

extension SendRecipients {
    /// Whether every member is compared to find the recipients.
    fileprivate var isLookedUp: Bool { if case .members = self { false } else { true } }
}
