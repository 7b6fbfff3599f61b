// SPDX-License-Identifier: Apache-2.0

import Inspection
import Reactor
import Synchronization

/// Looks up the names that an observer was given, on a thread of its own.
///
/// The system's resolver can block for minutes. The looks must go on meanwhile, or an old list of
/// members would pass for the present one.
final class GivenAddressLookup: Sendable {
    /// The addresses of some names at one moment.
    struct Found: Sendable {
        var addresses: [SocketAddress] = []
        /// Why a name has no address, a sentence each.
        var failures: [String] = []
    }

    /// How long a round waits for the resolver.
    private static let timeout: Duration = .seconds(5)

    private let pool = BlockingPool(name: "resolver")
    private let isBusy = Atomic<Bool>(false)
    private let latest = Mutex(Found())

    /// Returns every address of each name; if the resolver is slow, those that it found last.
    func find(_ given: [GivenAddress]) async -> Found {
        if !isBusy.exchange(true, ordering: .acquiringAndReleasing) {
            let waiter = Waiter<Found>()
            pool.run { [self] in
                let found: Found = Self.resolve(given)
                latest.withLock { $0 = found }
                isBusy.store(false, ordering: .releasing)
                waiter.finish(with: found)
            }
            if let found = await waiter.wait(within: Self.timeout) { return found }
        }
        let literals = given.compactMap { SocketAddress(literal: $0.host, port: $0.port)?.unmapped }
        return Found(
            addresses: literals + latest.withLock { $0.addresses },
            failures: ["The names of --observe were not looked up in time."]
        )
    }

    private static func resolve(_ given: [GivenAddress]) -> Found {
        var found = Found()
        for address in given {
            do throws(HostLookup.Failure) {
                found.addresses += try address.resolved()
            } catch {
                found.failures.append("Cannot look up \(address.host): \(error.description).")
            }
        }
        return found
    }
}
