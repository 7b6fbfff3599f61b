// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import MemberTraits

/// What a node knows of its own state; `SelfCheck` collects it.
package struct NodeFacts: Sendable {
    /// The node's place in its cluster.
    package enum JoinState: Equatable, Sendable {
        /// The node has joined, or has no cluster to join.
        case settled
        /// No member has answered, or only one with another key, label or protocol.
        case searching
        /// A member has answered, and does not list the node.
        case refused
        /// Members list the node's name at this other address.
        case listedElsewhere(String)
        /// The join list names the node itself, and has led to no other node.
        case first
        case leaving
    }

    /// By how much counters have grown.
    package struct Counts: Sendable {
        package var pauses: UInt64 = 0
        package var refutations: UInt64 = 0
        package var packetsOverrun: UInt64 = 0
        package var incompatibleMessages: UInt64 = 0
        /// Dropped packets, streams and messages, by reason.
        package var drops: [String: UInt64] = [:]
        package var refusedConnections: UInt64 = 0
        /// Connections that were closed for lack of memory.
        package var cutConnections: UInt64 = 0
        package var sentCopies: UInt64 = 0
        package var failedCopies: UInt64 = 0
        package var unstoredMessages: UInt64 = 0
        package var expiredMessages: UInt64 = 0
        package var lostAccessLines: UInt64 = 0

        package init() {}
    }

    let name: String
    package var joinState: JoinState = .settled
    /// Why the last attempt to join failed, as `ADDRESS: REASON` without a full stop.
    package var joinFailures: [String] = []
    /// The Alertmanagers that wait for this node before they notify.
    package var delayedAlertmanagers: Int = 0
    /// Whether the roster is complete.
    package var knowsMembers: Bool = true
    /// Whether many members have just joined, which loads every node.
    package var isForming: Bool = false
    /// How old these facts are, if the node was too slow to renew them.
    package var age: Duration?
    /// The bound or the announced address, if the machine does not have it any more.
    package var lostAddress: String?
    package var uptime: Duration = .zero
    package var healthScore: Int = 0
    /// Whether members have fallen silent lately, which worsens the health score as well.
    package var hasSilentMembers: Bool = false
    package var reload = ReloadState()
    /// Whether the disk for the bodies of slow visitors hangs.
    package var isBufferHanging: Bool = false
    /// The gateways that publish a service of this node, and that its rules refuse; by service.
    package var refusedGateways: [String: [String]] = [:]
    /// The tags that other members need for their verdict, and that have no room.
    package var droppedTags: [ReservedTag] = []
    /// Whether the node should hold job queues, and its tags leave no room to say so.
    package var lacksRoomForJobTag: Bool = false
    /// What is wrong with the disk of a node that has given up its queues, like `hangs`.
    package var jobDiskTrouble: String?
    /// The damaged jobs that the node has lately found on its disk.
    package var damagedJobs: Int = 0
    package var waitingMessages: UInt64 = 0
    /// The growth within `period`.
    package var counts = Counts()
    package var period: Duration = .zero
    /// The growth in the last two to four minutes; `nil` if the node is younger.
    package var latest: Counts?
    /// The growth since the cluster has formed, if that was within `period`.
    package var sinceForming: Counts?
    /// How long the certificate of the API is still valid; `nil` unless its renewal is overdue.
    package var certificateTime: Duration?
    package var certificates = CertificateFacts()
    package var openDescriptors: UInt64?
    package var maximumDescriptors: UInt64?
    /// `nil` for a node without a journal.
    package var storage: StorageFacts?
    package var traffic = TrafficFacts()
    /// For how long no job has begun or ended, in the queues where that is unusual.
    package var standstills: [(queue: String, time: Duration)] = []
    /// The job of each queue that has run for unusually long.
    package var overdueJobs: [(queue: String, id: String, worker: String?, time: Duration)] = []
    /// The queues whose workers often acknowledge too late, and how many of the latest times.
    package var lateAcknowledgements: [(queue: String, late: Int, all: Int)] = []
    package var expectations: [ServiceExpectation] = []
    package var sites = SiteFacts()
    /// What programs keep asking for with a token that the node refuses.
    package var refusedTokens: [RefusedToken] = []
    package var apiFailures: APIFailures?

    package init(name: String) { self.name = name }

    /// The findings that the node tells other members.
    package var findings: [FindingBody] { NodeRules.findings(self) }
    /// What it tells them that it could not check.
    package var unchecked: [String] { NodeRules.uncheckedWork(self) }
}

