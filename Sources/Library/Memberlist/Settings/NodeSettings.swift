// SPDX-License-Identifier: Apache-2.0

import Membership
import Messaging
public import Metrics
import Wire

/// The settings of a node, fixed when it starts.
///
/// The names and defaults are those of memberlist's `Config`. Four of its fields are missing:
/// DNSConfigPath, because the system's resolver is used; Transport; LogOutput, because
/// ``Node/start(_:logger:)`` takes a logger; and MsgpackUseNewTimeFormat, because no message has a
/// time. If a value is out of range, or values contradict each other, the start fails with
/// ``NodeStartError/impossible(_:)``.
public struct NodeSettings: Sendable {
    // MARK: Identity

    /// The node's name: unique in the cluster, and not empty.
    public var name: String
    /// The address to listen on, an IP literal.
    ///
    /// `::` stands for every interface by IPv6 and IPv4, and `0.0.0.0` for every interface by IPv4;
    /// it includes IPv6 if the node advertises an IPv6 address.
    public var bindAddress = "0.0.0.0"
    /// The port for packets and streams.
    ///
    /// With 0 the system chooses one.
    public var bindPort: UInt16 = 7946
    /// The address that other members use, an IP literal.
    ///
    /// With `nil` it is the address to listen on. If that is every interface, it is a private
    /// address of the one with the default route (protocol §15.1). On a machine without a private
    /// address, a node that accepts only encrypted gossip uses its public one.
    public var advertiseAddress: String?
    /// The port that other members use; `nil` for the port that the node listens on.
    public var advertisePort: UInt16?
    /// At most 512 bytes that every member gets to know.
    public var metadata: [UInt8] = []
    /// Whether to contact a node only if its name is known (RequireNodeNames).
    ///
    /// Join addresses must then have the form `name/host`, and a ping, also one for another member,
    /// must name its target.
    public var requireNodeNames: Bool = MembershipSettings.lan.requireNodeNames

    // MARK: Timings

    /// How fast and how thorough the node is.
    public var profile = Profile.lan
    /// How long a member must be dead before a node at another address may take its name
    /// (DeadNodeReclaimTime).
    ///
    /// At most a day. With zero no node may.
    public var deadNodeReclaimTime: Duration = MembershipSettings.lan.deadNodeReclaimTime
    /// How long the node goes on looking for a member that died.
    ///
    /// Now and then it asks at the member's last address whether the member lives. So the halves of
    /// a network that was cut find each other again. At most 30 days. With zero the node never
    /// asks. memberlist has no such setting; the default is that of Serf.
    public var reconnectTimeout: Duration = MembershipSettings.lan.reconnectTimeout
    /// Whether to leave out the ping over a stream when a member does not answer packets
    /// (DisableTcpPings).
    public var disableTcpPings: Bool = MembershipSettings.lan.disableTcpPings
    /// The names of members that are never pinged over a stream (DisableTcpPingsForNode).
    public var disableTcpPingsForNode: Set<String> = []

    // MARK: Who may take part

    /// At most 255 bytes, or none.
    ///
    /// Nodes with different labels cannot communicate.
    public var label: [UInt8] = []
    /// Whether an outer layer removes the labels of what this node receives
    /// (SkipInboundLabelCheck).
    ///
    /// Packets and streams that still have a label are then dropped.
    public var skipInboundLabelCheck = false
    /// Networks that members may be in, like `10.0.0.0/8` (CIDRsAllowed).
    ///
    /// Empty for any. A mapped IPv4 address counts as IPv4. The node's own address must be in one.
    public var cidrsAllowed: [String] = []
    /// Encryption keys of 16, 24 or 32 bytes (AES-128, AES-192, AES-256).
    ///
    /// The first encrypts, and all decrypt. The keys can be changed while the node runs. The start
    /// fails without a key, unless you set ``allowsPlaintext``.
    public var keys: [[UInt8]] = []
    /// Whether the node may start without ``keys``.
    ///
    /// Anyone who reaches its port can then join the cluster, and read and send its messages.
    public var allowsPlaintext: Bool = false
    /// Whether to refuse what is not encrypted, if there are keys (GossipVerifyIncoming).
    ///
    /// Set this to `false` only while a cluster moves to encryption.
    public var verifyIncoming = true
    /// Whether to encrypt what the node sends, if there are keys (GossipVerifyOutgoing).
    ///
    /// Set this to `false` only while a cluster moves to encryption.
    public var verifyOutgoing = true

    // MARK: Protocol

    /// Whether to compress what the node sends (EnableCompression).
    ///
    /// Compressed messages are always understood.
    public var compression = true
    /// The version of the gossip protocol that the node speaks, 1 to 5 (memberlist's
    /// ProtocolVersion).
    ///
    /// The node understands and announces all five. Version 1 pads what it encrypts, and expects
    /// every member to listen on this node's port. Features of the versions 3 to 5 are used with
    /// every member that announces them.
    public var protocolVersion: UInt8 = MembershipSettings.lan.protocolVersion
    /// The versions of the application's own protocol (memberlist's DelegateProtocolMin,
    /// DelegateProtocolMax and DelegateProtocolVersion).
    ///
    /// Members with incompatible versions refuse to merge (protocol §7).
    public var delegateVersions = Member.Versions(min: 0, max: 0, current: 0)
    /// Whether to pass each new message that arrives in a packet on to the members without lanes.
    ///
    /// Set this in the cluster of a program whose members repeat each other's broadcasts. Otherwise
    /// this node uses up their transmissions. A packet does not tell whether its message was meant
    /// for all members or for one. Broadcasts of Alertmanager are passed on without this setting.
    public var relaysBroadcasts: Bool = false

