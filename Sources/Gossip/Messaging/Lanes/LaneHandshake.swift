// SPDX-License-Identifier: Apache-2.0

import TextForms
package import Wire

/// The first message of each side on a connection of a lane (docs/internals/lane-protocol.md §2).
package enum LaneHandshake: Equatable, Sendable {
    case hello(LaneHello)
    /// The answer of an acceptor that refuses the lane.
    case refusal(LaneRefusal)

    private static let refusalKind: UInt8 = 2

    package func encoded() -> [UInt8] {
        switch self {
        case .hello(let hello): return hello.encoded()
        case .refusal(let refusal):
            var bytes = [Self.refusalKind]
            bytes.append(bigEndian: refusal.code.rawValue)
            bytes.append(0)
            return bytes + refusal.echo + refusal.words.utf8.prefix(LaneLimits.wordsBytes)
        }
    }

    /// Decodes a whole message.
    ///
    /// Ignores bytes after a hello, which later versions may add.
    package init(_ bytes: [UInt8]) throws(LaneFault) {
        self = try bytes.withUnsafeBufferPointer { bytes throws(LaneFault) in
            try Self(reading: UnsafeRawBufferPointer(bytes))
        }
    }

    private init(reading bytes: UnsafeRawBufferPointer) throws(LaneFault) {
        var reader = ByteCursor(bytes)
        let kind: UInt8 = try reader.number()
        if let side = LaneSide(rawValue: kind) {
            self = .hello(try LaneHello(of: side, &reader))
        } else if kind == Self.refusalKind {
            let code = LaneCode(rawValue: try reader.number())
            _ = try reader.array(1)
            let echo = try reader.array(LaneHello.randomBytes)
            let rest = bytes[reader.offset...].prefix(LaneLimits.wordsBytes)
            let words = String(decoding: rest, as: UTF8.self)
            self = .refusal(LaneRefusal(code: code, echo: echo, words: words))
        } else {
            throw .openingMalformed(at: 0)
        }
    }
}

/// The refusal of a lane (docs/internals/lane-protocol.md §2).
package struct LaneRefusal: Equatable, Sendable {
    package var code: LaneCode
    /// The random bytes of the refused hello.
    var echo: [UInt8]
    /// A text for people.
    package var words: String
}

/// A side's description of itself at the start of a connection
/// (docs/internals/lane-protocol.md §2).
package struct LaneHello: Equatable, Sendable {
    /// The protocol versions of this node.
    static let versions: ClosedRange<UInt8> = 1...1
    static let randomBytes = 32
    /// More frames than any epoch can have, so that sums do not overflow.
    private static let greatestNumber = UInt64(1) << 62
    /// The capability which says that the name of a relay follows the two other names.
    private static let relayBit: UInt32 = 1

    package var side: LaneSide
    /// The versions that a dialer understands, or the one that an acceptor has chosen.
    var versions: ClosedRange<UInt8>
    /// One bit for each optional feature, without `relayBit`.
    var capabilities: UInt32
    /// New random bytes for each connection.
    var random: [UInt8]
    /// The dialer's random bytes in the hello of an acceptor; zeros in the hello of a dialer.
    var echo: [UInt8]
    /// The name of the cluster's key from which the connection's keys are derived; 0 for none.
    package var key: UInt64
    /// The sender's epoch.
    package var epoch: LaneEpoch
    /// The receiver's epoch as far as the sender knows; otherwise `none`.
    var peerEpoch: LaneEpoch
    /// The last frame of `peerEpoch` that the sender has received, and the last that it has
    /// accepted.
    var received: UInt64
    var accepted: UInt64
    /// The lowest number that the sender may still use for a frame.
    var first: UInt64
    package var grants: LaneWindow
    /// The sender's name.
    package var name: MemberName
    /// The name of the expected receiver.
    package var peer: MemberName
    /// The member that passes the connection on; `nil` for a direct one.
    package var relay: MemberName?

    /// Whether the hello asks `member` to pass it on; throws if that must be refused.
    package func asksToRelay(at member: MemberName) throws(LaneCode) -> Bool {
        guard let relay else { return false }
        guard side == .dialer, relay != name, relay != peer, name != peer else { throw .malformed }
        guard member == relay || member == peer else { throw .secondHop }
        return member == relay
    }
}

