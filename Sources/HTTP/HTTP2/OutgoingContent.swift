// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// The content of one response that waits for its stream's window, and how it ends.
struct OutgoingContent {
    enum Ending {
        case whole(trailers: HeaderFields)
        /// The stream is reset after the content, so that the client sees the loss.
        case broken
    }

    /// The piece that is being sent, of which `sent` bytes have gone, and those behind it.
    private var first: [UInt8] = []
    private var sent: Int = 0
    private var later: [[UInt8]] = []
    private(set) var count: Int = 0
    var ending: Ending?
    /// Whether libnghttp2 has found nothing to send, and must be told of more.
    var isDeferred: Bool = false

    /// Joins small pieces, whose places would take more memory than their bytes.
    mutating func append(_ content: [UInt8]) {
        guard !content.isEmpty else { return }
        count += content.count
        guard !first.isEmpty else { return first = content }
        guard let last = later.indices.last, later[last].count + content.count <= 4_096 else {
            return later.append(content)
        }
        later[last] += content
    }

    /// Moves bytes into a frame, and returns their number.
    mutating func move(into frame: UnsafeMutableRawBufferPointer) -> Int {
        var moved: Int = 0
        while moved < frame.count, !first.isEmpty {
            let part: Range<Int> = sent..<min(first.count, sent + frame.count - moved)
            first.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: frame[moved...]).copyMemory(
                    from: .init(rebasing: $0[part])
                )
            }
            moved += part.count
            sent = part.upperBound
            if sent == first.count { (first, sent) = (later.isEmpty ? [] : later.removeFirst(), 0) }
        }
        count -= moved
        return moved
    }
}
