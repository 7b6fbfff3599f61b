// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// An IPv4 or IPv6 address with a port, or the path of a unix socket.
package enum SocketAddress: Hashable, Sendable {
    /// `address` in host order.
    case ipv4(address: UInt32, port: UInt16)
    /// `high` and `low` are the two halves in host order.
    case ipv6(high: UInt64, low: UInt64, port: UInt16, scope: UInt32)
    /// At most 107 bytes.
    case unix(path: String)

    /// Parses an IP literal without brackets; IPv6 may have a zone (`fe80::1%eth0`).
    package init?(literal: String, port: UInt16) {
        var four = in_addr()
        if inet_pton(AF_INET, literal, &four) == 1 {
            self = .ipv4(address: UInt32(bigEndian: four.s_addr), port: port)
            return
        }
        let parts = literal.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard let host = parts.first else { return nil }
        var six = in6_addr()
        guard inet_pton(AF_INET6, String(host), &six) == 1 else { return nil }
        var scope: UInt32 = 0
        if parts.count == 2 {
            scope = UInt32(parts[1]) ?? if_nametoindex(String(parts[1]))
            guard scope != 0 else { return nil }
        }
        self = .init(six, port: port, scope: scope)
    }

    private init(_ address: in6_addr, port: UInt16, scope: UInt32) {
        let (high, low) = withUnsafeBytes(of: address) {
            (
                UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 0, as: UInt64.self)),
                UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
            )
        }
        self = .ipv6(high: high, low: low, port: port, scope: scope)
    }

    package var port: UInt16 {
        get {
            switch self {
            case .ipv4(_, let port), .ipv6(_, _, let port, _): port
            case .unix: 0
            }
        }
        set {
            switch self {
            case .ipv4(let address, _): self = .ipv4(address: address, port: newValue)
            case .ipv6(let high, let low, _, let scope):
                self = .ipv6(high: high, low: low, port: newValue, scope: scope)
            case .unix: break
            }
        }
    }

    /// Whether a socket bound to this address listens on all interfaces.
    package var isWildcard: Bool {
        switch self {
        case .ipv4(let address, _): address == 0
        case .ipv6(let high, let low, _, _): high == 0 && low == 0
        case .unix: false
        }
    }

    /// The IPv4 address of an IPv4-mapped IPv6 address; any other address unchanged.
    package var unmapped: SocketAddress {
        guard case .ipv6(0, let low, let port, _) = self, low >> 32 == 0xFFFF else { return self }
        return .ipv4(address: UInt32(truncatingIfNeeded: low), port: port)
    }

    /// The IPv4-mapped IPv6 form, with which an IPv6 socket reaches an IPv4 address; any other
    /// address unchanged.
    package var mapped: SocketAddress {
        guard case .ipv4(let address, let port) = self else { return self }
        return .ipv6(high: 0, low: 0xFFFF_0000_0000 | UInt64(address), port: port, scope: 0)
    }

    package var isLoopback: Bool {
        switch self {
        case .ipv4(let address, _): address >> 24 == 127
        case .ipv6(0, let low, _, _): low == 1 || low >> 24 == 0xFFFF_7F
        case .ipv6: false
        case .unix: true
        }
    }

    /// Whether an address is private by RFC 6890: RFC 1918, shared address space, link-local IPv4,
    /// loopback, or unique-local IPv6.
    ///
    /// A unix socket is, too.
    package var isPrivate: Bool {
        switch unmapped {
        case .ipv4(let address, _):
            switch address >> 24 {
            case 10, 127: true
            case 100: address >> 22 == 0x6440_0000 >> 22
            case 169: address >> 16 == 0xA9FE
            case 172: address >> 20 == 0xAC1
            case 192: address >> 16 == 0xC0A8
            default: false
            }
        case .ipv6(let high, let low, _, _): high >> 57 == 0x7E || (high == 0 && low == 1)
        case .unix: true
        }
    }

    /// Whether the address is valid on one link only: `169.254.0.0/16` or `fe80::/10`.
    package var isLinkLocal: Bool {
        switch unmapped {
        case .ipv4(let address, _): address >> 16 == 0xA9FE
        case .ipv6(let high, _, _, _): high >> 54 == 0x3FA
        case .unix: false
        }
    }

    var family: Int32 {
        switch self {
        case .ipv4: AF_INET
        case .ipv6: AF_INET6
        case .unix: AF_UNIX
        }
    }
}

