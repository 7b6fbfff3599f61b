// SPDX-License-Identifier: Apache-2.0

import Glibc
import Reactor
import TLS
import Testing

/// A blocking client on a plain socket, with which a test sees the exact bytes.
final class Client {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// One response.
    struct Received: Equatable {
        let status: Int
        let fields: [String: String]
        let body: String
    }

    private let socket: Int32
    private var tls: TLSStream?
    private var pending: [UInt8] = []
    /// The longest wait in milliseconds.
    private let patience: Int32 = 30_000

    /// `address` is a server's `boundAddress`; `source` is the last byte of the address on
    /// loopback from which it connects.
    ///
    /// With `trust` it speaks TLS.
    init(_ address: String, source: UInt32 = 1, trust: ServerTrust? = nil) throws {
        if address.hasPrefix("unix:") {
            socket = try Self.connectUnix(String(address.dropFirst(5)))
        } else {
            let port = UInt16(address.split(separator: ":").last!)!
            socket = try Self.connectLoopback(port, from: source)
        }
        if let trust { try shakeHands(trust) }
    }

    deinit { close(socket) }

    private func shakeHands(_ trust: ServerTrust) throws {
        _ = fcntl(socket, F_SETFL, O_NONBLOCK)
        let tls = try trust.connect(on: socket, to: "localhost")
        self.tls = tls
        while true {
            switch tls.shakeHands() {
            case .done: return
            case .wantsRead: try wait(for: POLLIN)
            case .wantsWrite: try wait(for: POLLOUT)
            case .lost, .plainText, .failed: throw Failure(description: "TLS: \(tls.problem)")
            }
        }
    }

    func send(_ text: String) throws { try send(Array(text.utf8)) }

    func send(_ bytes: [UInt8]) throws {
        var sent = 0
        while sent < bytes.count {
            try wait(for: POLLOUT)
            let count = try bytes.withUnsafeBytes { bytes in
                let rest = UnsafeRawBufferPointer(rebasing: bytes[sent...])
                return try tls.map { try Self.count($0.write(rest, .init(start: nil, count: 0))) }
                    ?? Glibc.send(socket, rest.baseAddress!, rest.count, Int32(MSG_NOSIGNAL))
            }
            if count == 0, tls != nil { continue }
            guard count > 0 else { throw Failure(description: "send: errno \(errno)") }
            sent += count
        }
    }

