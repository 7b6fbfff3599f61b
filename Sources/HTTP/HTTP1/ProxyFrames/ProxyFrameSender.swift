// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Sends content in frames, within a window of bytes that the other node has not taken.
///
/// Small pieces that have to wait are joined, because frames of one byte are mostly overhead. A
/// large piece is written as it is, after the head of its frame. So no node copies it for the
/// head's sake: the other one gets it as a piece of its own too.
package struct ProxyFrameSender: Sendable {
    /// Most bytes of content in a frame.
    package static let largestPiece: Int = 64 << 10
    /// From this size on, a piece is not copied.
    private static let largeBytes: Int = 8 << 10

    /// Most bytes that may be written and not taken.
    private let window: Int
    /// Bytes that are written and not taken.
    private(set) var outstanding: Int = 0
    /// The pieces that wait, from the index `first` on.
    private var backlog: [[UInt8]] = []
    private var first: Int = 0
    /// Bytes of the first piece that are written.
    private var written: Int = 0
    /// Whether the head of the first piece's frame is written.
    private var hasHead: Bool = false
    private var waiting: Int = 0
    /// The last frame.
    private var end: [UInt8]?

    package init(window: Int) { self.window = window }

    /// Bytes that are not taken, whether written or not.
    package var held: Int { outstanding + waiting }

    package mutating func add(_ content: [UInt8]) {
        guard !content.isEmpty else { return }
        waiting += content.count
        if let last = backlog.indices.last,
            max(backlog[last].count, content.count) < Self.largeBytes
        {
            backlog[last] += content
        } else {
            backlog.append(content)
        }
    }

    /// Returns the frame of `content` if nothing waits and there is room; otherwise adds it.
    package mutating func frame(orAdd content: borrowing Span<UInt8>) -> [UInt8]? {
        let count: Int = ProxyFrameWriter.overhead + content.count
        guard backlog.isEmpty, count <= Self.largestPiece, outstanding + count <= window else {
            add(Array(content))
            return nil
        }
        outstanding += count
        return ProxyFrameWriter.content(content)
    }

    /// Sends the frame `end` after all content.
    package mutating func close(with end: [UInt8]) { self.end = end }

    /// The call has taken `count` bytes.
    package mutating func taken(_ count: Int) { outstanding = max(0, outstanding - count) }

    /// Counts bytes that were written to the same call without this sender.
    package mutating func count(_ bytes: Int) { outstanding += bytes }

    /// Appends all frames to `frames` before any is written, unless they exceed `limit` bytes.
    ///
    /// - Returns: whether the last frame is among them.
    package mutating func takeAll(into frames: inout [UInt8], upTo limit: Int) -> Bool {
        let content: Int = waiting == 0 ? 0 : waiting + ProxyFrameWriter.overhead
        let count: Int = frames.count + content + (end?.count ?? 0)
        guard count <= limit else { return false }
        frames.reserveCapacity(count)
        if waiting > 0 { ProxyFrameWriter.append(headOfContent: waiting, to: &frames) }
        for piece in exchange(&backlog, with: []) { frames += piece }
        waiting = 0
        guard let end = end.take() else { return false }
        frames += end
        return true
    }

    /// The next bytes to write; `nil` while they have to wait.
    package mutating func next() -> (bytes: [UInt8], isLast: Bool)? {
        let isLast: Bool = backlog.isEmpty
        guard let bytes = isLast ? end.take() : nextOfContent() else { return nil }
        outstanding += bytes.count
        return (bytes, isLast)
    }

    private mutating func nextOfContent() -> [UInt8]? {
        let piece: [UInt8] = backlog[first]
        if exchange(&hasHead, with: false) {
            remove(piece.count)
            return piece
        }
        let room: Int = window - outstanding - ProxyFrameWriter.overhead
        let count: Int = min(piece.count - written, Self.largestPiece)
        // A small frame costs as much as a large one: wait for half a window.
        guard room >= count || room >= window / 2 else { return nil }
        if count == piece.count, count >= Self.largeBytes, count <= room {
            hasHead = true
            var head: [UInt8] = []
            ProxyFrameWriter.append(headOfContent: count, to: &head)
            return head
        }
        let frame: [UInt8] = ProxyFrameWriter.content(piece[written..<written + min(count, room)])
        remove(min(count, room))
        return frame
    }

    private mutating func remove(_ count: Int) {
        waiting -= count
        written += count
        guard written == backlog[first].count else { return }
        backlog[first] = []
        written = 0
        first += 1
        if 2 * first >= backlog.count { backlog.removeFirst(exchange(&first, with: 0)) }
    }
}
