// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Decides what a member of a Serf cluster does beyond memberlist: whether members have left or
/// failed, user events, queries, and coordinates (docs/internals/serf-protocol.md).
///
/// A value without clock, sockets or system randomness. The driver (`NodeLoop`) hands in what
/// memberlist reports (`memberJoined`, `memberUpdated`, `memberGone`), user messages (`receive`),
/// the state in push/pulls (`merge`) and the time (`advance(to:)`). It carries out the outputs that
/// come back, in order.
package struct SerfParticipant: Sendable {
    package let name: MemberName
    /// The times of forgetting may change while the node runs.
    package var settings: SerfSettings
    /// How many user messages wait to be gossiped; the driver sets it before a request.
    package var queuedBroadcasts = 0
    /// Orders join and leave intents, user events, and queries.
    package internal(set) var memberClock = LamportClock()
    package internal(set) var eventClock = LamportClock()
    package internal(set) var queryClock = LamportClock()
    /// `leave(at:)` sets it for good.
    package internal(set) var isLeaving = false
    /// How much that came from the network was dropped or not passed on, by reason.
    package internal(set) var drops: [DropReason: Int] = [:]

    var table: [MemberName: SerfMember] = [:]
    /// How many members of the table have each address.
    var addresses: [Endpoint: Int] = [:]
    /// Intents about members that memberlist has not reported yet.
    var earlyIntents: [MemberName: EarlyIntent] = [:]
    var events: RecentMessages<EventContent>
    var queries: RecentMessages<UInt32>
    /// Older events are not delivered.
    var leastEventTime: UInt64 = 0
    /// `nil` until `continueEvents`.
    var continuity: EventContinuity?
    var runningQueries: [QueryKey: RunningQuery] = [:]
    var pendingAnswers: [QueryKey: PendingAnswer] = [:]
    var responsesOnHold: [HeldResponse] = []
    var relayAllowance = Allowance(perSecond: SerfLimits.relays)
    var filterAllowance = Allowance(perSecond: SerfLimits.filterWorkPerSecond)
    /// The coordinates of this node and of those that it has probed.
    package internal(set) var coordinates: CoordinateTable
    var nextReap: Instant
    var random: SplitMix64
    var outputs: [SerfOutput] = []

    /// Creates a participant that knows only itself.
    package init(_ announcement: Alive, settings: SerfSettings, seed: UInt64, at now: Instant) {
        name = announcement.node
        self.settings = settings
        events = RecentMessages(slots: settings.eventTimes, sizeLimit: SerfLimits.eventBytes)
        queries = RecentMessages(slots: settings.queryTimes, sizeLimit: SerfLimits.queries)
        coordinates = CoordinateTable(of: announcement.node)
        nextReap = now + settings.reapInterval
        random = SplitMix64(seed: seed)
        add(SerfMember(announcement: announcement, status: .alive, statusTime: 0))
    }

    /// Handles a user message of memberlist.
    package mutating func receive(_ message: [UInt8], at now: Instant) -> [SerfOutput] {
        do throws(DropReason) {
            switch try SerfMessage(message) {
            case .leave(let intent):
                try handle(intent, at: now)
                outputs.append(.broadcast(message, .intents))
            case .join(let intent):
                try handle(intent, at: now)
                outputs.append(.broadcast(message, .intents))
            case .event(let event):
                try handle(gossip: event, at: now)
                outputs.append(.broadcast(message, .events))
            case .query(let query): try handle(query, message, at: now)
            case .response(let response): try collect(response, at: now)
            case .relay(let relay): try handOn(relay, at: now)
            }
        } catch {
            count(error)
        }
        return drain()
    }

    /// When to call `advance(to:)` next.
    package var nextDeadline: Instant {
        runningQueries.values.reduce(nextReap) { min($0, $1.deadline) }
    }

    /// Does what is due at `now`; an early call does nothing.
    package mutating func advance(to now: Instant) -> [SerfOutput] {
        endQueries(at: now)
        if nextReap <= now {
            reap(at: now)
            nextReap = now + settings.reapInterval
        }
        return drain()
    }
}

// MARK: - State

extension SerfParticipant {
    /// All members that are not forgotten, this node included, by name.
    package var members: [SerfMember] { table.values.sorted { $0.name < $1.name } }
    package subscript(name: MemberName) -> SerfMember? { table[name] }
    /// The members that are alive or leaving, this node included.
    var livingCount: Int { table.values.count { $0.endedAt == nil } }
    var hasLivingPeers: Bool {
        table.values.contains { $0.status == .alive && $0.name != name }
    }

    mutating func count(_ reason: DropReason) { drops[reason, default: 0] += 1 }

    /// Takes the outputs that are handed to the driver.
    mutating func drain() -> [SerfOutput] {
        var drained: [SerfOutput] = []
        swap(&drained, &outputs)
        return drained
    }
}

/// What a `SerfParticipant` asks its driver to do, as plain data that tests can compare.
package enum SerfOutput: Equatable, Sendable {
    /// Gossip this user message as often as a membership message, unchanged.
    case broadcast([UInt8], SerfQueue)
    /// Gossip this user message, then leave memberlist: whoever hears of the end first takes it for
    /// a failure.
    case announceLeave([UInt8])
    /// Send this user message in one packet.
    case send([UInt8], to: Endpoint)
    case report(SerfChange)
    /// Hand a user event to the application.
    case event(UserEvent)
    /// After a restart, no event before this Lamport time must be delivered.
    case eventsBegin(at: UInt64)
    /// Tell the application that it will never get some user events.
    case eventsMissed
    /// Hand a query to the application, which may call `answer` once.
    case query(GossipQuery)
    /// Do this with the keyring, then call `answerKeys`.
    case changeKeys(KeyOperation, key: [UInt8], for: QueryKey)
    /// A member has received a query of this node.
    case acknowledged(QueryKey, by: MemberName)
    case answered(QueryKey, by: MemberName, [UInt8])
    /// Everybody has answered, or the time is over; `silent` names who has not.
    case queryEnded(QueryKey, silent: [MemberName])
}

/// The queues of messages to be gossiped, the most urgent first
/// (docs/internals/serf-protocol.md §18).
package enum SerfQueue: Int, Sendable, CaseIterable {
    case intents
    case queries
    case events
}

/// Why a request of the application or the operator is refused.
package enum SerfRefusal: Error, Equatable, Sendable {
    /// The encoded message would be longer than the settings allow.
    case tooLong(bytes: Int, limit: Int)
    /// So many queries of this node run already.
    case tooManyQueries(limit: Int)
    /// Gossip must catch up first, or members would drop the waiting events as too old.
    case gossipBusy
    /// The query is unknown, was answered already, or its time is over.
    case notWaiting
}
