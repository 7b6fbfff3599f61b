// SPDX-License-Identifier: Apache-2.0

import DNS
import JSONText
import Memberlist

/// Who the node is, and whom it joins.
enum IdentitySettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("name", \.node.name, .line("name", limitBytes: 255))
            .help("The node's name, which must be unique in the cluster. (default: the hostname)"),
        Setting("bind", \.bind, .value("addr:port", AddressText.bound))
            .help("Address and port for gossip, over UDP and TCP. (default: 0.0.0.0:7946)"),
        Setting("advertise", \.advertise, .optional(.value("addr:port", AddressText.advertised)))
            .help(
                "The gossip address that other members use to reach this node. (default: detected "
                    + "automatically)"
            ),
        Setting("join", \.joinList, .list("addr", JoinList.init))
            .help(
                "Gossip address of a node to join, like 10.0.0.1 or seed.example:7946; repeatable, "
                    + "or separated by commas. The port defaults to that of --bind. pingd retries "
                    + "until a node responds. PINGD_JOIN also accepts an invitation from pingctl "
                    + "invite."
            ),
        Setting("join-once", \.joinOnce, .on)
            .help("Try to join once, and exit with 1 if no node responds."),
        Setting("discover", \.discover, .optional(.value("name", cluster)))
            .help(
                "Join all nodes on the local network that have the same --discover name. They are "
                    + "found by multicast DNS, as with serf agent -discover."
            ),
    ]

    private static func cluster(_ text: String) throws(SettingError) -> String {
        let name = try PlainText.line(text, limitBytes: ClusterService.nameBytes)
        guard ClusterService(cluster: name) != nil else {
            throw SettingError(
                "\(text.quoted) is not valid",
                nextStep: "use 1 to 57 bytes, or a domain like test.example.org"
            )
        }
        return name
    }
}

/// What all nodes of a cluster have in common, and the node's tags.
enum ClusterSettingGroup: SettingGroup {
    static let settings: [Setting] = [
        Setting("profile", \.profile, .choice("profile"))
            .help("Timing profile: lan, wan or local. (default: lan)"),
        Setting("meta", \.tags, tags).reloadable(by: .tags)
            .help("Tag of this node that all members see; repeatable, up to 512 bytes in total."),
        Setting("label", \.node.label, .value("text", label, text: { _ in "" }))
            .help("Name of the cluster. Only nodes with the same label talk to each other."),
        Setting("key", \.key, .optional(.value("base64", KeyText.key)))
            .reloadable(by: .keys)
            .help(
                "The cluster's encryption key: 16, 24 or 32 bytes in base64. Other users of the "
                    + "machine can see flags, so prefer PINGD_KEY. (default: a generated key, "
                    + "shared by this user's nodes on this machine)"
            ),
        Setting("keyring", \.keyring, keyring)
            .reloadable(by: .keys)
            .help(
                "File with one key or a JSON array of keys, readable only by its owner and group. "
                    + "The first key encrypts, and all keys decrypt. If the file does not exist, "
                    + "it is created from --key. If it does, --key must be one of its current or "
                    + "previous keys. (default: keyring in --data-dir)"
            ),
        Setting("gossip-insecure", \.isGossipInsecure, .on)
            .help(
                "Join a Go or Serf cluster that has no key. Anyone who can reach the gossip port "
                    + "can then become a member, and send and receive messages. Proxied traffic, "
                    + "jobs, calls and certificates still require the key."
            ),
    ]

    private static func label(_ text: String) throws(SettingError) -> [UInt8] {
        // memberlist's `LabelMaxSize` (protocol §5.1).
        guard text.utf8.count <= 255 else { throw .tooLong(text, limit: 255) }
        return Array(text.utf8)
    }

    /// `prepareKeys()` reads the file, whose default depends on other settings.
    private static let keyring = SettingKind<[[UInt8]]>(valueName: "file", read: { _, _ in [] })

    private static let tags: SettingKind<[UInt8]> = .map(
        "key=value",
        like: "zone=1a",
        commas: .beforeKeys,
        keys: .init { $0 },
        TagMetadata.metadata
    )
}

