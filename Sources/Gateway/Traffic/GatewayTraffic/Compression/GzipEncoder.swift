// SPDX-License-Identifier: Apache-2.0

import CISAL

/// Writes gzip streams (RFC 1952), one at a time, with ISA-L at its highest level.
///
/// That takes a quarter of the CPU time of zlib's level 4, for about 5 % more bytes.
final class GzipEncoder {
    enum Flush {
        /// More content follows at once.
        case none
        /// The client can decompress all content so far.
        case sync
        case finish
    }

    static let bytes = Int(CISAL_ENCODER_BYTES)

    private let stream: UnsafeMutableRawPointer = .allocate(byteCount: bytes, alignment: 64)

    init() { reset() }

    deinit { stream.deallocate() }

    /// Begins another stream.
    func reset() { cisal_begin(stream) }

    func compress(_ content: borrowing Span<UInt8>, _ flush: Flush) -> [UInt8] {
        let mode: cisal_flush =
            flush == .none ? CISAL_MORE : flush == .sync ? CISAL_SYNC : CISAL_FINISH
        var output: [UInt8] = []
        content.withUnsafeBufferPointer { input in
            cisal_give(stream, input.baseAddress, UInt32(input.count), mode)
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 32 << 10) { room in
                var count: Int = room.count
                while count == room.count {
                    count = cisal_take(stream, room.baseAddress, UInt32(room.count))
                    output += room.prefix(count)
                }
            }
        }
        return output
    }
}
