// SPDX-License-Identifier: Apache-2.0

package import Journal
package import Memberlist
package import PrometheusText

/// The parts of a gateway that a program makes before its node.
///
/// The node's settings lead to them, so that they miss no event, call or metric.
package struct GatewayParts: Sendable {
    package let feed: Feed
    package var history = MemberHistory()
    package var calls = CallBroker()
    package var serf = SerfLink()
    /// `nil` for a node that relays no requests to an application.
    package var proxy: ProxyService?
    package var metrics = MetricsRegistry.forNode()
    package var hooks = GatewayHooks()

    package init(feed: Feed) { self.feed = feed }

    /// Has a node with these settings tell these parts what it hears, from its start on.
    ///
    /// Set all parts before.
    package func attach(to settings: inout NodeSettings) {
        let memory = hooks.journal.map { MemberMemory($0) }
        settings.news = { [feed, history, serf] news in
            memory?.hear(news)
            history.hear(news)
            if case .serf(let output) = news { serf.hear(output) }
            feed.hear(news)
        }
        settings.acknowledgesMessages = feed.acknowledgesMessages
        settings.acceptedBefore = { [feed] in feed.accepted(of: $0) }
        settings.nextSerfEventTime = feed.userEvents.marks.nextSerfTime
        settings.metricsFactory = metrics
        for (method, handler) in [
            (PeerMethod.deliver, feed.receiveBatch), (.event, feed.receiveEvents),
        ] as [(PeerMethod, PeerMethod.Handler)] {
            settings.serve(method.name, method.answer(with: handler))
        }
        if let proxy { settings.methods[PeerMethod.proxy.name] = { proxy.take($0) } }
        settings.serveOthers(calls.answer)
    }
}

/// What the program provides for its gateway.
package struct GatewayHooks: Sendable {
    /// Ends the program after `POST /leave`, whose response is on its way.
    package var whenLeft: @Sendable () -> Void = {}
    /// Saves the keys, the primary first, for the next start; returns the reason of a failure,
    /// without a full stop.
    ///
    /// It may block its thread. `nil` when the program has no keyring file.
    package var saveKeys: (@Sendable ([[UInt8]]) -> String?)?

    /// The journal of a node with a data directory.
    package var journal: JournalStore?

    package init() {}
}
