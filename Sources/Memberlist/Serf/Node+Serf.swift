// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership
import Reactor
package import Serf

/// Leads the gateway's user events, queries and keys to the node's `SerfParticipant`.
extension Node {
    /// Asks the node's `SerfParticipant` for something, on the node's thread, and carries out the
    /// outputs that `request` returns.
    ///
    /// `request` must not block. Returns false if the node is no member of a Serf cluster, has shut
    /// down, or if the task was cancelled.
    package func withSerf(
        _ request: @escaping @Sendable (inout SerfParticipant, Instant) -> [SerfOutput]
    ) async -> Bool {
        await Promise.wait(ifNodeEnds: false, ifCancelled: false) { answer in
            post { node in
                // Taken out for the time, so that it is not copied.
                guard var serf = node.serf.take() else { return answer.fulfil(false) }
                serf.queuedBroadcasts = node.inspect { $0.queuedUserBroadcasts }
                let outputs = request(&serf, node.loop.now)
                node.serf = serf
                node.run(outputs)
                answer.fulfil(true)
            }
        }
    }
}
