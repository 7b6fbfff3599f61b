// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// The options that a sender has chosen for a job, or an operator for the jobs of a queue.
package struct JobChoices: Equatable, Sendable {
    /// SQS's meaning of a job, for what its queue does not set: no pause, and no end of attempts.
    package static let sqs: JobChoices = {
        var choices = JobChoices()
        choices.backoff = .zero
        choices.attemptLimit = QueueOption.attempts.range.upperBound
        return choices
    }()

    package var delay: Duration?
    package var ttl: Duration?
    package var attemptLimit: Int?
    package var backoff: Duration?

    package init() {}

    /// What is not chosen here comes from `defaults`.
    func over(_ defaults: JobChoices?) -> JobChoices {
        var choices: JobChoices = self
        choices.delay = delay ?? defaults?.delay
        choices.ttl = ttl ?? defaults?.ttl
        choices.attemptLimit = attemptLimit ?? defaults?.attemptLimit
        choices.backoff = backoff ?? defaults?.backoff
        return choices
    }

    /// What is not chosen comes from `JobOptions`.
    var options: JobOptions {
        var options = JobOptions()
        options.delay = delay ?? options.delay
        options.ttl = ttl ?? options.ttl
        options.attemptLimit = attemptLimit ?? options.attemptLimit
        options.backoff = backoff ?? options.backoff
        return options
    }
}

/// What an operator may set for a queue.
package struct QueueSettings: Equatable, Sendable {
    /// For the jobs that are added from now on.
    package var defaults = JobChoices()
    package var lease: Duration?
    /// Whether workers get no jobs.
    package var isPaused: Bool = false
    /// How long a poll through SQS waits that names no time.
    package var sqsWait: Duration?
    /// How long a job may be due or run before that is a fault.
    package var maxWait: Duration?
    /// The queue to which the dead letters move.
    package var deadLetterQueue: String?

    package init() {}
}

/// One revision of a queue's settings; a class, so that it adds only a word to each `Job`.
package final class StoredSettings: Equatable, Sendable {
    /// The higher one wins.
    package let revision: UInt64
    /// `nil` if the settings were deleted.
    package let values: QueueSettings?

    package init(_ values: QueueSettings?, revision: UInt64) {
        self.values = values
        self.revision = revision
    }

    package static func == (one: StoredSettings, other: StoredSettings) -> Bool {
        one.revision == other.revision && one.values == other.values
    }

    package static func later(_ one: StoredSettings?, _ other: StoredSettings?) -> StoredSettings? {
        one?.revision ?? 0 >= other?.revision ?? 0 ? one ?? other : other
    }
}

/// A change of some of a queue's settings.
package struct SettingsChange: Equatable, Sendable {
    /// The fields that a call of this form has.
    static func fields(in form: JobForm) -> [QueueField] {
        QueueField.allCases.filter { form == .fourth || $0 != .deadLetterQueue }
    }

    /// `nil` deletes the settings.
    package var values: QueueSettings?
    /// What is taken from `values`.
    package var fields: Set<QueueField> = []
    /// The time of day in milliseconds, so that the change also beats revisions that are not known.
    ///
    /// A holder never raises it: a call that has hung in a link would then undo a later change.
    package var revision: UInt64

    package init(_ values: QueueSettings?, revision: UInt64) {
        self.values = values
        self.revision = revision
    }

    func applied(to former: StoredSettings?) -> StoredSettings {
        guard let values else { return StoredSettings(nil, revision: revision) }
        var next: QueueSettings = former?.values ?? QueueSettings()
        for option in QueueOption.all where fields.contains(option.field) {
            next[option] = values[option]
        }
        if fields.contains(.attempts) { next.defaults.attemptLimit = values.defaults.attemptLimit }
        if fields.contains(.paused) { next.isPaused = values.isPaused }
        if fields.contains(.deadLetterQueue) { next.deadLetterQueue = values.deadLetterQueue }
        return StoredSettings(next == QueueSettings() ? nil : next, revision: revision)
    }
}

extension QueueSettings {
    package subscript(option: QueueOption<Duration>) -> Duration? {
        get { Self.place(of: option.field).flatMap { self[keyPath: $0] } }
        set { if let place = Self.place(of: option.field) { self[keyPath: place] = newValue } }
    }

    private static func place(of field: QueueField) -> WritableKeyPath<Self, Duration?>? {
        switch field {
        case .lease: \.lease
        case .delay: \.defaults.delay
        case .ttl: \.defaults.ttl
        case .backoff: \.defaults.backoff
        case .sqsWait: \.sqsWait
        case .maxWait: \.maxWait
        case .attempts, .paused, .deadLetterQueue: nil
        }
    }
}
