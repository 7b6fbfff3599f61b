// SPDX-License-Identifier: Apache-2.0

import CZlib

/// One gzip stream (RFC 1952), by zlib; it takes about 260 KiB.
final class GzipEncoder {
    enum Flush {
        /// More content follows at once.
        case none
        /// The client can decompress all content so far.
        case sync
        case finish
    }

    /// Lower than zlib's default of 6, because compression shares a thread with all visitors.
    private static let level: Int32 = 4
    /// The largest window, and 16 for gzip's header and trailer.
    private static let windowBits: Int32 = 15 + 16

    /// zlib refers to it, so it must not move.
    private let stream: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)

    /// `nil` without memory.
    init?() {
        stream.initialize(to: z_stream())
        let size = Int32(MemoryLayout<z_stream>.size)
        guard
            deflateInit2_(
                stream,
                Self.level,
                Z_DEFLATED,
                Self.windowBits,
                8,
                Z_DEFAULT_STRATEGY,
                ZLIB_VERSION,
                size
            ) == Z_OK
        else { return nil }
    }

    deinit {
        deflateEnd(stream)
        stream.deallocate()
    }

    func compress(_ content: ArraySlice<UInt8>, _ flush: Flush) -> [UInt8] {
        let mode: Int32 = flush == .none ? Z_NO_FLUSH : flush == .sync ? Z_SYNC_FLUSH : Z_FINISH
        var output: [UInt8] = []
        content.withUnsafeBufferPointer { input in
            stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            stream.pointee.avail_in = uInt(input.count)
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 32 << 10) { room in
                repeat {
                    stream.pointee.next_out = room.baseAddress
                    stream.pointee.avail_out = uInt(room.count)
                    deflate(stream, mode)
                    output += room.prefix(room.count - Int(stream.pointee.avail_out))
                } while stream.pointee.avail_out == 0
            }
        }
        return output
    }
}
