// SPDX-License-Identifier: Apache-2.0

/// Finds the place in a forwarded connection at which a client of HTTP/2 can be told to move on.
///
/// A gRPC channel never ends by itself, and a reset would fail its open calls. After GOAWAY it
/// finishes them, and connects again for new ones (RFC 9113 §6.8). Other protocols are not touched.
struct HTTP2Goaway {
    /// GOAWAY without an error, and with the highest stream number, which gives up no open call.
    static let frame: [UInt8] = [0, 0, 8, 7, 0, 0, 0, 0, 0, 0x7F, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0]
    static let preface: [UInt8] = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

    private enum Kind: UInt8 {
        case headers = 1
        case settings = 4
        case pushPromise = 5
        case goAway = 7
        case continuation = 9
    }

    private static let headBytes: Int = 9
    private static let endsHeaders: UInt8 = 4

    var isWanted: Bool = false
    /// Whether this is another protocol, or the client has been told.
    private(set) var isOver: Bool = false
    /// Bytes of the preface that the client has sent.
    private var matched: Int = 0
    /// The beginning of the head of the server's next frame.
    private var head: [UInt8] = []
    private var payloadLeft: Int = 0
    private var hasSettings: Bool = false
    /// No other frame may come between those of one block of headers.
    private var isWithinHeaders: Bool = false

    mutating func read(fromClient bytes: [UInt8]) {
        guard !isOver, matched < Self.preface.count else { return }
        let start: ArraySlice<UInt8> = bytes.prefix(Self.preface.count - matched)
        isOver = !Self.preface[matched...].starts(with: start)
        matched += start.count
    }

    /// Follows the server's bytes; returns the index before which `frame` goes, once.
    mutating func place(inServers bytes: [UInt8]) -> Int? {
        var index: Int = 0
        while !isOver {
            let skipped: Int = min(payloadLeft, bytes.count - index)
            index = index + skipped
            payloadLeft = payloadLeft - skipped
            if isWanted, matched == Self.preface.count, isBetweenFrames {
                isOver = true
                return index
            }
            guard index < bytes.count else { break }
            let part: ArraySlice<UInt8> = bytes[index...].prefix(Self.headBytes - head.count)
            head += part
            index += part.count
            if head.count == Self.headBytes { beginFrame() }
        }
        return nil
    }

    private var isBetweenFrames: Bool {
        hasSettings && head.isEmpty && payloadLeft == 0 && !isWithinHeaders
    }

    private mutating func beginFrame() {
        payloadLeft = head[..<3].reduce(0) { $0 << 8 | Int($1) }
        switch Kind(rawValue: head[3]) {
        case .settings: hasSettings = true
        case .headers, .pushPromise, .continuation:
            isWithinHeaders = head[4] & Self.endsHeaders == 0
        // A second one must not have a higher stream number.
        case .goAway: isOver = true
        case nil: break
        }
        if !hasSettings { isOver = true }
        head.removeAll(keepingCapacity: true)
    }
}
