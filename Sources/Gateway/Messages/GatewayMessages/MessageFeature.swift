// SPDX-License-Identifier: Apache-2.0

package import Counting
package import GatewayCluster
package import GatewayRequests
package import HTTPServer
package import Journal
package import Logging
package import Memberlist
package import Serf

/// A node's part in messages, calls, user events and queries, from its start to its stop.
///
/// In a Serf cluster, events and queries go by Serf's gossip, so that its agents take part;
/// otherwise by calls over lanes, which only pingd nodes have.
package final class MessageFeature: NodeFeature {
    /// How long a node that stops goes on sending the events that it has accepted.
    package static let finishTimeout: Duration = .seconds(2)

    package let feed: Feed
    /// `nil` without a data directory, like `outbox` and `consumers`.
    package let journal: JournalStore?
    package let outbox: Outbox?
    private let consumers: ConsumerQueue?
    private let access: NodeAccess
    private let admission: AccessControl
    private let calls: CallBroker
    private let keys: Idempotency
    private let receipts: DeliveryTracker
    private let receiver: OutboxReceiver
    private let events: EventOutbox
    private let gossip: SerfEventSender
    private let senders: SenderWatch
    /// The queries that wait for an application.
    private let queries: CallBroker

    package init(
        _ access: NodeAccess,
        _ feed: Feed,
        _ journal: JournalStore?,
        _ calls: CallBroker,
        _ admission: AccessControl,
        logger: Logger
    ) {
        self.access = access
        self.feed = feed
        self.journal = journal
        self.calls = calls
        self.admission = admission
        keys = Idempotency(journal)
        consumers = journal.map { ConsumerQueue($0) }
        receipts = DeliveryTracker(feed: feed)
        outbox = journal.map { [receipts] in Outbox($0, access, receipts, logger) }
        receiver = OutboxReceiver(feed, node: access.node)
        let unfinished = feed.userEvents.marks.unfinishedOutbox
        events = EventOutbox(access, journal: feed.userEvents.journal, unfinished: unfinished)
        gossip = SerfEventSender(access)
        senders = SenderWatch(access, feed)
        queries = CallBroker(expectsWorkersUntil: access.roster.startup.end)
    }

    private var responder: QueryResponder { QueryResponder(access: access, broker: queries) }

    package func add(to router: inout Router) {
        UserEventRoute(access: access, feed: feed, outbox: events, gossip: gossip, keys: keys)
            .add(to: &router)
        SubscriptionRoute(feed: feed, node: access.roster.localName).add(to: &router)
        WorkerRoute(work: .queries, broker: queries).add(to: &router)
        QueryRoute(access: access, asker: QueryAsker(access)).add(to: &router)
        SendRoute(access: access, receipts: receipts, keys: keys, outbox: outbox).add(to: &router)
        BatchRoute(access: access, keys: keys, outbox: outbox).add(to: &router)
        OutboxRoute(outbox: outbox, roster: access.roster).add(to: &router)
        BroadcastRoute(access: access, keys: keys).add(to: &router)
        MessagesRoute(feed: feed, consumers: consumers, admission: admission).add(to: &router)
        ConsumersRoute(consumers: consumers).add(to: &router)
        WorkerRoute(work: .calls, broker: calls).add(to: &router)
        CallRoute(access: access, broker: calls, admission: admission).add(to: &router)
    }

    package func add(to methods: inout PeerMethods) {
        receiver.add(to: &methods)
        methods.on(.event, feed.receiveEvents)
        let answer: CallMethod = PeerMethod.query.answered(by: responder.answer)
        methods.onStreamed(.query, access.openRequests.counting(answer))
    }

    package var readings: Readings {
        let all: [Readings] = [
            consumers?.readings ?? ConsumerQueue.noReadings, outbox?.readings ?? Outbox.noReadings,
            receipts.readings, keys.readings, calls.readings(CallBroker.callMetrics),
            receiver.readings, queries.readings(CallBroker.queryMetrics), feed.use.readings,
        ]
        return all.reduce(feed.readings, +)
    }

    /// Sends what has waited for members that are back.
    package func membersChanged() {
        outbox?.membersChanged()
        events.membersChanged()
        senders.membersChanged()
    }

    /// Follows a change that the node does not publish, such as a member that is forgotten.
    package func historyChanged() { Task { senders.membersChanged() } }

    package func start() { outbox?.start() }

    /// Has the consumers that wait look into the inbox.
    package func wakeConsumers(forPings arePings: Bool) { consumers?.wake(isPing: arePings) }

    /// Has an application answer the calls of other members.
    package var askWorker: CallMethod {
        access.openRequests.counting { [calls] in $0.reply(isShort: true, with: calls.answer) }
    }

    /// Takes the query of a member of a Serf cluster, on the gossip thread.
    package func take(_ query: GossipQuery) { responder.take(query) }

    /// `completion` gets `nil` if the node has no journal, or if the journal fails.
    package func findStuckConsumers(_ completion: @escaping @Sendable ([StuckConsumer]?) -> Void) {
        consumers?.findStuck(completion) ?? completion(nil)
    }

    /// Answers the requests that wait for a consumer's messages or for a delivery.
    package func endWaits() {
        consumers?.endWaits()
        outbox?.endWaits()
    }

    /// Refuses further events, and waits until the members that are alive have the accepted ones.
    package func finishEvents() async {
        events.end()
        gossip.end()
        let end = ContinuousClock.now + Self.finishTimeout
        await events.waitUntilSent(within: Self.finishTimeout)
        await gossip.waitUntilSent(by: end)
        await events.saveOutcome()
    }
}
