// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What has happened to a job, for those who debug it; a record of format 6 has none of it.
package struct JobHistory: Equatable, Sendable {
    package struct Failure: Equatable, Sendable {
        package let attempt: Int
        package var time: Instant
        package let worker: String?
        /// Empty if the worker has given none.
        package private(set) var error: String

        /// Keeps the beginning of the error, and so the whole of pingd's own reports.
        package mutating func shorten() {
            if error.utf8.count > 48 { error = String(error.unicodeScalars.prefix(40)) + "..." }
        }
    }

    /// The failures that are kept.
    static let failureLimit: Int = 3

    package var added: Instant?
    /// When the latest lease has begun, or the job was finished.
    package var since: Instant?
    /// Who has had the latest lease.
    package var worker: String?
    /// The latest ones, the oldest first.
    package var failures: [Failure] = []
    /// Whether a worker has made the job a dead letter.
    package var isGivenUp: Bool = false
    /// Whether an operator has ended the job.
    package var isCancelled: Bool = false

    /// Whether the job was given up for want of a good copy; no worker has reported that failure.
    package var isLost: Bool {
        isGivenUp && failures.last?.worker == nil
            && failures.last?.error == FailureReport.damage.error
    }

    var errorBytes: Int { failures.reduce(0) { $0 + $1.error.utf8.count } }

    mutating func move(by time: Duration) {
        added = added.map { $0 + time }
        since = since.map { $0 + time }
        for index in failures.indices { failures[index].time += time }
    }

    mutating func noteFailure(_ report: FailureReport, of attempt: Int, at time: Instant) {
        let failure = Failure(attempt: attempt, time: time, worker: worker, error: report.error)
        failures = failures.suffix(Self.failureLimit - 1) + [failure]
        isGivenUp = report.isFinal
    }

    /// Keeps the time of the `former` value, since each call shifts it a little.
    mutating func complete(from former: JobHistory) {
        added = former.added ?? added
    }
}

/// What a worker says about an attempt that has failed.
package struct FailureReport: Equatable, Sendable {
    /// Bytes of an error that are kept.
    package static let errorLimit: Int = 1_024

    static let expiry = FailureReport(error: "The lease ran out.")
    static let damage = FailureReport(error: "Every copy of the job is damaged.", isFinal: true)
    static let freed = FailureReport(error: "An operator has ended the lease.")

    package let error: String
    /// Whether the job becomes a dead letter, whatever attempts it has left.
    package let isFinal: Bool

    /// Cuts a longer error at the end of a character.
    package init(error: String = "", isFinal: Bool = false) {
        var bytes = 0
        let kept = error.unicodeScalars.prefix { scalar in
            bytes += UTF8.width(scalar)
            return bytes <= Self.errorLimit
        }
        self.error = String(kept)
        self.isFinal = isFinal
    }
}
