// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The attribute `RedrivePolicy` of an SQS queue, which is the setting `attempts` of a job queue.
///
/// Celery reads it before it rejects a task: without a policy, Celery deletes the message.
package enum RedrivePolicy: Equatable, Sendable {
    case off
    case attempts(Int)

    package static let name: String = "RedrivePolicy"

    /// That of Amazon, which is narrower than the setting's.
    private static let range: ClosedRange<Int> = 1...1_000

    /// Reads the attribute, with Amazon's errors; the target must be an ARN, and is not used.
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
        guard parts.count == 6, parts[0] == "arn", parts[2] == "sqs" else {
            throw refusal("Invalid value for deadLetterTargetArn")
        }
        self = .attempts(attempts)
    }

    /// `nil` without a policy.
    package var attempts: Int? { if case .attempts(let count) = self { count } else { nil } }

    /// Writes the attribute for a queue whose ARN is `arnPrefix` and its name.
    ///
    /// A queue keeps its own dead letters, so the target has a name that no queue can have. With
    /// the queue's own ARN, a script that empties the target would delete living messages.
    package static func text(attempts: Int, of queue: String, arnPrefix: String) -> String {
        var json = JSONWriter()
        json.openObject()
        json.member("deadLetterTargetArn", "\(arnPrefix)_dead-\(queue)")
        json.member("maxReceiveCount", attempts)
        json.closeObject()
        return String(decoding: json.bytes, as: UTF8.self)
    }
}
