// SPDX-License-Identifier: Apache-2.0

import Reactor

/// Counts one stream against the limits, until the stream and its handler have both let go of it.
///
/// So a client gains nothing by a reset while the work for its stream goes on.
final class StreamPermit {
    /// The permits of one connection.
    final class Count {
        fileprivate(set) var value: Int = 0
    }

    private let count: Count
    private let quota: any ConnectionQuota
    private let peer: SocketAddress

    /// Call this when the quota has counted the stream.
    init(of peer: SocketAddress, in quota: any ConnectionQuota, _ count: Count) {
        self.peer = peer
        self.quota = quota
        self.count = count
        count.value += 1
    }

    deinit {
        count.value -= 1
        quota.release(streamOf: peer)
    }
}
