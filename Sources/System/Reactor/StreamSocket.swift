// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// A non-blocking TCP or unix connection.
///
/// Nodes, the HTTP server and the HTTP client use it.
package struct StreamSocket: ~Copyable, Sendable {
    /// A server replaces a balancer's address with that of the balancer's client.
    package var peer: SocketAddress
    private let descriptor: Descriptor

    /// Bytes that `limitUnsent` leaves to the system, about; fewer would slow a download down.
    private static let unsentBytes: Int32 = 64 << 10

    init(adopting descriptor: consuming Descriptor, peer: SocketAddress) {
        self.descriptor = descriptor
        self.peer = peer
    }

    /// Begins to connect.
    ///
    /// The socket becomes writable when the attempt has ended, and the first write fails if the
    /// attempt has. A unix socket without room for another connection throws `Errno.tryAgain`.
    ///
    /// `sendsAtOnce` sets `TCP_NODELAY`. `isHidden` holds back the last step of TCP's handshake
    /// for 200 ms, and has the close reset. A socket that is closed at once then never reaches the
    /// server's `accept`.
    ///
    /// `isNarrow` prepares a connection on loopback for a `NarrowWindow`.
    package static func connecting(
        to address: SocketAddress,
        sendsAtOnce: Bool = true,
        isHidden: Bool = false,
        isNarrow: Bool = false
    ) throws(Errno) -> StreamSocket {
        let descriptor = try Descriptor.socket(address.family, SOCK_STREAM)
        try UserLookup.mark(descriptor, for: address)
        if isNarrow { NarrowWindow.prepare(descriptor, for: address) }
        if isHidden { try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_DEFER_ACCEPT, to: 1) }
        do throws(Errno) {
            try descriptor.connect(address)
        } catch {
            guard error.code == EINPROGRESS else { throw error }
        }
        let socket = StreamSocket(adopting: descriptor, peer: address)
        if case .unix = address {} else if sendsAtOnce { socket.setNoDelay() }
        if isHidden { socket.resetAtClose() }
        return socket
    }

    /// For `EventLoop.register`.
    package var number: Int32 { descriptor.number }

    /// Whether the attempt to connect has succeeded; on loopback that is so at once.
    package var isConnected: Bool {
        var address = sockaddr()
        var size = socklen_t(MemoryLayout<sockaddr>.size)
        return getpeername(descriptor.number, &address, &size) == 0
    }

    /// Sends small writes at once instead of waiting for more (`TCP_NODELAY`).
    package borrowing func setNoDelay() {
        // Fails only for sockets other than TCP, which do not delay.
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_NODELAY, to: 1)
    }

    /// Another descriptor of the same connection.
    package borrowing func shared() throws(Errno) -> StreamSocket {
        StreamSocket(adopting: try Descriptor.sharing(number), peer: peer)
    }

    /// Has the system take only a few bytes that it cannot send yet (`TCP_NOTSENT_LOWAT`).
    ///
    /// Those on their way are not limited, so a distant peer gets its bytes as fast as before.
    package borrowing func limitUnsent() {
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, to: Self.unsentBytes)
    }

    /// Sets how many bytes the peer may send ahead, about; the system then no longer adapts that.
    borrowing func limitWindow(to bytes: Int32) {
        try? descriptor.setOption(SOL_SOCKET, SO_RCVBUF, to: bytes)
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_WINDOW_CLAMP, to: 2 * bytes)
    }

    /// Has the close reset a TCP connection, so that the peer gets an error instead of an end.
    package borrowing func resetAtClose(_ isOn: Bool = true) {
        var option = linger(l_onoff: isOn ? 1 : 0, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        _ = setsockopt(descriptor.number, SOL_SOCKET, SO_LINGER, &option, size)
    }

    /// Has TCP find out within two minutes that the machine of a silent peer is gone.
    package borrowing func keepAlive() {
        try? descriptor.setOption(SOL_SOCKET, SO_KEEPALIVE, to: 1)
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_KEEPIDLE, to: 30)
        try? descriptor.setOption(Int32(IPPROTO_TCP), TCP_KEEPINTVL, to: 10)
    }

    /// Sends one urgent byte, which a peer that has closed its socket answers with a reset.
    ///
    /// A peer that has only ended its sending does not get the byte with its ordinary reads.
    package borrowing func probe() {
        var byte = UInt8(ascii: "\n")
        _ = send(descriptor.number, &byte, 1, Int32(MSG_OOB) | Int32(MSG_NOSIGNAL))
    }

    /// Reads and clears the error of the connection.
    package borrowing func pendingError() -> Errno? { descriptor.pendingError() }

    /// Reads into a new array, which is empty at the end of the stream; `nil` if no bytes wait.
    package borrowing func read(atMost limit: Int) throws(Errno) -> [UInt8]? {
        let number: Int32 = descriptor.number
        var bytes: [UInt8] = []
        let result: TransferResult = try transferCall {
            var received: Int = 0
            bytes = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
                received = recv(number, buffer.baseAddress, limit, 0)
                count = max(0, received)
            }
            return received
        }
        return result == .wouldBlock ? nil : bytes
    }

    /// Reads up to `buffer.count` bytes; `.bytes(0)` is the end of the stream.
    package borrowing func read(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(Errno) -> TransferResult {
        let number = descriptor.number
        return try transferCall { recv(number, buffer.baseAddress, buffer.count, 0) }
    }

    /// Reads like `read(into:)`, but leaves the bytes in the socket.
    package borrowing func peek(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(Errno) -> TransferResult {
        let number = descriptor.number
        return try transferCall { recv(number, buffer.baseAddress, buffer.count, Int32(MSG_PEEK)) }
    }

    /// Writes as many bytes as the system takes.
    package borrowing func write(_ bytes: UnsafeRawBufferPointer) throws(Errno) -> TransferResult {
        let number = descriptor.number
        return try transferCall {
            send(number, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
        }
    }

    /// Writes as many bytes of `first` and then `second` as the system takes, in one call.
    package borrowing func write(
        _ first: UnsafeRawBufferPointer,
        _ second: UnsafeRawBufferPointer
    ) throws(Errno) -> TransferResult {
        guard !second.isEmpty else { return try write(first) }
        guard !first.isEmpty else { return try write(second) }
        let number = descriptor.number
        let pieces = [first, second].map { piece in
            iovec(
                iov_base: UnsafeMutableRawPointer(mutating: piece.baseAddress),
                iov_len: piece.count
            )
        }
        return try transferCall {
            pieces.withUnsafeBufferPointer { pieces in
                var message = msghdr()
                message.msg_iov = UnsafeMutablePointer(mutating: pieces.baseAddress)
                message.msg_iovlen = pieces.count
                return sendmsg(number, &message, Int32(MSG_NOSIGNAL))
            }
        }
    }

    /// Writes as many of `bytes`, starting at `offset`, as the system takes.
    ///
    /// `isFollowed` promises another write at once, so that TCP sends no short segment between.
    package borrowing func write(_ bytes: [UInt8], from offset: Int, isFollowed: Bool = false)
        throws(Errno) -> TransferResult
    {
        let flags = Int32(MSG_NOSIGNAL) | (isFollowed ? Int32(MSG_MORE) : 0)
        let number = descriptor.number
        return try transferCall {
            bytes.withUnsafeBytes { whole in
                let rest = UnsafeRawBufferPointer(rebasing: whole[offset...])
                return send(number, rest.baseAddress, rest.count, flags)
            }
        }
    }

    /// Closes the sending side; reading goes on.
    package borrowing func shutdownWriting() throws(Errno) {
        let number = descriptor.number
        _ = try systemCall { shutdown(number, Int32(SHUT_WR)) }
    }

    /// Whether the peer's system has acknowledged all bytes and their end; call it after
    /// `shutdownWriting()`.
    package borrowing func endIsAcknowledged() throws(Errno) -> Bool {
        let number = descriptor.number
        switch try systemCall({ clinux_end_acknowledged(number) }) {
        case 0: return false
        case 1: return true
        default:
            // The connection was closed by both sides, or broke: then there is a pending error.
            if let error = descriptor.pendingError() { throw error }
            return true
        }
    }

    /// Written bytes that the peer's system has not acknowledged.
    package borrowing func unacknowledgedBytes() throws(Errno) -> Int {
        let number = descriptor.number
        let count = try systemCall { clinux_unacknowledged(number) }
        // Checked after the count: a connection that breaks discards its bytes, and counts 0.
        if let error = descriptor.pendingError() { throw error }
        return Int(count)
    }

    /// The segments that TCP has lost so far, and its shortest round trip; `nil` if not known.
    package var quality: (lostSegments: Int, roundTrip: Duration?)? {
        var lost: UInt32 = 0
        var microseconds: UInt32 = 0
        guard clinux_tcp_quality(descriptor.number, &lost, &microseconds) == 0 else { return nil }
        return (Int(lost), microseconds == .max ? nil : .microseconds(microseconds))
    }

    /// Whether the peer's system has acknowledged all written bytes.
    package borrowing func everythingIsAcknowledged() throws(Errno) -> Bool {
        try unacknowledgedBytes() == 0
    }
}

/// A non-blocking socket that accepts TCP or unix connections.
package struct ListeningSocket: ~Copyable, Sendable {
    package let address: SocketAddress
    private let descriptor: Descriptor

    /// Binds and listens.
    ///
    /// With port 0 the system chooses one, which `address` has.
    ///
    /// The kernel holds up to `backlog` connections until they are accepted.
    /// A unix socket gets `unixMode` before it listens: set later, other users could connect first.
    package static func bind(
        to address: SocketAddress,
        backlog: Int32 = 1_024,
        unixMode: UInt32 = 0o600
    ) throws(Errno) -> ListeningSocket {
        let descriptor: Descriptor
        var bound = address
        if case .unix(let path) = address {
            descriptor = try Descriptor.socket(address.family, SOCK_STREAM)
            try descriptor.bind(address)
            _ = try systemCall { chmod(path, unixMode) }
        } else {
            descriptor = try boundDescriptor(address)
            bound = try descriptor.localAddress()
        }
        let number = descriptor.number
        _ = try systemCall { listen(number, backlog) }
        return ListeningSocket(address: bound, descriptor: descriptor)
    }

    /// Checks that no other program listens on a TCP address, and returns it with the port that the
    /// system chooses for 0.
    ///
    /// Does not listen, because closing a listening socket resets the connections that it holds.
    package static func unusedAddress(_ address: SocketAddress) throws(Errno) -> SocketAddress {
        try boundDescriptor(address).localAddress()
    }

    private static func boundDescriptor(_ address: SocketAddress) throws(Errno) -> Descriptor {
        let descriptor = try Descriptor.socket(address.family, SOCK_STREAM)
        try descriptor.restrictToIPv6(address)
        // Lets a restarted node bind its port despite connections in TIME_WAIT. A port with a
        // listener stays refused.
        try descriptor.setOption(SOL_SOCKET, SO_REUSEADDR, to: 1)
        try descriptor.bind(address)
        return descriptor
    }

    init(address: SocketAddress, descriptor: consuming Descriptor) {
        self.address = address
        self.descriptor = descriptor
    }

    /// For `EventLoop.register`.
    package var number: Int32 { descriptor.number }

    /// Broken connections that one `accept` skips; the rest waits for the next turn of the loop.
    private static let skippedConnections = 64

    /// The next waiting connection, if any; skips broken ones.
    package borrowing func accept() throws(Errno) -> StreamSocket? {
        var storage = sockaddr_storage()
        var length = socklen_t()
        for _ in 0..<Self.skippedConnections {
            let number = clinux_accept(descriptor.number, &storage, &length)
            if number >= 0 {
                let peer = SocketAddress(storage) ?? .unix(path: "")
                return StreamSocket(adopting: Descriptor(adopting: number), peer: peer)
            }
            let error = Errno.last
            if error.code == EAGAIN || error.code == EWOULDBLOCK { return nil }
            guard error.code == EINTR || error.concernsOneConnection else { throw error }
        }
        return nil
    }
}

/// Sockets that a service manager has opened and passed to this process.
extension ListeningSocket {
    /// The address on which the socket `number` listens.
    ///
    /// Throws `EBADF` or `ENOTSOCK` if `number` is not a socket, and `EINVAL` if the socket is not
    /// a listening TCP or unix stream socket.
    package static func address(ofPassed number: Int32) throws(Errno) -> SocketAddress {
        guard try Descriptor.option(SO_TYPE, of: number) == Int32(SOCK_STREAM.rawValue),
            try Descriptor.option(SO_ACCEPTCONN, of: number) == 1
        else { throw Errno(code: EINVAL) }
        let (storage, length) = try SocketAddress.boundName(of: number)
        if Int32(storage.ss_family) == AF_UNIX { return .unix(path: path(storage, length)) }
        guard let address = SocketAddress(storage) else { throw Errno(code: EINVAL) }
        return address
    }

    /// Duplicates the passed descriptor `number`; the original stays open.
    package static func sharing(_ number: Int32) throws(Errno) -> ListeningSocket {
        ListeningSocket(
            address: try address(ofPassed: number),
            descriptor: try Descriptor.sharing(number)
        )
    }

    /// Shares the socket that `store` has at this address, or else binds a new one.
    package static func open(
        at address: SocketAddress,
        in store: ListenerStore,
        backlog: Int32 = 1_024
    )
        throws(Errno) -> ListeningSocket
    {
        guard let number = store.number(at: ListenerStore.Place(address)) else {
            return try bind(to: address, backlog: backlog)
        }
        return try sharing(number)
    }

    /// The path of a unix socket.
    ///
    /// An abstract name, which begins with a zero byte, is written with `@` instead.
    private static func path(_ storage: sockaddr_storage, _ length: socklen_t) -> String {
        let start = MemoryLayout<sockaddr_un>.offset(of: \.sun_path) ?? 2
        return withUnsafeBytes(of: storage) { bytes in
            let name = bytes[start..<max(start, min(Int(length), bytes.count))]
            guard name.first == 0 else {
                return String(decoding: name.prefix { $0 != 0 }, as: UTF8.self)
            }
            return "@" + String(decoding: name.dropFirst(), as: UTF8.self)
        }
    }
}

extension [UInt8] {
    /// Has `read` fill a new array, which spares a copy; `nil` if it would block, empty at the end.
    package init?(
        upTo most: Int,
        readBy read: (UnsafeMutableRawBufferPointer) throws(Errno) -> TransferResult
    ) throws(Errno) {
        var outcome: Result<TransferResult, Errno> = .success(.wouldBlock)
        let content = [UInt8](unsafeUninitializedCapacity: most) { buffer, count in
            let room = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: most)
            outcome = Result { () throws(Errno) in try read(room) }
            if case .success(.bytes(let filled)) = outcome { count = filled }
        }
        guard case .bytes = try outcome.get() else { return nil }
        // A small piece is copied, so that it does not hold the memory of a large one.
        self = content.count >= most / 2 ? content : content.withUnsafeBytes { [UInt8]($0) }
    }
}
