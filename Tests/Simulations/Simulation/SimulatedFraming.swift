// SPDX-License-Identifier: Apache-2.0

import Membership
import Serf
import Wire

/// Encodes and decodes packets and streams in the form of `ClusterSettings.form`.
struct SimulatedFraming: Sendable {
    let form: MessageForm
    private static let label = Array("simulated".utf8)
    private let packets: PacketEncoder
    private let datagrams: PacketDecoder
    private let streams = StreamEncoder(label: Self.label)

    init(_ form: MessageForm) {
        self.form = form
        packets = PacketEncoder(label: form == .bytes ? Self.label : [])
        datagrams = PacketDecoder(label: form == .bytes ? Self.label : [])
    }

    var overhead: Int { packets.overhead }

    func datagram(_ payload: [UInt8], checksum: Bool) -> [UInt8] {
        form == .bytes ? packets.encode(payload, checksum: checksum) : payload
    }

    func messages(in datagram: [UInt8]) -> DecodedPacket { datagrams.decode(datagram) }

    /// The node's present table for a push/pull, as `side` sends it.
    func table(
        of node: SimulatedNode,
        join: Bool,
        from side: StreamDecoder.Side
    ) -> StreamContent {
        var table = node.participant.pushPull(join: join)
        table.userState = node.serf?.userState ?? []
        let frame = StreamFrame.pushPull(table)
        return side == .dialer ? request(frame) : reply(frame)
    }

    func request(_ frame: StreamFrame) -> StreamContent {
        form == .bytes ? .bytes(streams.request(frame)) : .frame(frame)
    }

    func reply(_ frame: StreamFrame) -> StreamContent {
        form == .bytes ? .bytes(streams.reply(frame)) : .frame(frame)
    }

    /// Decodes the frame that has arrived, in two pieces if it is encoded.
    func frame(in content: StreamContent, as side: StreamDecoder.Side) throws(StreamError)
        -> StreamFrame?
    {
        switch content {
        case .frame(let frame): return frame
        case .bytes(let bytes):
            let label = side == .acceptor ? Self.label : []
            var decoder = StreamDecoder(side: side, label: label)
            let middle = bytes.count / 2
            if let frame = try decoder.receive(Array(bytes[..<middle])) { return frame }
            return try decoder.receive(Array(bytes[middle...]))
        }
    }
}

/// The form in which messages travel between simulated nodes.
package enum MessageForm: Equatable, Sendable {
    /// As the bytes on a real network, with label, checksum and compression; streams arrive in
    /// pieces.
    ///
    /// This tests the most code, and costs the most time.
    case bytes
    /// Packets without any framing, and the frames of streams as values.
    ///
    /// For clusters so large that framing would be most of the work.
    case values
}

/// The content of a stream in one direction.
enum StreamContent {
    case bytes([UInt8])
    case frame(StreamFrame)

    /// The number of bytes; an estimate where the frame is not encoded.
    var count: Int {
        switch self {
        case .bytes(let bytes): bytes.count
        case .frame(.pushPull(let table)): 64 * table.nodes.count
        case .frame: 16
        }
    }
}