extension SocketAddress: CustomStringConvertible {
    /// `ip:port`, IPv6 in brackets; `unix:/path`.
    package var description: String {
        switch self {
        case .ipv4(_, let port): "\(host):\(port)"
        case .ipv6(_, _, let port, _): "[\(host)]:\(port)"
        case .unix(let path): "unix:\(path)"
        }
    }

    /// The address without its port, as text.
    package var host: String {
        switch self {
        case .ipv4(let address, _):
            // Interpolation would cost ten times as much, and each proxied request has this text.
            return String(unsafeUninitializedCapacity: 15) { text in
                var count = 0
                var shift = UInt32(32)
                func append(_ byte: UInt8) {
                    text[count] = byte
                    count += 1
                }
                while shift > 0 {
                    shift -= 8
                    let number = UInt8(truncatingIfNeeded: address >> shift)
                    if number >= 100 { append(0x30 + number / 100) }
                    if number >= 10 { append(0x30 + number / 10 % 10) }
                    append(0x30 + number % 10)
                    if shift > 0 { append(UInt8(ascii: ".")) }
                }
                return count
            }
        case .ipv6(let high, let low, _, let scope):
            var words = (high.bigEndian, low.bigEndian)
            var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
            inet_ntop(AF_INET6, &words, &text, socklen_t(text.count))
            let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            let plain = String(decoding: bytes, as: UTF8.self)
            return scope == 0 ? plain : "\(plain)%\(Self.zone(scope))"
        case .unix(let path):
            return path
        }
    }

    /// The name of the interface with that number, or the number if there is none.
    private static func zone(_ scope: UInt32) -> String {
        var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
        guard if_indextoname(scope, &name) != nil else { return "\(scope)" }
        let bytes = name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension SocketAddress {
    /// The address as a system call takes it.
    var storage: (sockaddr_storage, socklen_t) {
        var storage = sockaddr_storage()
        let length = withUnsafeMutableBytes(of: &storage) { fill($0) }
        return (storage, length)
    }

    func withPointer(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var (storage, length) = storage
        return withUnsafePointer(to: &storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) }
        }
    }

    /// The own address of the socket `number`; `nil` if it cannot be told.
    package static func local(of number: Int32) -> SocketAddress? {
        (try? boundName(of: number)).flatMap { SocketAddress($0.0) }
    }

