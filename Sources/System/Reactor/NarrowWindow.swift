// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Keeps the buffers of a connection on loopback small, until its bytes prove to be wanted.
///
/// Linux sizes the buffers at both ends for segments of 64 KiB there. A connection that is not read
/// would hold many megabytes, and a few hundred would use up the memory that the system allows for
/// all of TCP. A window never narrows again, because Linux would drop what it has already invited.
package struct NarrowWindow {
    /// As much as a connection begins with.
    private static let narrowBytes: Int32 = 64 << 10
    private static let wideBytes: Int32 = 256 << 10
    /// Linux adds its overhead to a segment, and reserves the next power of two for it.
    private static let segmentBytes: Int32 = 15_000
    /// More than all buffers between an application and a client who does not read.
    private static let proofBytes: Int = 2 << 20

    private var received: Int = 0

    /// Prepares a socket that is about to connect.
    static func prepare(_ descriptor: borrowing Descriptor, for address: SocketAddress) {
        guard applies(to: address) else { return }
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_MAXSEG, to: segmentBytes)
    }

    private static func applies(to address: SocketAddress) -> Bool {
        address.isLoopback && address.family != AF_UNIX
    }

    /// Takes a socket that was connected with `isNarrow`; `nil` unless it is on loopback.
    ///
    /// A limit that is set before the connection begins could not be raised later.
    package init?(of socket: borrowing StreamSocket) {
        guard Self.applies(to: socket.peer) else { return nil }
        socket.limitWindow(to: Self.narrowBytes)
    }

    package mutating func received(_ count: Int, on socket: borrowing StreamSocket) {
        guard received < Self.proofBytes else { return }
        received += count
        if received >= Self.proofBytes { socket.limitWindow(to: Self.wideBytes) }
    }
}
