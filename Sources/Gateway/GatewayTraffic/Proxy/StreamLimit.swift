// SPDX-License-Identifier: Apache-2.0

import Messaging
import Reactor
import Synchronization

/// Limits the requests and connections that a node proxies at once, since they may last for days.
///
/// Each holds a descriptor. No service can take all of them, and a part is always left for the API,
/// the lanes and the journal.
package final class StreamLimit: Sendable {
    /// Whose streams are counted together.
    enum Key: Hashable, Sendable {
        /// From this node's clients to a service, or to a member's upstream.
        case clients(of: String)
        /// From members to this node's instances of a service.
        case instances(of: String)
    }

    private struct State: Sendable {
        var each: Int
        var shares = FairShares<Key>()
        /// The requests that the node's end waits for; those that begin after it are not counted.
        var awaited: Int = 0
        var isEnding: Bool = false
    }

    package static let standard: Int = 16_384

    let budget: DescriptorBudget
    private let total: Int
    private let state: Mutex<State>

    package init(_ each: Int = standard, descriptors: Int = Descriptor.limit) {
        total = descriptors - descriptors / 4
        budget = DescriptorBudget(of: max(64, descriptors))
        state = Mutex(State(each: each))
    }

    /// Changes the limit of each service; open streams stay.
    package func set(_ each: Int) { state.withLock { $0.each = each } }

    /// Returns when the requests that are open now have ended or have become endless, or at `end`.
    package func finishRequests(until end: ContinuousClock.Instant) async {
        state.withLock { $0.isEnding = true }
        while state.withLock({ $0.awaited > 0 }), .now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Returns the place of one more stream; `nil` at the limit.
    func admit(_ key: Key) -> StreamPlace? {
        state.withLock { state in
            guard state.shares.take(key, of: total, atMost: state.each) else { return nil }
            if case .instances = key, !budget.take() {
                state.shares.release(key)
                return nil
            }
            if !state.isEnding { state.awaited += 1 }
            return StreamPlace(key, self, isAwaited: !state.isEnding)
        }
    }

    fileprivate func stopAwaiting() { state.withLock { $0.awaited -= 1 } }

    fileprivate func release(_ key: Key) {
        if case .instances = key { budget.release() }
        state.withLock { $0.shares.release(key) }
    }
}

/// Counts against a `StreamLimit` until it is released.
final class StreamPlace: Sendable {
    private let key: StreamLimit.Key
    private let limit: StreamLimit
    private let isAwaited: Atomic<Bool>

    fileprivate init(_ key: StreamLimit.Key, _ limit: StreamLimit, isAwaited: Bool) {
        self.isAwaited = Atomic(isAwaited)
        self.key = key
        self.limit = limit
    }

    deinit {
        becomeEndless()
        limit.release(key)
    }

    /// Notes that waiting will not bring an end, as with a WebSocket.
    func becomeEndless() {
        if isAwaited.exchange(false, ordering: .relaxed) { limit.stopAwaiting() }
    }
}