    /// Sends until the socket is full; returns the number of bytes.
    func sendWhatFits(_ bytes: [UInt8]) -> Int {
        max(
            0,
            bytes.withUnsafeBytes {
                Glibc.send(
                    socket,
                    $0.baseAddress,
                    $0.count,
                    Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT)
                )
            }
        )
    }

    private static func count(_ transfer: Transfer) -> Int {
        if case .bytes(let count) = transfer { count } else { 0 }
    }

    func endSending() {
        tls?.end()
        shutdown(socket, Int32(SHUT_WR))
    }

    /// Ends the sending side, and waits until the server's system has received that end.
    func deliverEnd() async throws {
        endSending()
        try await eventually { isEndAcknowledged }
    }

    /// Whether the connection is in the state FIN-WAIT-2, the first byte of `TCP_INFO` (tcp(7)).
    private var isEndAcknowledged: Bool {
        let (information, waitsForPeer): (Int32, UInt8) = (11, 5)
        var state: UInt8 = 0
        var length = socklen_t(MemoryLayout.size(ofValue: state))
        return getsockopt(socket, Int32(IPPROTO_TCP), information, &state, &length) == 0
            && state == waitsForPeer
    }

    /// Reads the next response; with `toHead`, one to HEAD, which has no content.
    func response(toHead: Bool = false) throws -> Received {
        let end = Array("\r\n\r\n".utf8)
        while pending.firstRange(of: end) == nil { try readMore() }
        let split = pending.firstRange(of: end)!
        let lines = String(decoding: pending[..<split.lowerBound], as: UTF8.self)
            .split(separator: "\r\n")
        pending.removeSubrange(..<split.upperBound)
        var fields: [String: String] = [:]
        for line in lines.dropFirst() {
            let sides = line.split(separator: ":", maxSplits: 1)
            fields[sides[0].lowercased()] = String(sides[1].drop { $0 == " " })
        }
        let length = toHead ? 0 : Int(fields["content-length"] ?? "0")!
        while pending.count < length { try readMore() }
        let body = String(decoding: pending.prefix(length), as: UTF8.self)
        pending.removeSubrange(..<length)
        return Received(
            status: Int(lines[0].split(separator: " ")[1])!,
            fields: fields,
            body: body
        )
    }

    /// Skips the head of a streamed response.
    func skipHead() throws {
        let end = Array("\r\n\r\n".utf8)
        while pending.firstRange(of: end) == nil { try readMore() }
        pending.removeSubrange(..<pending.firstRange(of: end)!.upperBound)
    }

    /// Reads this many lines of chunked content.
    func content(_ lines: Int) throws -> String {
        var content: [UInt8] = []
        while content.count(where: { $0 == 0x0A }) < lines {
            while pending.firstRange(of: Array("\r\n".utf8)) == nil { try readMore() }
            let line = pending.firstRange(of: Array("\r\n".utf8))!
            let size = Int(String(decoding: pending[..<line.lowerBound], as: UTF8.self), radix: 16)!
            while pending.count < line.upperBound + size + 2 { try readMore() }
            content += pending[line.upperBound..<line.upperBound + size]
            pending.removeSubrange(..<(line.upperBound + size + 2))
        }
        return String(decoding: content, as: UTF8.self)
    }

    /// Reads until the server closes the connection, and returns the bytes.
    func restUntilClose() throws -> String {
        while true {
            do {
                try readMore()
            } catch is EndOfStream {
                return String(decoding: pending, as: UTF8.self)
            }
        }
    }

    /// Reads and drops all bytes until the server closes the connection.
    func skipUntilClose() throws {
        do {
            while true {
                try readMore()
                pending = []
            }
        } catch is EndOfStream {}
    }

    struct EndOfStream: Error {}

    /// The common name of the server's certificate.
    var serverName: String? { tls?.peerName }

    /// Waits for bytes, and returns them as they came.
    func receive() throws -> [UInt8] {
        if pending.isEmpty { try readMore() }
        defer { pending = [] }
        return pending
    }

    private func readMore() throws {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        if let tls {
            while true {
                switch try buffer.withUnsafeMutableBytes({ try tls.read(into: $0) }) {
                case .bytes(0): throw EndOfStream()
                case .bytes(let count): return pending += buffer[..<count]
                case .wouldBlock: try wait(for: POLLIN)
                }
            }
        }
        try wait(for: POLLIN)
        let count = recv(socket, &buffer, buffer.count, 0)
        guard count >= 0 else { throw Failure(description: "recv: errno \(errno)") }
        guard count > 0 else { throw EndOfStream() }
        pending += buffer[..<count]
    }

    private func wait(for events: Int32) throws {
        var descriptor = pollfd(fd: socket, events: Int16(events), revents: 0)
        guard poll(&descriptor, 1, patience) > 0 else {
            throw Failure(description: "nothing happened within \(patience) ms")
        }
    }

    private static func connectLoopback(_ port: UInt16, from source: UInt32) throws -> Int32 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0000 | source).bigEndian
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                guard source == 1 || bind(socket, $0, length) == 0 else { return Int32(-1) }
                pointer.pointee.sin_port = port.bigEndian
                pointer.pointee.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
                return connect(socket, $0, length)
            }
        }
        guard result == 0 else { throw Failure(description: "connect: errno \(errno)") }
        return socket
    }

    private static func connectUnix(_ path: String) throws -> Int32 {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(socket, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard result == 0 else { throw Failure(description: "connect: errno \(errno)") }
        return socket
    }
}
