// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// The sole owner of a file descriptor, which closes it at its end.
package struct Descriptor: ~Copyable, Sendable {
    package let number: Int32

    /// Owns a descriptor that a system call has just created.
    package init(adopting number: Int32) {
        precondition(number >= 0, "cannot own descriptor \(number)")
        self.number = number
    }

    // Not repeated on EINTR: Linux has freed the number by then, and another thread may have it.
    deinit { _ = close(number) }
}

extension Descriptor {
    /// Creates a non-blocking socket that is closed on exec.
    static func socket(_ family: Int32, _ type: __socket_type) throws(Errno) -> Descriptor {
        Descriptor(adopting: try systemCall { clinux_socket(family, Int32(type.rawValue)) })
    }

    /// Duplicates the descriptor of a socket, and makes the socket non-blocking.
    static func sharing(_ number: Int32) throws(Errno) -> Descriptor {
        guard fcntl(number, F_SETFL, fcntl(number, F_GETFL) | O_NONBLOCK) == 0 else { throw .last }
        return Descriptor(adopting: try systemCall { fcntl(number, F_DUPFD_CLOEXEC, 3) })
    }

    borrowing func bind(_ address: SocketAddress) throws(Errno) {
        let number = self.number
        _ = try systemCall { address.withPointer { Glibc.bind(number, $0, $1) } }
    }

    /// Throws `EINPROGRESS` while the connection is being made.
    borrowing func connect(_ address: SocketAddress) throws(Errno) {
        let number = self.number
        _ = try systemCall { address.withPointer { Glibc.connect(number, $0, $1) } }
    }

    borrowing func setOption(_ level: Int32, _ name: Int32, to value: Int32) throws(Errno) {
        var value = value
        let number = self.number
        _ = try systemCall {
            setsockopt(number, level, name, &value, socklen_t(MemoryLayout<Int32>.size))
        }
    }

    /// Reads an option of `SOL_SOCKET`; `number` may be a descriptor without a socket.
    static func option(_ name: Int32, of number: Int32) throws(Errno) -> Int32 {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        guard getsockopt(number, SOL_SOCKET, name, &value, &length) == 0 else { throw .last }
        return value
    }

    /// Lets a socket that is bound to all IPv6 interfaces take IPv4 as well, and no other one.
    borrowing func restrictToIPv6(_ address: SocketAddress) throws(Errno) {
        guard case .ipv6 = address else { return }
        try setOption(Int32(IPPROTO_IPV6), IPV6_V6ONLY, to: address.isWildcard ? 0 : 1)
    }

    /// Requests a buffer size (`SO_RCVBUF`, `SO_SNDBUF`), halved until the kernel grants it.
    borrowing func requestBuffer(_ option: Int32, bytes: Int) {
        var request = bytes
        while request >= 4_096 {
            do {
                try setOption(SOL_SOCKET, option, to: Int32(clamping: request))
                return
            } catch {
                request /= 2
            }
        }
    }

    borrowing func localAddress() throws(Errno) -> SocketAddress {
        let (storage, _) = try SocketAddress.boundName(of: number)
        guard let address = SocketAddress(storage) else { throw Errno(code: EAFNOSUPPORT) }
        return address
    }

    /// Reads and clears the error that the socket has stored (`SO_ERROR`).
    borrowing func pendingError() -> Errno? {
        do throws(Errno) {
            let code = try Self.option(SO_ERROR, of: number)
            return code == 0 ? nil : Errno(code: code)
        } catch {
            return error
        }
    }
}

/// Makes a system call that returns a negative number on failure, and repeats it on `EINTR`.
///
/// `EBADF` and `EFAULT` are bugs of this program, never caused by a peer, and stop the process.
func systemCall<Result: SignedInteger>(_ call: () -> Result) throws(Errno) -> Result {
    while true {
        let result = call()
        if result >= 0 { return result }
        let error = Errno.last
        if error.code == EINTR { continue }
        precondition(error.code != EBADF && error.code != EFAULT, "a call failed: \(error)")
        throw error
    }
}

/// The result of a read or a write on a non-blocking socket.
package enum TransferResult: Equatable, Sendable {
    /// The number of bytes; for a read, 0 is the end of the stream.
    case bytes(Int)
    case wouldBlock
}

/// Makes a system call that moves bytes, as `systemCall` does; `EAGAIN` is a result, not an error.
func transferCall(_ call: () -> Int) throws(Errno) -> TransferResult {
    do {
        return .bytes(try systemCall(call))
    } catch {
        guard error.code == EAGAIN || error.code == EWOULDBLOCK else { throw error }
        return .wouldBlock
    }
}

/// The error of a system call.
package struct Errno: Error, Hashable, Sendable, CustomStringConvertible {
    package let code: Int32

    package init(code: Int32) { self.code = code }

    /// The error of this thread's last failed call, until the next call.
    package static var last: Errno { Errno(code: errno) }

    /// For connect(2) of a unix socket: the queue of the listener is full.
    package static let tryAgain = Errno(code: EAGAIN)
    package static let addressInUse = Errno(code: EADDRINUSE)
    package static let addressNotAvailable = Errno(code: EADDRNOTAVAIL)
    package static let permissionDenied = Errno(code: EACCES)
    package static let connectionRefused = Errno(code: ECONNREFUSED)
    package static let connectionReset = Errno(code: ECONNRESET)
    package static let timedOut = Errno(code: ETIMEDOUT)
    package static let messageTooLong = Errno(code: EMSGSIZE)
    package static let familyNotSupported = Errno(code: EAFNOSUPPORT)

    /// Whether a send failed because of its destination, not of this machine (protocol §11.2).
    package var isRemotesFault: Bool {
        switch code {
        case ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN: true
        default: false
        }
    }

    /// Whether this machine could not try: it lacks descriptors, memory or ports, or forbids the
    /// call.
    ///
    /// Such an error says nothing about the peer.
    package var isLocalFault: Bool {
        switch code {
        case EMFILE, ENFILE, ENOBUFS, ENOMEM, EADDRNOTAVAIL, EAGAIN, EACCES, EPERM: true
        default: false
        }
    }

    /// Whether accept(2) reports an error of the next connection, not of the listening socket.
    ///
    /// "Error handling" in its manual page lists them.
    var concernsOneConnection: Bool {
        switch code {
        case ECONNABORTED, EPROTO, ENETDOWN, ENOPROTOOPT, EHOSTDOWN, ENONET, EHOSTUNREACH,
            EOPNOTSUPP, ENETUNREACH:
            true
        default: false
        }
    }

    package var description: String {
        var text = [CChar](repeating: 0, count: 128)
        guard strerror_r(code, &text, text.count) == 0 else { return "error \(code)" }
        let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension Descriptor {
    /// How many descriptors the process may have open.
    package static var limit: Int {
        var limit = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        return Int(clamping: limit.rlim_cur)
    }
}
