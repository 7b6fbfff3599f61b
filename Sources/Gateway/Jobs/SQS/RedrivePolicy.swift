// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText

/// The attribute `RedrivePolicy` of an SQS queue: the settings `attempts` and `deadLetterQueue`.
///
/// Celery reads it before it rejects a task: without a policy, Celery deletes the message.
package enum RedrivePolicy: Equatable, Sendable {
    case off
    /// Without a target, the queue keeps its dead letters.
    case on(attempts: Int, target: String?)

    package static let name: String = "RedrivePolicy"

    /// That of Amazon, which is narrower than the setting's.
    private static let range: ClosedRange<Int> = 1...1_000
    /// Begins the name that is reported in place of a target; no queue can have such a name.
    private static let placeholder: String = "_dead-"

    /// Reads the attribute, with Amazon's errors; of the target's ARN, only the name counts.
    init(_ text: String) throws(SQSError) {
        guard !text.isEmpty else {
            self = .off
            return
        }
        guard var fields = try? SQSParameters(parsing: Array(text.utf8)) else {
            let message: String =
                "Invalid value for the parameter \(Self.name). Reason: Redrive policy is not a "
                + "valid JSON map."
            throw SQSError(.invalidAttributeValue, message)
        }
        func refusal(_ reason: String) -> SQSError {
            .invalid(
                "Value \(text.excerpt) for parameter \(Self.name) is invalid. Reason: \(reason)."
            )
        }
        func take(_ name: String) throws(SQSError) -> String {
            guard let value = fields.take(name) else {
                throw refusal("Redrive policy does not contain mandatory attribute: \(name)")
            }
            return switch value {
            case .text(let bytes): String(decoding: bytes, as: UTF8.self)
            case .number(let digits): digits
            default: ""
            }
        }
        let count: String = try take("maxReceiveCount")
        let target: String = try take("deadLetterTargetArn")
        guard fields.members.isEmpty else {
            throw refusal("Only deadLetterTargetArn and maxReceiveCount are supported")
        }
        guard let attempts = Int(count), Self.range.contains(attempts) else {
            throw refusal(
                "Invalid value for maxReceiveCount: \(count.excerpt), valid values are from "
                    + "\(Self.range.lowerBound) to \(Self.range.upperBound) both inclusive"
            )
        }
        let parts: [Substring] = target.split(separator: ":" as Character)
        let queue = String(parts.last ?? "")
        guard parts.count == 6, parts[0] == "arn", parts[2] == "sqs",
            QueueName.isValid(queue) || queue.hasPrefix(Self.placeholder)
        else {
            throw refusal("Invalid value for deadLetterTargetArn")
        }
        // A client may write back the policy that it has read.
        self = .on(attempts: attempts, target: QueueName.isValid(queue) ? queue : nil)
    }

    /// `nil` without a policy.
    package var attempts: Int? { if case .on(let count, _) = self { count } else { nil } }

    package var target: String? { if case .on(_, let target) = self { target } else { nil } }

    /// The error for a target that is well-formed, and cannot be used.
    package static func refusal(of target: String, _ reason: String) -> SQSError {
        .invalid("Value \(target) for parameter \(name) is invalid. Reason: \(reason).")
    }

    /// Writes the attribute for a queue whose ARN is `arnPrefix` and its name.
    ///
    /// A queue without a target reports a placeholder. With the queue's own ARN, a script that
    /// empties the target would delete living messages.
    package static func text(attempts: Int, target: String?, of queue: String, arnPrefix: String)
        -> String
    {
        var json = JSONWriter()
        json.openObject()
        json.member("deadLetterTargetArn", arnPrefix + (target ?? placeholder + queue))
        json.member("maxReceiveCount", attempts)
        json.closeObject()
        return String(decoding: json.bytes, as: UTF8.self)
    }
}
