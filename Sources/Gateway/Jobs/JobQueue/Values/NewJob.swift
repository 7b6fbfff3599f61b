// SPDX-License-Identifier: Apache-2.0

/// A job as its sender gives it.
package struct NewJob: Equatable, Sendable {
    package var id: Job.ID
    package let choices: JobChoices
    /// For what neither the sender nor the queue has chosen.
    package var fallback: JobChoices?
    package let content: JobContent

    package init(id: Job.ID, _ choices: JobChoices, _ content: JobContent) {
        self.id = id
        self.choices = choices
        self.content = content
    }

    func options(over defaults: JobChoices?) -> JobOptions {
        choices.over(defaults).over(fallback).options
    }

    /// What the job counts against limits.
    package var size: Int { content.size + JobTally.bytesOfJob }
}

extension [NewJob] {
    /// Bytes of the contents of a series; the lease of any one job reads them all.
    private static let seriesBytes: Int = 64 << 10

    /// The first id of each request with an idempotency key.
    var keys: [Job.ID] {
        compactMap { $0.id.hasKey && $0.id.line == 0 ? $0.id : nil }
    }

    /// Joins the neighbours that have the same options.
    var series: [(ids: JobSeries, indices: Range<Int>)] {
        var bytes: Int = 0
        return series(by: \.id) { next, earlier in
            if earlier.count == 1 { bytes = self[earlier.lowerBound].content.size }
            bytes += self[next].content.size
            return bytes <= Self.seriesBytes && self[next].choices == self[next - 1].choices
                && self[next].fallback == self[next - 1].fallback
        }
    }
}