    /// The address that the socket `number` is bound to, from getsockname(2).
    static func boundName(of number: Int32) throws(Errno) -> (sockaddr_storage, socklen_t) {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let status = withUnsafeMutablePointer(to: &storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                getsockname(number, $0, &length)
            }
        }
        guard status == 0 else { throw .last }
        return (storage, length)
    }

    private func fill(_ bytes: UnsafeMutableRawBufferPointer) -> socklen_t {
        switch self {
        case .ipv4(let address, let port):
            var four = sockaddr_in()
            four.sin_family = sa_family_t(AF_INET)
            four.sin_port = port.bigEndian
            four.sin_addr.s_addr = address.bigEndian
            bytes.storeBytes(of: four, as: sockaddr_in.self)
            return socklen_t(MemoryLayout<sockaddr_in>.size)
        case .ipv6(let high, let low, let port, let scope):
            var six = sockaddr_in6()
            six.sin6_family = sa_family_t(AF_INET6)
            six.sin6_port = port.bigEndian
            six.sin6_scope_id = scope
            withUnsafeMutableBytes(of: &six.sin6_addr) {
                $0.storeBytes(of: high.bigEndian, toByteOffset: 0, as: UInt64.self)
                $0.storeBytes(of: low.bigEndian, toByteOffset: 8, as: UInt64.self)
            }
            bytes.storeBytes(of: six, as: sockaddr_in6.self)
            return socklen_t(MemoryLayout<sockaddr_in6>.size)
        case .unix(let path):
            bytes.storeBytes(of: sa_family_t(AF_UNIX), as: sa_family_t.self)
            let name = Array(path.utf8.prefix(107)) + [0]
            let start = MemoryLayout<sa_family_t>.size
            UnsafeMutableRawBufferPointer(rebasing: bytes[start...]).copyBytes(from: name)
            return socklen_t(start + name.count)
        }
    }

    /// `nil` for an address family other than IPv4, IPv6 and unix.
    init?(_ storage: sockaddr_storage) {
        let address: SocketAddress? = withUnsafeBytes(of: storage) { bytes in
            switch Int32(storage.ss_family) {
            case AF_INET:
                let four = bytes.load(as: sockaddr_in.self)
                return .ipv4(
                    address: UInt32(bigEndian: four.sin_addr.s_addr),
                    port: UInt16(bigEndian: four.sin_port)
                )
            case AF_INET6:
                let six = bytes.load(as: sockaddr_in6.self)
                return SocketAddress(
                    six.sin6_addr,
                    port: UInt16(bigEndian: six.sin6_port),
                    scope: six.sin6_scope_id
                )
            case AF_UNIX:
                return .unix(path: "")
            default:
                return nil
            }
        }
        guard let address else { return nil }
        self = address
    }

    /// Reads an entry of a list from `getaddrinfo` or `getifaddrs`.
    init?(_ pointer: UnsafeMutablePointer<sockaddr>, _ length: UInt32) {
        var storage = sockaddr_storage()
        let size = min(Int(length), MemoryLayout<sockaddr_storage>.size)
        withUnsafeMutableBytes(of: &storage) {
            $0.copyMemory(from: UnsafeRawBufferPointer(start: pointer, count: size))
        }
        self.init(storage)
    }
}

/// Resolves names with the system's resolver, which blocks the thread.
package enum HostLookup {
    /// Further addresses of a name are ignored.
    package static let maximumAddresses = 64

    package struct Failure: Error, Equatable {
        /// The resolver's message.
        package let description: String
        /// Whether the resolver says that the name has no address; see `isDenied`.
        package let isUnknownName: Bool

        /// - Parameters:
        ///   - code: what `getaddrinfo` has returned.
        ///   - cause: the error of the system that `EAI_SYSTEM` stands for.
        init(code: Int32, cause: Errno) {
            let words = gai_strerror(code).map { String(cString: $0) } ?? "error \(code)"
            description = code == EAI_SYSTEM ? "\(cause)" : words
            isUnknownName = code == EAI_NONAME || code == Self.noAddress
        }

        /// `EAI_NODATA` of netdb.h, which is hidden without `_GNU_SOURCE`.
        private static let noAddress: Int32 = -5
    }

    /// Whether the name server itself replies that the name has no address.
    ///
    /// `getaddrinfo` says the same if only one of its two queries has failed, or if another source
    /// of nsswitch.conf follows a name server that is silent.
    package static func isDenied(_ host: String) -> Bool { clinux_name_server_denies(host) != 0 }

    /// The distinct addresses of `host`, each with `port`.
    package static func addresses(
        of host: String,
        port: UInt16,
        atMost limit: Int = maximumAddresses
    ) throws(Failure) -> [SocketAddress] {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        hints.ai_family = AF_UNSPEC
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0 else { throw Failure(code: code, cause: .last) }
        defer { freeaddrinfo(list) }
        var found: [SocketAddress] = []
        var next = list
        while let entry = next?.pointee, found.count < limit {
            next = entry.ai_next
            guard let raw = entry.ai_addr, var address = SocketAddress(raw, entry.ai_addrlen)
            else { continue }
            address.port = port
            if !found.contains(address) { found.append(address) }
        }
        return found
    }
}

/// The name of this machine.
package enum MachineName {
    /// The name that `hostname` prints; `nil` if it is empty or not UTF-8.
    package static var current: String? {
        var text = [CChar](repeating: 0, count: 256)
        guard gethostname(&text, text.count - 1) == 0 else { return nil }
        let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return bytes.isEmpty ? nil : String(validating: bytes, as: UTF8.self)
    }
}
