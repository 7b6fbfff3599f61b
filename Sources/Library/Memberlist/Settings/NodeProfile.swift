// SPDX-License-Identifier: Apache-2.0

import Membership

/// The timings and counts of a node, with memberlist's three sets of defaults (protocol §16).
extension NodeSettings {
    /// memberlist's timings, counts and multipliers: how fast and how thorough a node is.
    ///
    /// Start with one of the three profiles, and change what must be different:
    ///
    /// ```swift
    /// settings.profile = .wan
    /// settings.profile.probeInterval = .seconds(2)
    /// ```
    ///
    /// Durations are at most a day, counts and multipliers at most 1,000.
    public struct Profile: Sendable, Equatable {
        // MARK: Failure detection

        /// The time between two probes (memberlist's ProbeInterval): 1 s, WAN 5 s.
        ///
        /// With zero this node probes no member, and finds none dead.
        public var probeInterval: Duration
        /// How long to wait for the answer to a ping before other members are asked to ping
        /// (ProbeTimeout): 500 ms, WAN 3 s, local 200 ms; not longer than ``probeInterval``.
        public var probeTimeout: Duration
        /// How many members are asked to ping one that does not answer (IndirectChecks): 3, local
        /// 1.
        public var indirectChecks: Int
        /// The limit of the node's health score, which is below it (AwarenessMaxMultiplier): 8; at
        /// least 1.
        ///
        /// A node in poor health makes its probes longer by up to this factor.
        public var awarenessMaxMultiplier: Int
        /// How long a suspect member has to refute, in probe intervals, times the logarithm of the
        /// cluster's size (SuspicionMult): 4, WAN 6, local 3; at least 1.
        public var suspicionMult: Int
        /// The factor by which that time is longer while no other member confirms the suspicion
        /// (SuspicionMaxTimeoutMult): 6; at least 1.
        public var suspicionMaxTimeoutMult: Int

        // MARK: Dissemination

        /// The time between two rounds of gossip (GossipInterval): 200 ms, WAN 500 ms, local 100
        /// ms.
        ///
        /// With zero, changes travel only in the packets of probes.
        public var gossipInterval: Duration
        /// How many members each round of gossip goes to (GossipNodes): 3, WAN 4.
        ///
        /// Zero has the same effect as a zero ``gossipInterval``.
        public var gossipNodes: Int
        /// How long gossip still goes to a dead member, before the node forgets it
        /// (GossipToTheDeadTime): 30 s, WAN 60 s, local 15 s.
        public var gossipToTheDeadTime: Duration
        /// How often each change is sent, times the logarithm of the cluster's size
        /// (RetransmitMult): 4, local 2; at least 1.
        ///
        /// A Serf cluster of up to 99 members counts as one of 100, so that no member misses a
        /// change, unless one round of gossip reaches them all.
        public var retransmitMult: Int
        /// How long a dead member keeps its name from a node at another address.
        ///
        /// memberlist has no such setting.
        private let takeoverTime: Duration
        /// The time between two exchanges of the whole member table (PushPullInterval): 30 s, WAN
        /// 60 s, local 15 s.
        ///
        /// It is longer in clusters of more than 32 members. With zero the node exchanges tables
        /// only when it joins.
        public var pushPullInterval: Duration

        // MARK: Streams

        /// The time for a stream to connect and to be answered (TCPTimeout): 10 s, WAN 30 s, local
        /// 1 s.
        public var tcpTimeout: Duration

        /// For machines that share a network (memberlist's DefaultLANConfig).
        public static let lan = Self(.lan, tcpTimeout: .seconds(10))
        /// For machines that are far apart (memberlist's DefaultWANConfig).
        public static let wan = Self(.wan, tcpTimeout: .seconds(30))
        /// For nodes on one machine (memberlist's DefaultLocalConfig).
        public static let local = Self(.local, tcpTimeout: .seconds(1))

        private init(_ settings: MembershipSettings, tcpTimeout: Duration) {
            probeInterval = settings.probeInterval
            probeTimeout = settings.probeTimeout
            indirectChecks = settings.indirectChecks
            awarenessMaxMultiplier = settings.awarenessMaxMultiplier
            suspicionMult = settings.suspicionMult
            suspicionMaxTimeoutMult = settings.suspicionMaxTimeoutMult
            gossipInterval = settings.gossipInterval
            gossipNodes = settings.gossipNodes
            gossipToTheDeadTime = settings.gossipToTheDeadTime
            retransmitMult = settings.retransmitMult
            pushPullInterval = settings.pushPullInterval
            takeoverTime = settings.takeoverTime
            self.tcpTimeout = tcpTimeout
        }

        /// Copies everything but `tcpTimeout` into the settings of the member table.
        func apply(to settings: inout MembershipSettings) {
            settings.probeInterval = probeInterval
            settings.probeTimeout = probeTimeout
            settings.indirectChecks = indirectChecks
            settings.awarenessMaxMultiplier = awarenessMaxMultiplier
            settings.suspicionMult = suspicionMult
            settings.suspicionMaxTimeoutMult = suspicionMaxTimeoutMult
            settings.gossipInterval = gossipInterval
            settings.gossipNodes = gossipNodes
            settings.gossipToTheDeadTime = gossipToTheDeadTime
            settings.retransmitMult = retransmitMult
            settings.pushPullInterval = pushPullInterval
            settings.takeoverTime = takeoverTime
        }
    }
}
