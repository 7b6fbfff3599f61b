// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging

/// Keeps the part of a body for which the lane has no room yet.
struct SendBuffer {
    private var pieces: Deque<[UInt8]> = []
    /// Bytes that are not taken.
    private var count: Int = 0
    /// Those of them that came with the call or reply, which `CallEvent.taken` does not report.
    private var unreported: Int = 0
    /// Whether the writer has given the last piece.
    private(set) var hasLast: Bool = false

    /// Whether the lane has the whole body.
    var isWritten: Bool { hasLast && pieces.isEmpty }

    /// Takes what does not fit into the frame of a call or reply.
    mutating func keepExcess(of body: inout [UInt8], isStreamed: inout Bool) {
        guard body.count > LaneLimits.inlineBodyBytes else { return }
        let excess: [UInt8] = Array(body[LaneLimits.inlineBodyBytes...])
        body.removeSubrange(LaneLimits.inlineBodyBytes...)
        hasLast = !isStreamed
        isStreamed = true
        pieces.append(excess)
        count = excess.count
        unreported = excess.count
    }

    /// Counts a piece; returns `false` if it exceeds `CallHandle.writeWindow`.
    mutating func admit(_ bytes: Int, isLast: Bool) -> Bool {
        guard count - unreported + bytes <= CallHandle.writeWindow else { return false }
        count += bytes
        hasLast = isLast
        return true
    }

    mutating func append(_ piece: [UInt8]) { pieces.append(piece) }

    mutating func removePieces() { pieces = [] }

    /// Moves as many bytes to the lane as it has room for, and returns their number.
    mutating func write(to lane: inout Lane, _ call: LaneCallID, share: String?) -> Int {
        var written: Int = 0
        while let piece = pieces.first {
            let room: Int = lane.room(for: call)
            let isSplit: Bool = piece.count > room && room >= LaneLimits.pieceBytes
            let part: [UInt8] = isSplit ? Array(piece[..<room]) : piece
            let isLast: Bool = !isSplit && hasLast && pieces.count == 1
            // A write that fails has the lane report when there is room.
            guard (try? lane.write(part, to: call, isLast: isLast, share: share)) != nil else {
                break
            }
            written += part.count
            if isSplit { pieces[0].removeFirst(room) } else { pieces.removeFirst() }
        }
        return written
    }

    /// Notes bytes that are on their way; returns how many of them to report to the writer.
    mutating func taken(_ bytes: Int) -> Int {
        let bytes: Int = min(bytes, count)
        let silent: Int = min(bytes, unreported)
        count = count - bytes
        unreported = unreported - silent
        return bytes - silent
    }
}
