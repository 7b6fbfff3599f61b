// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
package import GatewayDNS
package import GatewayMessages
package import GatewayTraffic
package import Journal
package import Memberlist
package import Reactor

/// The parts of an API server that its program makes, because they come from settings or the
/// journal.
package struct GatewayParts: Sendable {
    package let feed: Feed
    package var history = MemberHistory()
    package var calls = CallBroker()
    package var traffic = TrafficFeature.Parts()
    /// What the node's metadata says of its disk for jobs; `nil` if it stores none.
    package var jobTag: JobTag?
    /// `nil` for a node that answers no DNS queries.
    package var dns: DNSServer?
    package var sockets = ListenerStore()
    package var startup = Startup()
    package var hooks = GatewayHooks()
    /// See `NodeDelegate.formerMembers`.
    package var formerMembers: [(name: String, address: String)] = []
    /// `nil` for a node that does not play ping/pong.
    package var pingPong: PingPongSettings?
    var searchTime: Duration = Roster.usualSearchTime

    package init(feed: Feed) { self.feed = feed }
}

/// What the program provides for its API server.
package struct GatewayHooks: Sendable {
    /// Ends the program after `POST /leave`, whose response is on its way.
    package var whenLeft: @Sendable () -> Void = {}
    /// Saves the keys, the primary first, for the next start; returns the reason of a failure,
    /// without a full stop.
    ///
    /// It may block its thread. `nil` when the program has no keyring file.
    package var saveKeys: (@Sendable ([[UInt8]]) -> String?)?

    /// Returns the absolute path of the file from which the node has its keys, if there is one.
    package var keyFile: @Sendable () -> String? = { nil }

    /// The journal of a node with a data directory.
    package var journal: JournalStore?

    package init() {}
}
