// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Synchronization

/// The workers for whose waiting a holder's lane has no room, in a line for each queue.
///
/// Only the first of a line polls. When it has jobs or may wait at the holder, the next asks at
/// once. So a burst of jobs reaches all workers, and an idle one asks only when its wait ends.
final class PollingLines: Sendable {
    struct Place: Equatable, Sendable {
        fileprivate let queue: String
        /// Is cancelled when the worker's turn comes.
        fileprivate let sleep: Task<Void, Never>
    }

    private let lines = Mutex<[String: Deque<Place>]>([:])

    /// Returns when the worker is the first of the line, its time is over, or it is cancelled.
    func enter(_ queue: String, until end: ContinuousClock.Instant) async -> Place {
        let place = Place(queue: queue, sleep: Task { try? await Task.sleep(until: end) })
        let isFirst: Bool = lines.withLock { lines in
            lines[queue, default: []].append(place)
            return lines[queue]?.count == 1
        }
        if isFirst { place.sleep.cancel() }
        await withTaskCancellationHandler {
            await place.sleep.value
        } onCancel: {
            place.sleep.cancel()
        }
        return place
    }

    func leave(_ taken: inout Place?) {
        guard let place = taken.take() else { return }
        let first: Place? = lines.withLock { lines in
            var line: Deque<Place> = lines.removeValue(forKey: place.queue) ?? []
            if let index = line.firstIndex(of: place) { line.remove(at: index) }
            if !line.isEmpty { lines[place.queue] = line }
            return line.first
        }
        first?.sleep.cancel()
    }
}
