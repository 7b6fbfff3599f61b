// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import Memberlist
import Reactor
import Synchronization
import Wire

/// Tells whether a cluster forms: over 32 members have come in the last minute.
///
/// Members of the node's first second do not count, since they were there when it joined.
final class FormingWatch: Sendable {
    private struct State: Sendable {
        var members = NameMap<Member>()
        /// Milliseconds since 1970: when the first other member came, and each of the last minute.
        var first: Int64?
        var recent: [MemberName: Int64] = [:]
        var lastForming: Instant?
    }

    private static let crowd: Int = 32
    private static let window: Int64 = 60_000
    private static let joinTime: Int64 = 1_000

    private let state = Mutex(State())

    /// When the cluster was last seen to form.
    var lastForming: Instant? { state.withLock(\.lastForming) }

    /// `now` is in milliseconds since 1970.
    func isForming(_ roster: MemberSnapshot, at now: Int64) -> Bool {
        state.withLock { state in
            for (name, _, member) in roster.byName.changes(since: state.members) {
                let since: Int64? = member.flatMap {
                    $0.state == .alive && !roster.isLocal($0) ? $0.sinceUnixMilliseconds : nil
                }
                state.recent[name] = since
                if let since { state.first = min(since, state.first ?? since) }
            }
            state.members = roster.byName
            guard let first = state.first else { return false }
            let start: Int64 = max(first + Self.joinTime, now - Self.window)
            state.recent = state.recent.filter { $0.value > start }
            guard state.recent.count > Self.crowd else { return false }
            state.lastForming = MonotonicClock.now
            return true
        }
    }
}
