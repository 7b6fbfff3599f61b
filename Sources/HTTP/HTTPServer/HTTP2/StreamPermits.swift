// SPDX-License-Identifier: Apache-2.0

import HTTP2
import Reactor

/// Counts the streams of one connection against the limits, each until its handler is done too.
///
/// So a client gains nothing by a reset while the work for its stream goes on.
final class StreamPermits {
    /// The permit of a stream whose client has left; it ends when no handler refers to it.
    final class Remainder {
        private let permits: StreamPermits

        init(of permits: StreamPermits) { self.permits = permits }

        deinit { permits.release() }
    }

    private let quota: any ConnectionQuota
    private let peer: SocketAddress
    private var count: Int = 0

    init(of peer: SocketAddress, in quota: any ConnectionQuota) {
        self.peer = peer
        self.quota = quota
    }

    /// Handlers may still work for streams that were reset.
    var areUsedUp: Bool { count >= 2 * HTTP2Limits.streams }

    /// Returns why the client may not have one more stream; otherwise counts it.
    func take() -> ServerProblem? {
        if let refusal = quota.refusal(ofStreamOf: peer) { return refusal }
        count += 1
        return nil
    }

    func release() {
        count -= 1
        quota.release(streamOf: peer)
    }
}
