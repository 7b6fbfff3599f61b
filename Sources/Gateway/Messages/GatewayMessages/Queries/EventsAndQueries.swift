// SPDX-License-Identifier: Apache-2.0

package import Counting
package import GatewayCluster
package import HTTPServer
import Journal

/// The parts behind user events and queries: what applications send to all members, and ask them.
///
/// In a Serf cluster both go by Serf's gossip, so that its agents take part; otherwise by calls
/// over lanes, which only pingd nodes have.
package struct EventsAndQueries: NodeFeature {
    /// How long a node that stops goes on sending the events that it has accepted.
    package static let finishTimeout = Duration.seconds(2)

    private let access: NodeAccess
    private let feed: Feed
    private let keys: Idempotency
    private let outbox: EventOutbox
    private let gossip: SerfEventSender
    private let asker: QueryAsker
    /// The queries that wait for an application.
    private let queries: CallBroker

    package init(_ access: NodeAccess, _ feed: Feed, keys: Idempotency) {
        queries = CallBroker(expectsWorkersUntil: access.roster.startup.end)
        self.keys = keys
        self.access = access
        self.feed = feed
        let journal = feed.userEvents.journal
        let marks = feed.userEvents.marks
        outbox = EventOutbox(access, journal: journal, unfinished: marks.unfinishedOutbox)
        gossip = SerfEventSender(access)
        asker = QueryAsker(access)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.event, feed.receiveEvents)
        methods.on(.query, responder.answer)
    }

    package var readings: Readings { queries.readings(CallBroker.queryMetrics) }

    package func add(to routes: inout Router) {
        UserEventRoute(access: access, feed: feed, outbox: outbox, gossip: gossip, keys: keys)
            .add(to: &routes)
        WorkerRoute(work: .queries, broker: queries).add(to: &routes)
        QueryRoute(access: access, asker: asker).add(to: &routes)
    }

    /// Takes the queries of other members.
    package var responder: QueryResponder { QueryResponder(access: access, broker: queries) }

    /// Sends events to members that are back; call this when the member list changes.
    package func membersChanged() { outbox.membersChanged() }

    /// Refuses further events, and waits until the members that are alive have the accepted ones.
    package func finish() async {
        outbox.end()
        gossip.end()
        let end = ContinuousClock.now + Self.finishTimeout
        await outbox.waitUntilSent(within: Self.finishTimeout)
        await gossip.waitUntilSent(by: end)
        await outbox.saveOutcome()
    }
}
