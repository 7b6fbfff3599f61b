// SPDX-License-Identifier: Apache-2.0

/// Unsent bytes, in which small pieces are joined, and large ones are not copied.
struct OutgoingPieces: Sendable {
    private struct Piece: Sendable {
        var bytes: [UInt8]
        /// How many of the bytes are content, not framing.
        var content: Int

        /// Returns how many of `count` more written bytes are known to be content.
        mutating func credit(_ count: Int, after written: Int) -> Int {
            guard content == bytes.count - written else { return 0 }
            content -= count
            return count
        }
    }

    /// From this size on, a piece is not copied.
    private static let largeBytes = 8 * 1024

    /// The largest storage that is kept for the next head.
    private static let spareBytes: Int = 4 * 1024

    /// The pieces before `open`, from the index `first` on; a request without a body has none.
    private var pieces: [Piece] = []
    private var first: Int = 0
    /// The last piece, to which small ones are joined; it keeps its memory for the next head.
    private var open = Piece(bytes: [], content: 0)
    /// Bytes of the first piece that are written.
    private var written: Int = 0
    /// Bytes that wait.
    private(set) var count: Int = 0
    /// Bytes of content that wait, including those of a piece that is written in part.
    private(set) var content: Int = 0

    var isEmpty: Bool { count == 0 }

    /// Appends framing.
    @inline(__always)
    mutating func append(_ build: (inout [UInt8]) -> Void) {
        let before: Int = open.bytes.count
        build(&open.bytes)
        count += open.bytes.count - before
        if open.bytes.count >= Self.largeBytes { closePiece() }
    }

    mutating func append(content bytes: [UInt8]) {
        content += bytes.count
        guard bytes.count >= Self.largeBytes else {
            open.content += bytes.count
            return append { $0 += bytes }
        }
        count += bytes.count
        closePiece()
        pieces.append(Piece(bytes: bytes, content: bytes.count))
    }

    private mutating func closePiece() {
        if !open.bytes.isEmpty {
            pieces.append(exchange(&open, with: Piece(bytes: [], content: 0)))
        }
    }

    mutating func dropSpare() { if open.bytes.isEmpty { open.bytes = [] } }

    /// Calls `body` with the next two pieces; each may be empty.
    @inline(__always)
    func withNext<Result>(
        _ body: (borrowing Span<UInt8>, borrowing Span<UInt8>) -> Result
    ) -> Result {
        guard !pieces.isEmpty else {
            let bytes: Span<UInt8> = open.bytes.span
            return body(bytes.extracting(written...), bytes.extracting(first: 0))
        }
        let one: [UInt8] = pieces[first].bytes
        let second: [UInt8] = first + 1 < pieces.count ? pieces[first + 1].bytes : open.bytes
        return body(one.span.extracting(written...), second.span)
    }

    /// Removes `number` bytes, which are written.
    ///
    /// - Returns: how many were content; a piece with framing counts when it is complete.
    mutating func removeFirst(_ number: Int) -> Int {
        var left: Int = min(max(0, number), count)
        count -= left
        var done: Int = 0
        while first < pieces.count, left >= pieces[first].bytes.count - written {
            left -= pieces[first].bytes.count - exchange(&written, with: 0)
            done += exchange(&pieces[first], with: Piece(bytes: [], content: 0)).content
            first += 1
        }
        if first > 0, first == pieces.count || first >= 32 {
            pieces.removeFirst(exchange(&first, with: 0))
        }
        if isEmpty {
            done += exchange(&open.content, with: 0)
            open.bytes.removeAll(keepingCapacity: open.bytes.capacity <= Self.spareBytes)
            written = 0
        } else {
            // A body of megabytes must show its progress.
            done +=
                pieces.isEmpty
                ? open.credit(left, after: written) : pieces[first].credit(left, after: written)
            written += left
        }
        content -= done
        return done
    }

    /// - Returns: how many bytes of content were dropped.
    mutating func removeAll() -> Int {
        defer { self = OutgoingPieces() }
        return content
    }
}
