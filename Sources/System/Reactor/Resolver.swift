// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Looks up host names with the system's resolver, which blocks, off the event loops.
///
/// Each name has its own queue, so one that hangs delays no other.
package struct Resolver: Sendable {
    package typealias Answer = Result<[SocketAddress], HostLookup.Failure>

    private let pool = BlockingPool(name: "resolver")

    package init() {}

    /// Calls `completion` on one of its threads, or at once if it can start none.
    package func resolve(
        _ host: String,
        port: UInt16,
        atMost limit: Int = HostLookup.maximumAddresses,
        _ completion: @escaping @Sendable (Answer) -> Void
    ) {
        let isAccepted = pool.offer(for: host) {
            completion(
                Result { () throws(HostLookup.Failure) in
                    try HostLookup.addresses(of: host, port: port, atMost: limit)
                }
            )
        }
        if !isAccepted { completion(.failure(.init(code: EAI_AGAIN, cause: .last))) }
    }
}
