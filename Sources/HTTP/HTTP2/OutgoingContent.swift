// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// The content of one response that waits for its stream's window, and how it ends.
struct OutgoingContent {
    enum Ending {
        case whole(trailers: HeaderFields)
        /// The stream is reset after the content, so that the client sees the loss.
        case broken
    }

    private var pieces: [ArraySlice<UInt8>] = []
    private(set) var count: Int = 0
    var ending: Ending?
    /// Whether libnghttp2 has found nothing to send, and must be told of more.
    var isDeferred: Bool = false

    /// Joins small pieces, whose places would take more memory than their bytes.
    mutating func append(_ content: ArraySlice<UInt8>) {
        guard !content.isEmpty else { return }
        count += content.count
        guard let last = pieces.indices.last, pieces[last].count + content.count <= 4_096 else {
            return pieces.append(content)
        }
        pieces[last] += content
    }

    /// Moves bytes into a frame, and returns their number.
    mutating func move(into frame: UnsafeMutableRawBufferPointer) -> Int {
        var moved: Int = 0
        var first: Int = 0
        while moved < frame.count, first < pieces.count {
            let piece: ArraySlice<UInt8> = pieces[first].prefix(frame.count - moved)
            piece.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: frame[moved...]).copyMemory(from: $0)
            }
            moved += piece.count
            pieces[first] = pieces[first].dropFirst(piece.count)
            if pieces[first].isEmpty { first += 1 }
        }
        count -= moved
        pieces.removeFirst(first)
        return moved
    }
}
