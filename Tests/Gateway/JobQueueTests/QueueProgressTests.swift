// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import JobQueue

/// When a queue with busy workers counts as state still.
@Suite(.scoped) struct QueueProgressTests {
    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    private func standstill(_ progress: QueueProgress, at second: Int, waiting: Int? = 1_000)
        -> Duration?
    {
        var count = QueueCount(queue: "q")
        count.running = 1
        count.oldest = waiting.map { .seconds($0) }
        return progress.standstill(of: count, at: at(second))
    }

    @Test func `a minute without a job that begins or ends counts, if other jobs wait as long`() {
        var progress = QueueProgress()
        progress.move("q", at: at(0))
        progress.know("q", at: at(30))
        #expect(standstill(progress, at: 59) == nil && standstill(progress, at: 60) == .seconds(60))
        #expect(standstill(progress, at: 500, waiting: nil) == nil)
        #expect(standstill(progress, at: 500, waiting: 59) == nil)
    }

    @Test func `a long job that succeeds raises the limit for a day, and one that fails does not`()
    {
        var progress = QueueProgress()
        progress.move("q", at: at(0))
        progress.move("q", at: at(300))
        #expect(standstill(progress, at: 360) != nil)
        progress.finish(in: "q", at: at(600))
        #expect(standstill(progress, at: 1_199) == nil && standstill(progress, at: 1_200) != nil)
        progress.move("q", at: at(90_000))
        #expect(standstill(progress, at: 90_060) != nil)
    }
}
