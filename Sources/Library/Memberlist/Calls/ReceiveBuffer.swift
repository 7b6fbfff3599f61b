// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging

/// Keeps the part of a received body that a grown window has brought ahead of its reader.
///
/// The reader never has more than the first window unconsumed. So the memory of grown windows stays
/// on a traffic thread, where one budget counts it.
struct ReceiveBuffer {
    private static let readerBytes: Int = LanePool.settings.grants.bodyWindowBytes
    /// Larger pieces are not copied.
    private static let smallBytes: Int = 8 << 10

    private var pieces: Deque<[UInt8]> = []
    /// Bytes that the reader has, and has not consumed.
    private var unconsumed: Int = 0
    /// Bytes of `pieces`.
    private(set) var count: Int = 0
    /// Whether the last piece has arrived.
    private(set) var isComplete: Bool = false

    var isEmpty: Bool { pieces.isEmpty }

    mutating func append(_ piece: [UInt8], isLast: Bool) {
        count += piece.count
        isComplete = isLast
        // Joined, because millions of tiny pieces would take many times their size.
        if !isEmpty, max(pieces[pieces.count - 1].count, piece.count) < Self.smallBytes {
            pieces[pieces.count - 1] += piece
        } else {
            pieces.append(piece)
        }
    }

    mutating func consume(_ bytes: Int) { unconsumed = max(0, unconsumed - bytes) }

    /// Removes the next piece, if the reader has room for it.
    mutating func next() -> (bytes: [UInt8], isLast: Bool)? {
        guard let size = pieces.first?.count, unconsumed + size <= Self.readerBytes else {
            return nil
        }
        unconsumed += size
        count -= size
        return (pieces.removeFirst(), isComplete && isEmpty)
    }
}
