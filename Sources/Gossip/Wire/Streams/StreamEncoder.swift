// SPDX-License-Identifier: Apache-2.0

/// Encodes frames for a stream, with all layers (protocol §6.1).
///
/// A node encodes what it sends on streams with it.
package struct StreamEncoder: Sendable {
    /// Shorter messages of an application are not compressed: that would save a few bytes of one
    /// packet, and cost both sides a table of codes.
    private static let leastCompressedBytes = 256

    private let label: [UInt8]
    private let labelHeader: [UInt8]
    private let cipher: (any EnvelopeCipher)?
    private let compresses: Bool

    /// - Parameters:
    ///   - label: at most 255 bytes; empty for none.
    ///   - compression: whether to compress every frame, even one that grows by it.
    ///   - encryption: `nil` if the node has no keys.
    package init(
        label: [UInt8] = [],
        compression: Bool = true,
        encryption: Encryption? = nil
    ) {
        self.label = label
        cipher = encryption?.sealer
        labelHeader = LabelHeader.encoded(label)
        compresses = compression
    }

    /// The bytes that a dialer writes: the label header and the frame.
    package func request(_ frame: StreamFrame) -> [UInt8] {
        afterLabel(reply(frame))
    }

    /// The bytes that a dialer writes to send an application's message, compressed only if that
    /// makes it shorter.
    package func message(_ payload: [UInt8]) -> [UInt8] {
        let plain = StreamFrame.user(payload).encoded()
        let mayGain = compresses && plain.count >= Self.leastCompressedBytes
        return afterLabel(sealed(mayGain ? CompressedMessage.ifShorter(plain) ?? plain : plain))
    }

    /// The bytes that a dialer writes for a ping with padding, which is not compressed.
    package func request(_ ping: Ping, padding: [UInt8]) -> [UInt8] {
        afterLabel(sealed(ping.encoded(padding: padding)))
    }

    /// The bytes that an acceptor writes: the frame without a label header.
    ///
    /// An envelope is bound to the label all the same (protocol §6.1).
    package func reply(_ frame: StreamFrame) -> [UInt8] {
        let plain = frame.encoded()
        return sealed(compresses ? CompressedMessage.around(plain) : plain)
    }

    private func sealed(_ frame: [UInt8]) -> [UInt8] {
        guard let cipher else { return frame }
        return SealedFrame.around(frame, label: label, by: cipher)
    }

    private func afterLabel(_ frame: [UInt8]) -> [UInt8] {
        labelHeader.isEmpty ? frame : labelHeader + frame
    }
}

/// The one message that each side sends on a stream (protocol §6).
package enum StreamFrame: Hashable, Sendable {
    case pushPull(PushPull)
    /// The bytes of an application.
    case user([UInt8])
    case ping(Ping)
    case ack(Ack)
    /// Why the acceptor could not read the request, for people.
    case error(String)
    /// The content of a lane's opening, from either side (docs/internals/lane-protocol.md §2); not
    /// in memberlist.
    case lane([UInt8])

    /// The first byte; `nil` for a lane's opening, whose type is not memberlist's.
    package var type: MessageType? {
        switch self {
        case .pushPull: .pushPull
        case .user: .user
        case .ping: .ping
        case .ack: .ack
        case .error: .error
        case .lane: nil
        }
    }

    /// The type byte and the body, without other layers.
    package func encoded() -> [UInt8] {
        switch self {
        case .pushPull(let exchange): return exchange.encoded()
        case .user(let bytes):
            var writer = MessagePackWriter(.user)
            UserMessageHeader(length: bytes.count).write(to: &writer)
            writer.raw(bytes)
            return writer.bytes
        case .ping(let ping): return ping.encoded()
        case .ack(let ack): return ack.encoded()
        case .error(let text): return ErrorText(text: text).bounded.encoded(as: .error)
        case .lane(let content): return LaneOpening.encoded(content)
        }
    }
}

/// The limits for one frame from a stream; ``WireLimits`` explains them.
package struct StreamLimits: Hashable, Sendable {
    /// Members in one push/pull.
    package var members = WireLimits.pushPullMembers
    /// Bytes of application state in one push/pull.
    package var userStateBytes = WireLimits.userStateBytes
    /// Bytes of one user message.
    package var userMessageBytes = WireLimits.userMessageBytes
    /// Bytes of one frame without its layers.
    package var frameBytes = WireLimits.streamFrameBytes
    /// Bytes of one compress object.
    package var compressedBytes = WireLimits.streamCompressedBytes
    /// Bytes of one encryption envelope.
    package var envelopeBytes = WireLimits.streamEnvelopeBytes
    /// Bytes of one header, ping or ack.
    package var headerBytes = WireLimits.streamHeaderBytes
    /// Bytes of the text in one err frame.
    package var errorTextBytes = WireLimits.errorTextBytes
    /// Whether a frame may be compressed with snappy, as by Grafana's fork of memberlist.
    package var acceptsSnappy: Bool = false

    package init() {}
}
