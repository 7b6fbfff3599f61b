// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Keeps the buffers of a connection on loopback small, until a response proves to be wanted.
///
/// Linux sizes the buffers at both ends for segments of 64 KiB there. A connection that is not read
/// would hold many megabytes, and a few hundred would use up the memory that the system allows for
/// all of TCP.
package struct NarrowWindow {
    private static let narrowBytes: Int32 = 64 << 10
    private static let wideBytes: Int32 = 256 << 10
    /// Linux adds its overhead to a segment, and reserves the next power of two for it.
    private static let segmentBytes: Int32 = 15_000
    /// More than all buffers between an application and a client who does not read.
    private static let proofBytes: Int = 2 << 20

    /// Bytes of the present response.
    private var count: Int = 0

    /// A window cannot grow beyond the size with which its connection has begun.
    static func prepare(_ descriptor: borrowing Descriptor, for address: SocketAddress) {
        guard applies(to: address) else { return }
        try? descriptor.setOption(SOL_SOCKET, SO_RCVBUF, to: wideBytes)
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_MAXSEG, to: segmentBytes)
    }

    private static func applies(to address: SocketAddress) -> Bool {
        address.isLoopback && address.family != AF_UNIX
    }

    /// Takes a socket that was connected with `isNarrow`; `nil` unless it is on loopback.
    package init?(of socket: borrowing StreamSocket) {
        guard Self.applies(to: socket.peer) else { return nil }
        socket.setReceiveBuffer(to: Self.narrowBytes)
    }

    package mutating func received(_ bytes: Int, on socket: borrowing StreamSocket) {
        let wasNarrow: Bool = count < Self.proofBytes
        count += bytes
        if wasNarrow, count >= Self.proofBytes { socket.setReceiveBuffer(to: Self.wideBytes) }
    }

    package mutating func endResponse(on socket: borrowing StreamSocket) {
        if count >= Self.proofBytes { socket.setReceiveBuffer(to: Self.narrowBytes) }
        count = 0
    }
}
