// SPDX-License-Identifier: Apache-2.0

import JSONText
import MemberAddresses
import Membership
import Reactor
import Wire
import WireSecurity

/// Checks the settings before a node starts; pingd checks its flags the same way.
extension NodeSettings {
    /// The longest name in bytes; with a longer one, an alive message may not fit into a packet.
    static let nameLimit = 256
    /// memberlist's ProtocolVersionMin and ProtocolVersionMax (protocol §7).
    static let protocolVersions: ClosedRange<UInt8> = 1...5

    /// Checks the settings as far as that is possible without a socket.
    func validate() throws(NodeStartError) {
        guard !name.isEmpty, name.utf8.count <= Self.nameLimit else { throw .invalidName }
        let limit = MembershipSettings.maximumMetadata
        guard metadata.count <= limit else {
            throw .metadataTooLarge(bytes: metadata.count, limit: limit)
        }
        guard label.count <= WireLimits.labelBytes else {
            throw .labelTooLong(bytes: label.count, limit: WireLimits.labelBytes)
        }
        guard Self.protocolVersions.contains(protocolVersion) else {
            throw .invalidProtocolVersion(protocolVersion)
        }
        let delegate = delegateVersions
        guard delegate.min <= delegate.current, delegate.current <= delegate.max else {
            throw .invalidDelegateVersions(delegate)
        }
        _ = try keyring()
        if let impossibleSetting { throw .impossible(impossibleSetting) }
        guard !keys.isEmpty || allowsPlaintext else {
            let sentence: String =
                "the node has no key, so anyone could join it; give it the key of its cluster, or "
                + "set allowsPlaintext"
            throw .impossible(
                ImpossibleSetting(names: ["keys", "allowsPlaintext"], sentence: sentence)
            )
        }
    }

    func keyring() throws(NodeStartError) -> Keyring {
        do {
            return try Keyring(keys)
        } catch {
            switch error {
            case .invalidLength(let bytes): throw .invalidKeyLength(bytes: bytes)
            // Only a change of the ring throws these.
            case .unknownKey, .primaryKey: return Keyring()
            }
        }
    }
}

extension NodeSettings {
    /// The longest duration; sums and products of a few such durations do not overflow a clock.
    static let longestDuration = Duration.seconds(86_400)
    static let longestReconnectTimeout = Duration.seconds(30 * 86_400)
    static let largestCount = 1_000
    /// The largest payload of a UDP datagram over IPv4.
    static let largestPacket = 65_507
    /// Linux rounds smaller buffers up, and refuses larger ones.
    static let socketBuffers = 4_096...(1 << 30)
    static let handoffQueueDepths = 1...(1 << 20)

    /// The first setting of protocol §16 that is out of range; `nil` if all are possible.
    package var impossibleSetting: ImpossibleSetting? {
        impossibleDuration ?? impossibleReconnectTimeout ?? impossibleProbe ?? impossibleCount
            ?? impossibleBuffer
            ?? impossibleNetwork ?? impossibleName
    }

    private var impossibleDuration: ImpossibleSetting? {
        let durations: [(String, Duration, mayBeZero: Bool)] = [
            ("probeInterval", profile.probeInterval, true),
            ("probeTimeout", profile.probeTimeout, false),
            ("gossipInterval", profile.gossipInterval, true),
            ("gossipToTheDeadTime", profile.gossipToTheDeadTime, true),
            ("pushPullInterval", profile.pushPullInterval, true),
            ("tcpTimeout", profile.tcpTimeout, false),
            ("deadNodeReclaimTime", deadNodeReclaimTime, true),
            ("rejoinInterval", rejoinInterval, true),
            ("queueCheckInterval", queueCheckInterval, true),
        ]
        for (name, value, mayBeZero) in durations {
            let isPossible =
                value == .zero
                ? mayBeZero : (.milliseconds(1)...Self.longestDuration).contains(value)
            guard !isPossible else { continue }
            return ImpossibleSetting(
                names: [name],
                sentence: "\(value) is out of range; use \(mayBeZero ? "0, or " : "")1 ms to 24 h"
            )
        }
        return nil
    }

    private var impossibleReconnectTimeout: ImpossibleSetting? {
        guard !(.zero...Self.longestReconnectTimeout).contains(reconnectTimeout) else { return nil }
        return ImpossibleSetting(
            names: ["reconnectTimeout"],
            sentence: "\(reconnectTimeout) is out of range; use 0 to 720 h"
        )
    }

    private var impossibleProbe: ImpossibleSetting? {
        let timeout = profile.probeTimeout
        let interval = profile.probeInterval
        guard interval > .zero, timeout > interval else { return nil }
        return ImpossibleSetting(
            names: ["probeTimeout", "probeInterval"],
            sentence: "the probe timeout (\(timeout)) is longer than the probe interval "
                + "(\(interval)); make it shorter"
        )
    }

