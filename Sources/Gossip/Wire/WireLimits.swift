// SPDX-License-Identifier: Apache-2.0

/// The limits for packets and streams, with their units and sources.
package enum WireLimits {
    /// Bytes of metadata in one alive message; only the sender checks that (protocol §16).
    package static let metadataBytes = 512
    /// Bytes of label before a packet or stream; its length field is one byte (protocol §5.1).
    package static let labelBytes = 255

    /// Containers inside containers in one msgpack object (protocol §3).
    package static let objectDepth = 16
    /// Compress and compound messages inside each other in one packet (protocol §5.4).
    package static let packetDepth = 8
    /// Decompressed bytes of all compress messages in one packet (protocol §5.4).
    package static let packetDecompressedBytes = 1 << 20
    /// Decompressed bytes that even the smallest packet may have: as many as fit uncompressed into
    /// one datagram.
    package static let smallPacketDecompressedBytes = 64 << 10
    /// Decompressed bytes for each byte of a packet, above `smallPacketDecompressedBytes`.
    ///
    /// Not in memberlist. Packets that a node assembles fit into a datagram before compression.
    /// Only an application's message can be larger, and text shrinks to a fifth.
    package static let packetDecompressionRatio = 64
    /// Decompressed bytes for each byte of a compress object on a stream.
    ///
    /// Not in memberlist. No correct encoder compresses better: the k-th code after a clear stands
    /// for at most k bytes, and a clear follows the 3,838th code (protocol §5.4). So 7,367,041
    /// bytes become at least 5,405. A peer that gets below that has left out clears to make this
    /// node work.
    package static let streamDecompressionRatio = 1_365
    /// Messages and drops in one packet: 16 full compounds; not in memberlist.
    package static let packetParts = 4_096

    /// Members in one push/pull (protocol §6.2).
    package static let pushPullMembers = 1 << 20
    /// Push/pulls with peers at the same time; the one that reaches this number is refused
    /// (protocol §6.2).
    package static let concurrentPushPulls = 128
    /// Bytes of application state in one push/pull (protocol §6.2).
    package static let userStateBytes = 20 << 20
    /// Bytes of this node's own push/pull that cause a warning: 60 % of the limit for an encrypted
    /// stream (protocol §6.1).
    package static let localStateWarningBytes = streamEnvelopeBytes / 100 * 60
    /// Bytes of one user message on a stream (protocol §6.3).
    package static let userMessageBytes = 20 << 20
    /// Bytes of one frame without its layers (protocol §6.1).
    package static let streamFrameBytes = 40 << 20
    /// Bytes of one compress object read from a stream (protocol §6.1).
    package static let streamCompressedBytes = (20 << 20) + (64 << 10)
    /// Bytes of one encryption envelope on a stream (protocol §6.1).
    package static let streamEnvelopeBytes = 20 << 20
    /// Bytes of one header, ping or ack on a stream: as many as fit into a datagram; not in
    /// memberlist.
    package static let streamHeaderBytes = 64 << 10
    /// Bytes of the text in one err frame; not in memberlist.
    package static let errorTextBytes = 64 << 10
}
