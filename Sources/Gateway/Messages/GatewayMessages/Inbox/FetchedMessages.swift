// SPDX-License-Identifier: Apache-2.0

import Journal
import Synchronization

/// Tells the journal which messages readers have had, so that they stop waiting for one.
///
/// One operation is in progress at a time, however many readers there are. A report that is lost
/// only keeps its messages longer.
final class FetchedMessages: Sendable {
    /// Ranges that wait for the next operation; further ones are left out.
    private static let waitingLimit: Int = 16_384

    private struct State: Sendable {
        var waiting: Set<ClosedRange<UInt64>> = []
        var isBusy: Bool = false
        var hasAny: Bool = false
    }

    private let journal: JournalStore
    private let state = Mutex(State())

    init(_ journal: JournalStore) { self.journal = journal }

    /// Whether a reader has had messages while some were unread.
    var hasAny: Bool { state.withLock { $0.hasAny } }

    /// - `numbers`: in ascending order.
    func add(_ numbers: [UInt64]) {
        guard !numbers.isEmpty, journal.statistics.backlog.unread > 0 else { return }
        let ranges = numbers.runs
        let isFirst = state.withLock { state in
            if state.waiting.count < Self.waitingLimit { state.waiting.formUnion(ranges) }
            state.hasAny = true
            return !exchange(&state.isBusy, with: true)
        }
        if isFirst { report() }
    }

    private func report() {
        let ranges = state.withLock { state in
            state.isBusy = !state.waiting.isEmpty
            return exchange(&state.waiting, with: [])
        }
        guard !ranges.isEmpty else { return }
        journal.perform(.fetched(Array(ranges))) { [weak self] _ in self?.report() }
    }
}