    private var impossibleCount: ImpossibleSetting? {
        let counts: [(String, Int, ClosedRange<Int>)] = [
            ("indirectChecks", profile.indirectChecks, 0...Self.largestCount),
            ("awarenessMaxMultiplier", profile.awarenessMaxMultiplier, 1...Self.largestCount),
            ("suspicionMult", profile.suspicionMult, 1...Self.largestCount),
            ("suspicionMaxTimeoutMult", profile.suspicionMaxTimeoutMult, 1...Self.largestCount),
            ("gossipNodes", profile.gossipNodes, 0...Self.largestCount),
            ("retransmitMult", profile.retransmitMult, 1...Self.largestCount),
            ("handoffQueueDepth", handoffQueueDepth, Self.handoffQueueDepths),
            ("receiveBufferBytes", receiveBufferBytes, Self.socketBuffers),
            (
                "sendBufferBytes", sendBufferBytes ?? Self.socketBuffers.lowerBound,
                Self.socketBuffers
            ),
        ]
        return counts.first { !$0.2.contains($0.1) }.map { name, value, range in
            ImpossibleSetting(
                names: [name],
                sentence: "\(value) is out of range; use \(range.lowerBound) to \(range.upperBound)"
            )
        }
    }

    /// A packet must have room for the node's own announcement (protocol §5.7).
    private var impossibleBuffer: ImpossibleSetting? {
        let announcement = Alive(
            incarnation: Incarnation(rawValue: .max),
            node: MemberName(name),
            endpoint: Endpoint(address: AddressBytes(ipv6High: .max, low: .max), port: .max),
            metadata: announcedMetadata,
            versions: membershipSettings.versions
        )
        // The overhead of encryption: padded for version 1, otherwise without padding.
        let envelope = keys.isEmpty && allowsPlaintext ? 0 : protocolVersion == 1 ? 45 : 29
        let labelHeader = label.isEmpty ? 0 : 2 + label.count
        let least =
            Message.alive(announcement).encoded().count + Compound.headerBytes
            + Compound.partOverheadBytes + Checksum.headerBytes + labelHeader + envelope
        guard !(least...Self.largestPacket).contains(udpBufferSize) else { return nil }
        return ImpossibleSetting(
            names: ["udpBufferSize"],
            sentence: "packets of \(udpBufferSize) bytes are out of range; with this name, "
                + "metadata, label and key use \(least) to \(Self.largestPacket)"
        )
    }

    private var impossibleNetwork: ImpossibleSetting? {
        cidrsAllowed.first { NetworkPrefix(cidr: $0) == nil }.map { text in
            ImpossibleSetting(
                names: ["cidrsAllowed"],
                sentence: "\(Self.quoted(text)) is not a network; "
                    + "write it like 10.0.0.0/8 or fd00::/8"
            )
        }
    }

    /// The first 80 characters in quotes, control characters escaped.
    private static func quoted(_ text: String) -> String {
        "\"\(PrintableText.escaping(String(text.prefix(80))))\""
    }

    private var impossibleName: ImpossibleSetting? {
        if advertisePort == 0 {
            return ImpossibleSetting(
                names: ["advertisePort"],
                sentence: "other members cannot connect to port 0; leave it out to advertise the "
                    + "bound port"
            )
        }
        guard requireNodeNames, let nameless = join.first(where: { !$0.contains("/") }) else {
            return nil
        }
        return ImpossibleSetting(
            names: ["join", "requireNodeNames"],
            sentence: "\(Self.quoted(nameless)) has no node name, which is required; write it like "
                + "name/host:7946"
        )
    }
}

extension NodeSettings {
    /// The settings of the member table, except those that depend on the bound sockets.
    var membershipSettings: MembershipSettings {
        var membership = MembershipSettings.lan
        profile.apply(to: &membership)
        membership.detectsCrashes = detectsCrashes && lanes
        membership.disableTcpPings = disableTcpPings
        membership.disableTcpPingsForNode = Set(disableTcpPingsForNode.map { MemberName($0) })
        membership.deadNodeReclaimTime = deadNodeReclaimTime
        membership.reconnectTimeout = reconnectTimeout
        membership.udpBufferSize = udpBufferSize
        membership.protocolVersion = protocolVersion
        membership.delegateProtocolMin = delegateVersions.min
        membership.delegateProtocolMax = delegateVersions.max
        membership.delegateProtocolVersion = delegateVersions.current
        membership.requireNodeNames = requireNodeNames
        membership.allowedNetworks = cidrsAllowed.compactMap { NetworkPrefix(cidr: $0) }
        return membership
    }
}