extension RefusedToken {
    func finding(at node: String) -> FindingBody {
        FindingBody(
            .tokenRefused,
            of: node,
            about: subject ?? path,
            "\(node) keeps rejecting requests to \(path): their token "
                + (isKnown ? "does not have the permission." : "is not in its file of tokens."),
            advice: "Give the program that sends them a token that permits this, or correct "
                + "http-token-file on \(node) and reload.",
            evidence: ["\(count) requests were rejected."]
        )
    }
}

/// The responses of a node's API with a status of 5xx, while they keep coming.
package struct APIFailures: Equatable, Sendable {
    package let failed: UInt64
    package let responses: UInt64
    /// The pattern of the route with the most.
    package let route: String

    package init(_ failed: UInt64, of responses: UInt64, mostAt route: String) {
        self.failed = failed
        self.responses = responses
        self.route = route
    }

    func finding(at node: String) -> FindingBody {
        FindingBody(
            .apiFailing,
            of: node,
            "The API of \(node) has failed \(failed) of \(responses) requests in the last 5 min, "
                + "most of them at \(route).",
            advice: "Read the errors that its clients get; each names its cause."
        )
    }
}

/// What waits in a node's journal.
package struct StorageFacts: Sendable {
    /// Deleted messages, and the time since the last of them became known.
    package typealias Loss = (messages: UInt64, age: Duration)
    /// A consumer without `topics` gets all messages; `idle` is `nil` if no message waits.
    package typealias Consumer = (
        name: String, topics: [String], messages: Int, idle: Duration?, loss: Loss?
    )
    /// `isFilling`: the messages take more than half of the member's share of the outbox.
    package typealias Recipient = (
        name: String, messages: Int, isFilling: Bool, age: Duration, timeLeft: Duration?,
        reason: OutboxReason
    )

    /// Why messages cannot be stored.
    package var trouble: String?
    /// Whether the disk has too little room for messages or jobs; small ones may still fit.
    package var lacksRoom: Bool = false
    /// Whether the journal has told of its consumers, unread messages and outbox.
    package var isComplete: Bool = true
    /// The messages of the inbox that wait for a reader.
    package var backlog: Int = 0
    /// Whether one of them is durable.
    package var hasDurableBacklog: Bool = true
    package var isFull: Bool = false
    /// Whether the backlog takes more than four fifths of the inbox.
    package var isNearlyFull: Bool = false
    package var deadLetters: Int = 0
    /// The messages that have lately failed their checksum.
    package var damaged: Int = 0
    package var consumers: [Consumer] = []
    /// Consumers that are absent or keep failing, with the number of messages affected.
    package var stuck: [(name: String, isAbsent: Bool, messages: Int)] = []
    /// The durable messages that no reader has fetched, by topic.
    package var unread: [(name: String?, messages: Int, idle: Duration)] = []
    /// Whether durable messages were read without a consumer since the node's start.
    package var hasHadReader: Bool = true
    package var unreadLoss: Loss?
    package var outbox: [Recipient] = []
    package var takeover: TakeoverFacts?
    /// Whether a member has had messages of this node that the journal lacks.
    package var isOutdated: Bool = false
    /// Whether `readerTimeout` deletes durable messages too.
    package var discardsAbandoned: Bool = false
    let readerTimeout: Duration

    package init(readerTimeout: Duration) { self.readerTimeout = readerTimeout }
}
