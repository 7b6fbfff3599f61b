// SPDX-License-Identifier: Apache-2.0

/// Unsent bytes, in which small pieces are joined, and large ones are not copied.
struct OutgoingPieces: Sendable {
    private struct Piece: Sendable {
        var bytes: [UInt8]
        /// How many of the bytes are content, not framing.
        var content: Int
    }

    /// From this size on, a piece is not copied.
    private static let largeBytes = 8 * 1024

    /// The largest storage that is kept for the next head.
    private static let spareBytes: Int = 4 * 1024

    private var pieces: [Piece] = []
    private var spare: [UInt8] = []
    /// The index of the first piece that is not written.
    private var first = 0
    /// Bytes of that piece that are written.
    private var written = 0
    /// Bytes that wait.
    private(set) var count = 0
    /// Bytes of content that wait, including those of a piece that is written in part.
    private(set) var content = 0

    var isEmpty: Bool { count == 0 }

    /// Appends framing.
    mutating func append(_ build: (inout [UInt8]) -> Void) {
        makeLastSmall()
        let last = pieces.count - 1
        let before = pieces[last].bytes.count
        build(&pieces[last].bytes)
        count += pieces[last].bytes.count - before
    }

    mutating func append(content bytes: [UInt8]) {
        count += bytes.count
        content += bytes.count
        guard bytes.count < Self.largeBytes else {
            pieces.append(Piece(bytes: bytes, content: bytes.count))
            return
        }
        makeLastSmall()
        let last = pieces.count - 1
        pieces[last].bytes.append(contentsOf: bytes)
        pieces[last].content += bytes.count
    }

    private mutating func makeLastSmall() {
        if first < pieces.count, let last = pieces.last, last.bytes.count < Self.largeBytes {
            return
        }
        pieces.append(Piece(bytes: exchange(&spare, with: []), content: 0))
    }

    mutating func dropSpare() { spare = [] }

    /// Calls `body` with the next two pieces; each may be empty.
    func withNext<Result>(
        _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Result
    ) -> Result {
        guard first < pieces.count else {
            return body(UnsafeRawBufferPointer(start: nil, count: 0), .init(start: nil, count: 0))
        }
        return pieces[first].bytes.withUnsafeBytes { one in
            let rest = UnsafeRawBufferPointer(rebasing: one[written...])
            guard first + 1 < pieces.count else { return body(rest, .init(start: nil, count: 0)) }
            return pieces[first + 1].bytes.withUnsafeBytes { body(rest, $0) }
        }
    }

    /// Removes `number` bytes, which are written.
    ///
    /// - Returns: how many were content; a piece with framing counts when it is complete.
    mutating func removeFirst(_ number: Int) -> Int {
        var left = min(max(0, number), count)
        count -= left
        var done = 0
        while first < pieces.count, left >= pieces[first].bytes.count - written {
            left -= pieces[first].bytes.count - written
            done += pieces[first].content
            written = 0
            var bytes: [UInt8] = exchange(&pieces[first].bytes, with: [])
            if bytes.capacity <= Self.spareBytes {
                bytes.removeAll(keepingCapacity: true)
                spare = bytes
            }
            first += 1
        }
        // A body of megabytes must show its progress.
        if left > 0, pieces[first].content == pieces[first].bytes.count - written {
            pieces[first].content -= left
            done += left
        }
        written += left
        content -= done
        if first == pieces.count {
            pieces.removeAll(keepingCapacity: true)
            first = 0
        } else if first >= 32 {
            pieces.removeSubrange(..<first)
            first = 0
        }
        return done
    }

    /// - Returns: how many bytes of content were dropped.
    mutating func removeAll() -> Int {
        defer { self = OutgoingPieces() }
        return content
    }
}