extension LaneHello {
    fileprivate func encoded() -> [UInt8] {
        var bytes = [side.rawValue, versions.lowerBound, versions.upperBound, 0]
        bytes.append(bigEndian: capabilities & ~Self.relayBit | (relay == nil ? 0 : Self.relayBit))
        bytes += random + echo
        for number in [
            key, epoch.high, epoch.low, peerEpoch.high, peerEpoch.low, received, accepted, first,
        ] {
            bytes.append(bigEndian: number)
        }
        for number in [
            grants.windowBytes, grants.windowFrames, grants.calls, grants.bodies,
            grants.bodyWindowBytes,
        ] {
            bytes.append(bigEndian: UInt32(truncatingIfNeeded: number))
        }
        for case let name? in [name, peer, relay] {
            let utf8 = name.text.utf8.prefix(LaneLimits.nameBytes)
            bytes.append(UInt8(utf8.count))
            bytes += utf8
        }
        return bytes
    }

    fileprivate init(of side: LaneSide, _ reader: inout ByteCursor) throws(LaneFault) {
        let lowest: UInt8 = try reader.number()
        let highest: UInt8 = try reader.number()
        guard lowest <= highest else { throw .openingMalformed(at: 1) }
        _ = try reader.array(1)
        self.init(
            side: side,
            versions: lowest...highest,
            capabilities: try reader.number(),
            random: try reader.array(Self.randomBytes),
            echo: try reader.array(Self.randomBytes),
            key: try reader.number(),
            epoch: try reader.epoch(),
            peerEpoch: try reader.epoch(),
            received: try reader.number(),
            accepted: try reader.number(),
            first: try reader.number(),
            grants: LaneWindow(
                windowBytes: try reader.count(),
                windowFrames: try reader.count(),
                calls: try reader.count(),
                bodies: try reader.count(),
                bodyWindowBytes: try reader.count()
            ),
            name: try reader.name(),
            peer: try reader.name()
        )
        if capabilities & Self.relayBit != 0 { relay = try reader.name() }
        capabilities &= ~Self.relayBit
        guard epoch != .none, accepted <= received, received < Self.greatestNumber,
            (1...Self.greatestNumber).contains(first)
        else { throw .openingMalformed(at: reader.offset) }
    }
}

/// The two hellos of a connection.
struct LaneHellos: Equatable, Sendable {
    let peers: LaneHello
    /// The hello of this node, by which the peer goes, even if the lane has changed since.
    let own: LaneHello
    /// `LaneDialer.successes` when both hellos were known.
    let dialsBefore: Int
}

/// Reads the fields of a handshake message.
extension ByteCursor {
    fileprivate mutating func array(_ count: Int) throws(LaneFault) -> [UInt8] {
        guard let taken = next(count) else { throw .openingMalformed(at: offset) }
        return [UInt8](taken)
    }

    fileprivate mutating func number<Number: FixedWidthInteger & BitwiseCopyable>()
        throws(LaneFault) -> Number
    {
        guard let number: Number = nextBigEndian() else { throw .openingMalformed(at: offset) }
        return number
    }

    fileprivate mutating func count() throws(LaneFault) -> Int { Int(try number() as UInt32) }

    fileprivate mutating func epoch() throws(LaneFault) -> LaneEpoch {
        LaneEpoch(high: try number(), low: try number()) ?? .none
    }

    fileprivate mutating func name() throws(LaneFault) -> MemberName {
        let start = offset
        let count = Int(try number() as UInt8)
        guard let text = String(validating: try array(count), as: UTF8.self), !text.isEmpty else {
            throw .openingMalformed(at: start)
        }
        return MemberName(text)
    }
}