/// What the node sends to the other members, and what it accepts from them.
enum ProtocolSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("serf", \.serf, .on)
            .help(
                "Join a Serf cluster as a full member: with Serf's tags, events, queries, "
                    + "keys and leave messages."
            ),
        Setting("relay-broadcasts", \.node.relaysBroadcasts, .on)
            .help(
                "Rebroadcast each new UDP message to the members that are not pingd. Use this with "
                    + "applications whose members repeat each other's broadcasts. Alertmanager's "
                    + "messages are always rebroadcast."
            ),
        Setting("protocol-version", \.node.protocolVersion, .number(1...5))
            .help("Version of memberlist's protocol to use, 1 to 5. (default: 2)"),
        Setting("delegate-protocol-min", \.node.delegateVersions.min, .number(0...255))
            .help(
                "Lowest supported version of the delegate protocol, which the application runs on "
                    + "top of memberlist. (default: 0)"
            ),
        Setting("delegate-protocol-max", \.node.delegateVersions.max, .number(0...255))
            .help("Highest supported version of the delegate protocol. (default: 0)"),
        Setting("delegate-protocol-version", \.node.delegateVersions.current, .number(0...255))
            .help("Version of the delegate protocol that this node uses. (default: 0)"),
        Setting("cidrs-allowed", \.node.cidrsAllowed, .list("cidr") { $0 }).permitting
            .help(
                "Allow only members in this network, like 10.0.0.0/8; repeatable. (default: any)"
            ),
        Setting("require-node-names", \.node.requireNodeNames, .on).ofProfile
            .help("Never contact a node whose name is unknown; write join addresses as NAME/ADDR."),
        Setting("skip-inbound-label-check", \.node.skipInboundLabelCheck, .on).ofProfile
            .help(
                "Accept messages without the label, for when a proxy in front of this node strips "
                    + "it."
            ),
        Setting("no-verify-incoming", \.node.verifyIncoming, .off)
            .help(
                "Accept unencrypted gossip even though keys are set. Use this while enabling "
                    + "encryption in a running cluster."
            ),
        Setting("no-verify-outgoing", \.node.verifyOutgoing, .off)
            .help(
                "Send unencrypted gossip even though keys are set. Use this while enabling "
                    + "encryption in a running cluster."
            ),
        Setting("no-compression", \.node.compression, .off)
            .help("Do not compress sent messages. Compressed ones are still accepted."),
        Setting("no-lanes", \.node.lanes, .off)
            .help(
                "Do not keep lanes (persistent connections) to other pingd nodes; use a new "
                    + "connection for each message."
            ),
        Setting("detours", \.node.detours, .choice("when"))
            .help(
                "When to work around a member that this node cannot connect to, by having it "
                    + "connect back or by relaying through a third member: auto (if the two have "
                    + "had a direct lane since both started), always or never. (default: auto)"
            ),
        Setting("no-lane-relay", \.node.relaysLanes, .off)
            .help("Do not relay other members' detours."),
    ]
}

/// Timings, counts and sizes, which most clusters leave to the profile.
enum TuningSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("probe-interval", \.node.profile.probeInterval, .time).ofProfile
            .help("Interval between probes of members; 0s disables probing."),
        Setting("probe-timeout", \.node.profile.probeTimeout, .time).ofProfile
            .help("How long to wait for the response to a probe; at most --probe-interval."),
        Setting("indirect-checks", \.node.profile.indirectChecks, .count).ofProfile
            .help("Number of other members that are asked to probe an unresponsive member."),
        Setting("no-crash-detection", \.node.detectsCrashes, .off)
            .help(
                "Do not declare a pingd member dead immediately when its port refuses connections. "
                    + "Wait for the suspicion timeout instead, as for an unresponsive member."
            ),
        Setting("disable-tcp-pings", \.node.disableTcpPings, .on).ofProfile
            .help("Do not fall back to TCP when a member does not respond over UDP."),
        Setting(
            "disable-tcp-pings-for-node",
            \.node.disableTcpPingsForNode,
            .list("name") { Set($0) }
        )
        .help("Do not fall back to TCP for this member; repeatable."),
        Setting("awareness-max-multiplier", \.node.profile.awarenessMaxMultiplier, .count).ofProfile
            .help(
                "Maximum factor by which this node extends its probe timeouts while it is "
                    + "overloaded itself."
            ),
        Setting("suspicion-mult", \.node.profile.suspicionMult, .count).ofProfile
            .help(
                "Multiplier for the suspicion timeout. Higher values wait longer before a "
                    + "suspect member is declared dead."
            ),
        Setting("suspicion-max-timeout-mult", \.node.profile.suspicionMaxTimeoutMult, .count)
            .ofProfile
            .help(
                "Factor by which the suspicion timeout is extended until other members confirm the "
                    + "suspicion."
            ),
        Setting("gossip-interval", \.node.profile.gossipInterval, .time).ofProfile
            .help("Interval between gossip rounds; 0s disables gossip."),
        Setting("gossip-nodes", \.node.profile.gossipNodes, .count).ofProfile
            .help("Number of members to gossip to in each round."),
        Setting("gossip-to-the-dead-time", \.node.profile.gossipToTheDeadTime, .time).ofProfile
            .help(
                "How long dead members still receive gossip, so that they can refute their death."
            ),
        Setting("retransmit-mult", \.node.profile.retransmitMult, .count).ofProfile
            .help(
                "Multiplier for how many times each update is gossiped. The number grows with the "
                    + "size of the cluster."
            ),
        Setting("push-pull-interval", \.node.profile.pushPullInterval, .time).ofProfile
            .help("Interval between exchanges of the full member list; 0s disables them."),
        Setting("tcp-timeout", \.node.profile.tcpTimeout, .time).ofProfile
            .help("Timeout for connecting to a member, and for each exchange over TCP."),
        Setting("dead-node-reclaim-time", \.node.deadNodeReclaimTime, .time).ofProfile
            .help(
                "How long a member must be dead before another address can take over its name "
                    + "without a check. With 0s, the member must have been dead for 5s, and its "
                    + "old address must not respond. (default: 0s)"
            ),
        Setting("reconnect-timeout", \.node.reconnectTimeout, .time).ofProfile
            .help(
                "How long this node keeps trying to reconnect to a dead member; 0s disables it. "
                    + "(default: 24h)"
            ),
        Setting("udp-buffer-size", \.node.udpBufferSize, .size()).ofProfile
            .help("Maximum size of a UDP packet, in bytes. (default: 1400)"),
        Setting("receive-buffer-bytes", \.node.receiveBufferBytes, .size()).ofProfile
            .help("Size of the socket's receive buffer, in bytes. (default: 2097152)"),
        Setting("send-buffer-bytes", \.node.sendBufferBytes, .optional(.size())).ofProfile
            .help("Size of the socket's send buffer, in bytes. (default: the system's)"),
    ]
}
