// SPDX-License-Identifier: Apache-2.0

import Messaging
import Wire
import WireSecurity

/// The layers around every message of a node: label, encryption, checksum and compression.
///
/// A change of the keys makes a new value. Open streams keep the one that they began with.
struct Framing: Sendable {
    let packetDecoder: PacketDecoder
    let packetEncoder: PacketEncoder
    let streamEncoder: StreamEncoder
    let lanes: LaneFraming
    let laneKeys: LaneKeyNames
    private let label: [UInt8]
    private let skipsInboundLabelCheck: Bool
    private let encryption: Encryption?

    /// - Parameters:
    ///   - settings: label, compression, and the two switches of encryption.
    ///   - keyring: an empty ring turns encryption off.
    ///   - protocolVersion: version 1 pads what it encrypts (protocol §5.2).
    init(_ settings: NodeSettings, _ keyring: Keyring, protocolVersion: UInt8) {
        let cipher = KeyringCipher(keyring, version: protocolVersion == 1 ? .padded : .bare)
        encryption = cipher.map {
            Encryption(
                $0,
                verifyIncoming: settings.verifyIncoming,
                verifyOutgoing: settings.verifyOutgoing
            )
        }
        label = settings.label
        skipsInboundLabelCheck = settings.skipInboundLabelCheck
        packetDecoder = PacketDecoder(
            label: label,
            encryption: encryption,
            skipInboundLabelCheck: skipsInboundLabelCheck
        )
        packetEncoder = PacketEncoder(
            label: label,
            compression: settings.compression,
            encryption: encryption
        )
        streamEncoder = StreamEncoder(
            label: label,
            compression: settings.compression,
            encryption: encryption
        )
        let laneCipher = KeyringLaneKeys(keyring)
        lanes = LaneFraming(
            label: label,
            cipher: cipher.flatMap { cipher in laneCipher.map { (cipher, $0) } },
            skipInboundLabelCheck: skipsInboundLabelCheck
        )
        laneKeys = LaneKeyNames(laneCipher)
    }

    func streamDecoder(_ side: StreamDecoder.Side, limits: StreamLimits) -> StreamDecoder {
        StreamDecoder(
            side: side,
            label: label,
            encryption: encryption,
            skipInboundLabelCheck: skipsInboundLabelCheck,
            limits: limits
        )
    }
}

/// The names by which lanes refer to the keys of a ring; 0 stands for no encryption.
struct LaneKeyNames: Sendable {
    let primary: UInt64
    let all: Set<UInt64>

    /// - Parameter keys: `nil` for an empty ring.
    init(_ keys: KeyringLaneKeys?) {
        primary = keys?.primary ?? 0
        all = keys?.names ?? [0]
    }
}
