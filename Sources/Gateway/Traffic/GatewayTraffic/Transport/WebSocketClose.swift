// SPDX-License-Identifier: Apache-2.0

/// Finds the place in a WebSocket at which its client can be told to connect again.
///
/// It follows the server's bytes after the 101, and reads only the heads of frames (RFC 6455 §5.2).
/// A close frame may stand between the fragments of a message (§5.4). No byte may follow it.
struct WebSocketClose {
    /// A close frame with the code 1012, "Service Restart" in IANA's registry.
    ///
    /// 1012 invites the client to connect again. Some clients take 1001 for a normal end, and stay
    /// away.
    static let frame: [UInt8] = [0x88, 2, 0x03, 0xF4]

    private static let closeOpcode: UInt8 = 8

    /// The part of a frame that the next byte belongs to; each can go to a later one, or `start`.
    private enum Position: Equatable {
        case start
        case shortLength
        case longLength(bytesLeft: Int, sum: UInt64)
        case payload(bytesLeft: UInt64)
        /// The client has got a close frame, or the bytes are no frames of a server.
        case over
    }

    var isWanted: Bool = false
    private var position: Position = .start

    /// Whether `place` will never return an index, so that there is no reason to wait for one.
    var isOver: Bool { position == .over }

    /// Asks for the close frame; returns whether its place is now.
    mutating func want() -> Bool {
        isWanted = true
        guard position == .start else { return false }
        position = .over
        return true
    }

    /// Follows the server's bytes; returns the index before which `frame` goes, once.
    mutating func place(inServers bytes: borrowing Span<UInt8>) -> Int? {
        var index: Int = 0
        while !isOver {
            if isWanted, position == .start {
                position = .over
                return index
            }
            guard index < bytes.count else { break }
            index += advance(over: bytes[index], of: bytes.count - index)
        }
        return nil
    }

    /// Takes the first of `available` bytes, or more of a payload; returns how many.
    private mutating func advance(over byte: UInt8, of available: Int) -> Int {
        switch position {
        case .start:
            position = byte & 0x0F == Self.closeOpcode ? .over : .shortLength
        case .shortLength:
            position =
                switch byte {
                case ..<126: Self.payload(UInt64(byte))
                case 126: .longLength(bytesLeft: 2, sum: 0)
                case 127: .longLength(bytesLeft: 8, sum: 0)
                // A server must not mask its frames (§5.1).
                default: .over
                }
        case .longLength(let left, let former):
            let sum: UInt64 = former << 8 | UInt64(byte)
            position = left > 1 ? .longLength(bytesLeft: left - 1, sum: sum) : Self.payload(sum)
        case .payload(let left):
            let count: UInt64 = min(left, UInt64(available))
            position = Self.payload(left - count)
            return Int(count)
        case .over: break
        }
        return 1
    }

    private static func payload(_ bytes: UInt64) -> Position {
        bytes == 0 ? .start : .payload(bytesLeft: bytes)
    }
}
