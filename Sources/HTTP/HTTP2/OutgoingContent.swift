// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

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
    mutating func append(_ content: borrowing Span<UInt8>, _ spares: SpareContent) {
        guard !content.isEmpty else { return }
        count += content.count
        guard !first.isEmpty else {
            first = spares.take()
            return first.append(contentsOf: content)
        }
        guard let last = later.indices.last, later[last].count + content.count <= 4_096
        else { return later.append(Array(content)) }
        later[last].append(contentsOf: content)
    }

    /// Moves bytes into a frame, and returns their number.
    mutating func move(into frame: UnsafeMutableRawBufferPointer, _ spares: SpareContent) -> Int {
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
            guard sent == first.count else { break }
            spares.keep(exchange(&first, with: later.isEmpty ? [] : later.removeFirst()))
            sent = 0
        }
        count -= moved
        return moved
    }
}

/// The memory of short responses that have gone, which the connections of one loop share.
package final class SpareContent {
    private static let limit: (count: Int, bytes: Int) = (64, 8 << 10)

    private var spares: [[UInt8]] = []

    package init() {}

    fileprivate func take() -> [UInt8] { spares.isEmpty ? [] : spares.removeLast() }

    fileprivate func keep(_ bytes: consuming [UInt8]) {
        guard spares.count < Self.limit.count, bytes.capacity <= Self.limit.bytes else { return }
        bytes.removeAll(keepingCapacity: true)
        spares.append(bytes)
    }
}
