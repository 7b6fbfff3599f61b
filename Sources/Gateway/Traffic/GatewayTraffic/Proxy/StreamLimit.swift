// SPDX-License-Identifier: Apache-2.0

import Messaging
import Reactor
import Synchronization

/// Limits the requests and connections that a node proxies at once, since they may last for days.
///
/// Each holds a descriptor. No service can take all of them, and a part is always left for the API,
/// the lanes and the journal.
final class StreamLimit: Sendable {
    /// Whose streams are counted together.
    enum Key: Hashable, Sendable {
        /// From this node's clients to a service, or to a member's upstream.
        case clients(of: String)
        /// From members to this node's instances of a service.
        case instances(of: String)
    }

    /// What all shares have in common.
    fileprivate final class Totals: Sendable {
        let budget: DescriptorBudget
        let limit: Int
        let limitOfEach: Atomic<Int>
        let open = Atomic<Int>(0)

        init(each: Int, descriptors: Int) {
            budget = DescriptorBudget(of: max(64, descriptors))
            limit = descriptors - descriptors / 4
            limitOfEach = Atomic(each)
        }
    }

    /// The open streams of one key.
    final class Share: Sendable {
        private let totals: Totals
        private let takesDescriptor: Bool
        private let open = Atomic<Int>(0)

        fileprivate init(_ key: Key, among totals: Totals) {
            self.totals = totals
            takesDescriptor = if case .instances = key { true } else { false }
        }

        /// Returns the permit for one more stream; `nil` at the limit.
        func admit() -> Permit? {
            let held: Int = open.add(1, ordering: .relaxed).oldValue
            let free: Int = totals.limit - totals.open.add(1, ordering: .relaxed).oldValue
            guard held < totals.limitOfEach.load(ordering: .relaxed),
                FairShares<Key>.grants(holding: held, free: free),
                !takesDescriptor || totals.budget.take()
            else {
                uncount()
                return nil
            }
            return Permit(share: self)
        }

        fileprivate func release() {
            if takesDescriptor { totals.budget.release() }
            uncount()
        }

        private func uncount() {
            open.subtract(1, ordering: .relaxed)
            totals.open.subtract(1, ordering: .relaxed)
        }
    }

    /// Counts one stream for as long as it exists.
    struct Permit: ~Copyable {
        fileprivate let share: Share

        deinit { share.release() }
    }

    static let standard: Int = 16_384

    private let totals: Totals
    private let shares = ObjectRegistry<Key, Share>()

    init(_ each: Int = standard, descriptors: Int = Descriptor.limit) {
        totals = Totals(each: each, descriptors: descriptors)
    }

    var budget: DescriptorBudget { totals.budget }

    /// Changes the limit of each service; open streams stay.
    func set(_ each: Int) { totals.limitOfEach.store(each, ordering: .relaxed) }

    func share(of key: Key) -> Share { shares.object(for: key) { Share(key, among: totals) } }
}
