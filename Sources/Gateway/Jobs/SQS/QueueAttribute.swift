// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import JobQueue
import TextForms

/// The attributes of an SQS queue that are settings of a job queue, in seconds.
package enum QueueAttribute: String, CaseIterable, Sendable {
    case visibility = "VisibilityTimeout"
    case delay = "DelaySeconds"
    case retention = "MessageRetentionPeriod"
    case wait = "ReceiveMessageWaitTimeSeconds"

    /// The counts of a queue.
    package static let counts: [String] = [
        "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible",
        "ApproximateNumberOfMessagesDelayed",
    ]

    /// The attributes that have one value here.
    package static let constants: [String: String] = [
        "MaximumMessageSize": "\(SQSMessage.sizeLimit)", "SqsManagedSseEnabled": "false",
    ]

    /// The attributes of what pingd lacks, each with the value that turns it off, and advice.
    fileprivate static let lacking: [String: (off: String, advice: String)] = {
        let order: String = "has no FIFO queues; use a standard queue"
        let redrive: String = "lets any queue take dead letters"
        let keys: String = "does not encrypt its disk; use an encrypted file system"
        return [
            "FifoQueue": ("false", order), "ContentBasedDeduplication": ("false", order),
            "DeduplicationScope": ("", order), "FifoThroughputLimit": ("", order),
            "RedriveAllowPolicy": ("", redrive),
            "Policy": ("", "has no policies and no SNS; give clients a token with queue=NAME"),
            "KmsMasterKeyId": ("", keys), "SqsManagedSseEnabled": ("false", keys),
        ]
    }()

    /// The attributes that need no setting: messages of that size pass, and no key is reused.
    fileprivate static let fulfilled: [String: ClosedRange<Int>] = [
        "MaximumMessageSize": 1_024...SQSMessage.sizeLimit,
        "KmsDataKeyReusePeriodSeconds": 60...86_400,
    ]

    /// What `GetQueueAttributes` may ask for; pingd does not know the two times.
    static let readable = Set<String>(
        allCases.map(\.rawValue) + counts + lacking.keys + Array(fulfilled.keys) + [
            "All", "QueueArn", RedrivePolicy.name, "CreatedTimestamp", "LastModifiedTimestamp",
        ]
    )

    /// That of Amazon, which is narrower than the option's for some.
    var range: ClosedRange<Int> {
        switch self {
        case .visibility, .wait: 0...Int(option.range.upperBound.components.seconds)
        case .delay: 0...SQSMessage.longestDelay
        case .retention: 60...1_209_600
        }
    }

    fileprivate var option: QueueOption<Duration> {
        switch self {
        case .visibility: .lease
        case .delay: .delay
        case .retention: .ttl
        case .wait: .sqsWait
        }
    }

    /// `nil` if it is not set.
    package func stored(in settings: QueueSettings?) -> Duration? {
        settings?[option]
    }

    package func value(in settings: QueueSettings?) -> Duration {
        stored(in: settings) ?? option.standard
    }

    /// Whether `CreateQueue` with the value `wanted` finds a queue that has stored another.
    ///
    /// A queue that was created without a retention has pingd's default, and at Amazon 4 days.
    /// `GetQueueAttributes` shows whole seconds, and a client may give those back.
    fileprivate func finds(_ stored: Duration, by wanted: Duration) -> Bool {
        wanted.components.seconds == stored.components.seconds
            || self == .retention && stored == option.standard && wanted == .seconds(4 * 86_400)
    }
}

/// The `Attributes` of `CreateQueue` and `SetQueueAttributes`.
package struct QueueAttributes: Equatable, Sendable {
    package var times: [QueueAttribute: Duration] = [:]
    package var redrive: RedrivePolicy?

    package var isEmpty: Bool { times.isEmpty && redrive == nil }

    /// The same, with the dead letters left in their queue.
    package var withoutTarget: QueueAttributes {
        var rest: QueueAttributes = self
        if let attempts = redrive?.attempts { rest.redrive = .on(attempts: attempts, target: nil) }
        return rest
    }

    private init() {}

    init(_ object: consuming SQSParameters) throws(SQSError) {
        while let name = object.members.first?.name {
            let text: String = try object.text(name) ?? ""
            if name == RedrivePolicy.name {
                redrive = try RedrivePolicy(text)
                continue
            }
            if let (off, advice) = QueueAttribute.lacking[name] {
                guard text.lowercased() != off else { continue }
                throw SQSError(.unsupportedOperation, "Leave out \(name): pingd \(advice).")
            }
            let attribute = QueueAttribute(rawValue: name)
            guard let range = attribute?.range ?? QueueAttribute.fulfilled[name] else {
                throw SQSError(.invalidAttributeName, "No queue can set \(name.excerpt).")
            }
            guard let seconds = Int(text), range.contains(seconds) else {
                let rule: String = "a whole number from \(range.lowerBound) to \(range.upperBound)"
                throw SQSError(.invalidAttributeValue, "\(name) must be \(rule).")
            }
            if let attribute { times[attribute] = .seconds(seconds) }
        }
    }

    /// The name of an attribute for which the queue has stored another value.
    package func conflict(with settings: QueueSettings?) -> String? {
        if let wanted = redrive?.attempts, settings?.defaults.attemptLimit ?? wanted != wanted {
            return RedrivePolicy.name
        }
        if let wanted = redrive?.target, settings?.deadLetterQueue ?? wanted != wanted {
            return RedrivePolicy.name
        }
        return QueueAttribute.allCases.first { attribute in
            guard let wanted = times[attribute], let stored = attribute.stored(in: settings)
            else { return false }
            return !attribute.finds(stored, by: wanted)
        }?.rawValue
    }

    /// Those that the queue has not stored; a new queue also gets the defaults of its times.
    package func missing(in settings: QueueSettings?, isNew: Bool) -> QueueAttributes {
        var missing = QueueAttributes()
        for attribute in QueueAttribute.allCases where attribute.stored(in: settings) == nil {
            missing.times[attribute] = times[attribute] ?? (isNew ? attribute.value(in: nil) : nil)
        }
        guard case .on(let attempts, let target) = redrive else { return missing }
        let (limit, stored) = (settings?.defaults.attemptLimit, settings?.deadLetterQueue)
        if limit == nil || stored == nil && target != nil {
            missing.redrive = .on(attempts: limit ?? attempts, target: stored ?? target)
        }
        return missing
    }

    package func change(revision: UInt64) -> SettingsChange {
        var settings = QueueSettings()
        for (attribute, value) in times { settings[attribute.option] = value }
        settings.defaults.attemptLimit = redrive?.attempts
        settings.deadLetterQueue = redrive?.target
        var change = SettingsChange(settings, revision: revision)
        change.fields = Set(times.keys.map(\.option.field))
        if redrive != nil { change.fields.formUnion([.attempts, .deadLetterQueue]) }
        return change
    }
}