    // MARK: Sizes

    /// The size of a packet in bytes, without the headers of IP and UDP (UDPBufferSize).
    ///
    /// At least what the node's announcement needs, at most 65,507.
    public var udpBufferSize: Int = MembershipSettings.lan.udpBufferSize
    /// The size of the system's buffer for received packets, at least 4,096 bytes.
    ///
    /// If the system refuses the size, the node asks for half of it, and so on.
    public var receiveBufferBytes = 2 * 1_024 * 1_024
    /// The size of the system's buffer for packets to send; `nil` for the system's default.
    public var sendBufferBytes: Int?
    /// How many elements the reader of a ``Subscription`` may leave unread before the sequence
    /// ends; at least 1.
    ///
    /// memberlist's HandoffQueueDepth, 1,024 there, limits the messages for its one reader.
    public var handoffQueueDepth = 4_096

    // MARK: Joining

    /// Addresses to join in the background, each `[name/]host[:port]`.
    ///
    /// The node tries again until one answers. All nodes may have the same list, with themselves in
    /// it: the first of them is ready alone (``Node/Readiness-swift.struct/isFirst``).
    public var join: [String] = []
    /// How often to dial the addresses of ``join`` at which no member is alive.
    ///
    /// That heals a split cluster. The pause grows in a large cluster. Zero turns it off.
    public var rejoinInterval = Duration.seconds(60)
    /// Whether a join fails if the member does not list this node afterwards.
    ///
    /// A member that refuses a node does not say so, and answers with its members all the same.
    /// With this setting the node asks for the member's table again, for up to two seconds, before
    /// it merges that answer.
    public var confirmsJoins: Bool = false
    /// Whether to tell Serf agents that the node leaves, before it does.
    ///
    /// Serf, and so Consul and Nomad, take a plain memberlist leave for a failure. With this
    /// setting ``Node/leave(timeout:)`` first gossips Serf's intent to leave, and `serf members`
    /// shows the node as *left*. The intent needs the cluster's Lamport time, which the node reads
    /// from the messages of Serf agents. Members without Serf receive the intent as a message.
    public var announcesLeaveToSerf = false
    /// Whether to be a full member of a Serf cluster, with its user events and queries.
    ///
    /// The node then passes Serf's messages on, and keeps them from ``Node/messages``. Turning this
    /// on also sets ``announcesLeaveToSerf``, and the ``delegateVersions`` that Serf requires. See
    /// <doc:EventsAndQueries>.
    public var speaksSerf = false {
        didSet { if speaksSerf { (announcesLeaveToSerf, delegateVersions) = (true, .serf) } }
    }

    // MARK: Lanes

    /// Whether to use lanes with the members that have them, and to announce that in the metadata.
    ///
    /// A lane is one lasting connection between two nodes, on which they confirm messages to each
    /// other. Confirmed messages and calls need it on both sides: <doc:ConfirmedMessagesAndCalls>.
    /// Members without lanes, such as all of Go's memberlist, notice nothing.
    ///
    /// The announcement adds `"pingd":{"v":1}` to metadata that is empty, or that is a JSON object
    /// without a member `pingd`, if the result fits in 512 bytes. It is off by default because the
    /// metadata belongs to the application.
    public var lanes = false
    /// The threads that carry lanes, messages and calls, at least 1; each member belongs to one.
    package var trafficThreads: Int = 1
    /// Whether to find out within about a second that a member with lanes has crashed.
    ///
    /// It needs ``lanes``. The node keeps a lane to two members. If a lane ends, and the member's
    /// port then refuses this node and others, the member is declared dead without a suspicion.
    /// Messages and calls that name it are still taken for as long as a suspicion would have
    /// lasted, and arrive if it starts again.
    public var detectsCrashes: Bool = true
    /// Which members are reached by another route when this node cannot connect to them.
    ///
    /// It needs ``lanes``. ``Delivery/detour`` names the third member that a message went through.
    public var detours: DetourPolicy = .auto
    /// Whether this node passes on the lanes of two other members that cannot reach each other.
    public var relaysLanes: Bool = true

    // MARK: The application and its metrics

    /// Decisions that the application takes part in (memberlist's delegates).
    public var hooks = NodeHooks()
    /// Labels that are added to every metric of the node (memberlist's MetricLabels).
    public var metricLabels: [String: String] = [:]
    /// How often the length of the broadcast queue is sampled (memberlist's QueueCheckInterval).
    ///
    /// With zero it is never sampled.
    public var queueCheckInterval = Duration.seconds(30)
    /// The backend for metrics; `nil` for the one that `MetricsSystem` was bootstrapped with.
    public var metricsFactory: (any MetricsFactory)?

    /// memberlist's defaults for machines that share a network.
    public init(name: String) { self.name = name }
}

extension NodeSettings {
    /// Whether a node with keys neither sends nor accepts unencrypted gossip.
    package var requiresEncryption: Bool { verifyIncoming && verifyOutgoing }

    /// The metadata with which the node starts.
    var announcedMetadata: [UInt8] { announced(metadata) }

    /// Adds to `metadata` that the node has lanes, if it has and there is room.
    func announced(_ metadata: [UInt8]) -> [UInt8] {
        guard lanes else { return metadata }
        return LaneCapability.adding(to: metadata, limit: WireLimits.metadataBytes)
    }
}