extension [UInt8] {
    mutating func append<Number: FixedWidthInteger>(bigEndian number: Number) {
        Swift.withUnsafeBytes(of: number.bigEndian) { append(contentsOf: $0) }
    }
}

/// The label and the encryption around handshake messages (docs/internals/lane-protocol.md §5).
///
/// With keys, handshakes are always encrypted, even if `verifyOutgoing` is off.
package struct LaneFraming: Sendable {
    private let label: [UInt8]
    private let encryption: Encryption?
    private let keys: (any LaneKeys)?
    private let skipsInboundLabelCheck: Bool

    /// Creates the framing of a node's lanes.
    ///
    /// - Parameters:
    ///   - label: at most 255 bytes; empty for none.
    ///   - cipher: encrypts the handshakes, and derives the keys of a connection; `nil` without
    ///     encryption.
    ///   - skipInboundLabelCheck: whether an outer layer removes the labels of received messages.
    package init(
        label: [UInt8] = [],
        cipher: (any EnvelopeCipher, any LaneKeys)? = nil,
        skipInboundLabelCheck: Bool = false
    ) {
        self.label = label
        encryption = cipher.map { Encryption($0.0) }
        keys = cipher?.1
        skipsInboundLabelCheck = skipInboundLabelCheck
    }

    /// The name of the key for connections that this node dials; 0 without encryption.
    var primaryKey: UInt64 { keys?.primary ?? 0 }

    private var encoder: StreamEncoder {
        StreamEncoder(label: label, compression: false, encryption: encryption)
    }

    /// Returns the bytes of a dialer's hello.
    package func request(_ hello: [UInt8]) -> [UInt8] { encoder.request(.lane(hello)) }

    /// Returns the bytes of an acceptor's answer.
    func reply(_ answer: [UInt8]) -> [UInt8] { encoder.reply(.lane(answer)) }

    /// Returns the answer that refuses the hello in `request`, with a reason for programs and a
    /// text for people.
    package func refusal(of request: [UInt8], _ code: LaneCode, _ words: String) -> [UInt8] {
        var echo = [UInt8](repeating: 0, count: LaneHello.randomBytes)
        if case .hello(let hello) = try? LaneHandshake(request) { echo = hello.random }
        let refusal = LaneRefusal(code: code, echo: echo, words: words)
        return reply(LaneHandshake.refusal(refusal).encoded())
    }

    /// Returns a decoder for the acceptor's answer.
    func answerDecoder() -> StreamDecoder {
        var limits = StreamLimits()
        limits.envelopeBytes = 2 * LaneOpening.contentBytes
        limits.frameBytes = 2 * LaneOpening.contentBytes
        limits.compressedBytes = 2 * LaneOpening.contentBytes
        return StreamDecoder(
            side: .dialer,
            label: label,
            encryption: encryption,
            skipInboundLabelCheck: skipsInboundLabelCheck,
            limits: limits
        )
    }

    /// Derives the keys for one side of a connection; returns `nil` without encryption.
    ///
    /// `bytes` are the hellos as they were sent. Throws `LaneCode.key` if this node does not have
    /// the dialer's key.
    func cipher(
        for side: LaneSide,
        dialer: (hello: LaneHello, bytes: [UInt8]),
        acceptor: (hello: LaneHello, bytes: [UInt8])
    ) throws(LaneCode) -> (any LaneCipher)? {
        guard keys != nil || dialer.hello.key != 0 else { return nil }
        guard let keys, dialer.hello.key != 0,
            let cipher = keys.cipher(
                key: dialer.hello.key,
                side: side,
                salt: dialer.hello.random + acceptor.hello.random,
                transcript: dialer.bytes + acceptor.bytes
            )
        else { throw .key }
        return cipher
    }
}
