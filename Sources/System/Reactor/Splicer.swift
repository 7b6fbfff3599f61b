// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Moves bytes from one socket to another within the kernel, with splice(2).
///
/// A loop has one pipe for that, which is empty between two moves: what the second socket does not
/// take comes back as an array. So a slow reader holds no descriptor, and takes the ordinary path.
package final class Splicer: LoopGuest {
    package struct Move {
        /// Bytes that the second socket has taken.
        package let passed: Int
        /// The bytes after those, which the caller has to write.
        package let rest: [UInt8]

        package var count: Int { passed + rest.count }
    }

    /// Below this many bytes, a copy costs less than the pipe.
    package static let leastBytes: Int = 32 << 10
    /// Bytes of one move, and so of the rest that may wait for a slow reader.
    package static let mostBytes: Int = 256 << 10

    private let outlet: Descriptor
    private let inlet: Descriptor
    private var isForbidden: Bool = false

    private init?() {
        var ends: [Int32] = [-1, -1]
        guard clinux_pipe(&ends, Int32(Self.mostBytes)) == 0 else { return nil }
        outlet = Descriptor(adopting: ends[0])
        inlet = Descriptor(adopting: ends[1])
    }

    /// The splicer of a loop; `nil` while the system has no descriptors for its pipe.
    package static func of(_ loop: EventLoop) -> Splicer? {
        if let splicer = loop.guest(Splicer.self) { return splicer }
        let splicer: Splicer? = Splicer()
        splicer.map(loop.host)
        return splicer
    }

    package func loopEnds() {}

    /// Moves up to `limit` bytes; throws the errors of `source`.
    ///
    /// - Returns: `nil` if nothing was read. An ordinary read then finds the reason: no bytes, the
    ///   end of the stream, or an urgent byte, at which splice stops.
    package func move(from source: Int32, to sink: Int32, atMost limit: Int) throws(Errno) -> Move?
    {
        guard !isForbidden else { return nil }
        let count: Int = clinux_splice(source, inlet.number, min(limit, Self.mostBytes))
        guard count > 0 else {
            let error: Errno = .last
            isForbidden = count < 0 && [ENOSYS, EPERM].contains(error.code)
            if count == 0 || isForbidden || [EAGAIN, EINTR, EINVAL].contains(error.code) {
                return nil
            }
            throw error
        }
        // The next ordinary write finds an error of `sink`. Loops block the signal that it raises.
        let passed: Int = max(0, clinux_splice(outlet.number, sink, count))
        return Move(passed: passed, rest: passed == count ? [] : takeBack(count - passed))
    }

    private func takeBack(_ count: Int) -> [UInt8] {
        Array(unsafeUninitializedCapacity: count) { buffer, filled in
            filled = read(outlet.number, buffer.baseAddress, count)
            precondition(filled == count, "the pipe has \(filled) of \(count) bytes")
        }
    }
}
