// SPDX-License-Identifier: Apache-2.0

/// The settings of a queue by their names in the API; their order is part of the bytes of a call.
package enum QueueField: String, CaseIterable, Sendable {
    case lease, delay, ttl, attempts, backoff, paused, sqsWait, maxWait, deadLetterQueue
}

/// An option of a queue or its jobs; the routes, SQS and pingctl take all about it from here.
package struct QueueOption<Value: Comparable & Sendable>: Sendable {
    package let field: QueueField
    package let range: ClosedRange<Value>
    /// What holds if neither a request nor the queue's settings choose a value.
    package let standard: Value
    package let example: String
    package let help: String

    package var name: String { field.rawValue }
}

extension QueueOption<Duration> {
    package static let all: [Self] = [lease, delay, ttl, backoff, sqsWait, maxWait]

    package static let lease = Self(
        field: .lease,
        range: .seconds(1) ... .seconds(43_200),
        standard: .seconds(30),
        example: "30s",
        help: "Time until a crashed worker's job is released"
    )
    package static let delay = Self(
        field: .delay,
        range: .zero...year,
        standard: .zero,
        example: "5m",
        help: "Delay before a new job can run"
    )
    package static let ttl = Self(
        field: .ttl,
        range: .seconds(1)...year,
        standard: .seconds(168 * 3_600),
        example: "24h",
        help: "How long a job can wait to start after its delay"
    )
    package static let backoff = Self(
        field: .backoff,
        range: .zero ... .seconds(86_400),
        standard: .seconds(10),
        example: "10s",
        help: "Maximum back-off after the first failure, which then doubles up to an hour"
    )
    package static let sqsWait = Self(
        field: .sqsWait,
        range: .zero ... .seconds(20),
        standard: .zero,
        example: "20s",
        help: "Default wait time of an SQS long poll"
    )
    /// Its standard of zero means that the findings use their own times.
    package static let maxWait = Self(
        field: .maxWait,
        range: .seconds(1)...year,
        standard: .zero,
        example: "1h",
        help: "How long a job can be due or running before pingctl status reports it"
    )

    private static var year: Duration { .seconds(365 * 86_400) }
}

extension QueueOption<Int> {
    /// With the standard back-off, the standard attempts take more than a day.
    package static let attempts = Self(
        field: .attempts,
        range: 1...10_000,
        standard: 60,
        example: "5",
        help: "Attempts after which a job becomes a dead letter"
    )
}
