// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

@testable import Reactor

@Suite(.scoped) struct BufferTests {
    @Test func `a packet socket gets the buffers that it asks for`() throws {
        let address = try #require(SocketAddress(literal: "127.0.0.1", port: 0))
        let socket = try DatagramSocket(
            bindingTo: address,
            receiveBufferBytes: 16_384,
            sendBufferBytes: 32_768
        )
        for (option, wanted) in [(SO_RCVBUF, 16_384), (SO_SNDBUF, 32_768)] {
            var granted: Int32 = 0
            var length = socklen_t(MemoryLayout<Int32>.size)
            #expect(getsockopt(socket.number, SOL_SOCKET, option, &granted, &length) == 0)
            // The kernel doubles the value for its own data (socket(7)).
            #expect(Int(granted) == 2 * wanted)
        }
    }
}

@Suite(.scoped) struct ErrorTests {
    @Test func `an error of one connection is not one of the listening socket`() {
        // accept(2), "Error handling".
        for code in [ENETDOWN, EPROTO, ENOPROTOOPT, EHOSTDOWN, ENONET, EHOSTUNREACH, ENETUNREACH] {
            #expect(Errno(code: code).concernsOneConnection, "\(Errno(code: code))")
        }
        for code in [EMFILE, ENFILE, ENOBUFS, ENOMEM, EINVAL, EPERM] {
            #expect(!Errno(code: code).concernsOneConnection, "\(Errno(code: code))")
        }
    }

    @Test func `a resolver that lacks descriptors says so, and not "system error"`() {
        let errno = Errno(code: EMFILE)
        let failure = HostLookup.Failure(code: EAI_SYSTEM, cause: errno)
        #expect(failure.description == "Too many open files")
        let unknown = HostLookup.Failure(code: EAI_NONAME, cause: errno)
        #expect(unknown.description == "Name or service not known")
    }
}

@Suite(.scoped) struct SocketAddressTests {
    @Test(arguments: [
        ("127.0.0.1", "127.0.0.1:80"), ("::1", "[::1]:80"), ("2001:db8::a", "[2001:db8::a]:80"),
        ("::ffff:1.2.3.4", "[::ffff:1.2.3.4]:80"),
    ])
    func `a literal is read and written`(literal: String, text: String) throws {
        let address = try #require(SocketAddress(literal: literal, port: 80))
        #expect("\(address)" == text)
        let (storage, _) = address.storage
        #expect(SocketAddress(storage) == address)
    }

    @Test(arguments: ["", "localhost", "1.2.3", "1.2.3.4.5", "1.2.3.4:80", "[::1]", "::1%nope9"])
    func `what is no literal is refused`(text: String) {
        #expect(SocketAddress(literal: text, port: 1) == nil)
    }

    @Test func `an address on one link is read and written with its interface`() throws {
        let address = try #require(SocketAddress(literal: "fe80::1%lo", port: 80))
        #expect("\(address)" == "[fe80::1%lo]:80")
        let (storage, _) = address.storage
        #expect(SocketAddress(storage) == address)
        // An interface that is gone keeps its number.
        let gone = SocketAddress(literal: "fe80::1%999999", port: 80)
        #expect(gone?.host == "fe80::1%999999")
    }

    @Test(arguments: [
        ("fe80::1", true), ("febf::1", true), ("169.254.1.1", true), ("::ffff:169.254.1.1", true),
        ("fec0::1", false), ("fd00::1", false), ("10.0.0.1", false),
    ])
    func `an address that is valid on one link only is known`(
        literal: String,
        isLinkLocal: Bool
    ) throws {
        let address = try #require(SocketAddress(literal: literal, port: 1))
        #expect(address.isLinkLocal == isLinkLocal)
    }

    @Test func `mapped and unmapped are each other's opposite`() throws {
        let four = try #require(SocketAddress(literal: "10.1.2.3", port: 7))
        #expect("\(four.mapped)" == "[::ffff:10.1.2.3]:7")
        #expect(four.mapped.unmapped == four)
        #expect(four.unmapped == four)
    }

    @Test(arguments: [
        ("127.0.0.1", true), ("127.9.9.9", true), ("::1", true), ("::ffff:127.0.0.1", true),
        ("128.0.0.1", false), ("::2", false), ("0.0.0.0", false),
    ])
    func `loopback is known`(literal: String, isLoopback: Bool) throws {
        #expect(try #require(SocketAddress(literal: literal, port: 1)).isLoopback == isLoopback)
    }
}

@Suite(.scoped) struct ListeningSocketTests {
    @Test func `an address is unused until somebody listens there`() throws {
        let any = try #require(SocketAddress(literal: "127.0.0.1", port: 0))
        let unused = try ListeningSocket.unusedAddress(any)
        #expect(unused.port != 0)
        let listener = try ListeningSocket.bind(to: unused)
        #expect(throws: Errno.addressInUse) { _ = try ListeningSocket.unusedAddress(unused) }
        #expect(listener.address == unused)
    }
}

@Suite(.scoped) struct DatagramSocketTests {
    private let loopback = SocketAddress.ipv4(address: 0x7F00_0001, port: 0)

    @Test func `many datagrams go in few calls and come whole`() throws {
        let receiver = try DatagramSocket(bindingTo: loopback)
        let sender = try DatagramSocket(bindingTo: loopback)
        let packets = (1...100).map { size in
            (bytes: [UInt8](repeating: UInt8(size), count: size * 10), to: receiver.address)
        }
        var sent = 0
        sender.send(packets) { _, outcome in if outcome == .sent { sent += 1 } }
        #expect(sent == 100)
        var sizes: [Int] = []
        var source: SocketAddress?
        while try receiver.receive({ bytes, from in
            sizes.append(bytes.count)
            source = from
        }) > 0 {}
        #expect(sizes == (1...100).map { $0 * 10 })
        #expect(source == sender.address)
    }

    @Test func `one that cannot go does not keep the others back`() throws {
        let receiver = try DatagramSocket(bindingTo: loopback)
        let sender = try DatagramSocket(bindingTo: loopback)
        let tooLarge = [UInt8](repeating: 0, count: 65_536)
        let packets = [
            (bytes: [1], to: receiver.address), (bytes: tooLarge, to: receiver.address),
            (bytes: [3], to: receiver.address),
        ]
        var outcomes: [Int: DatagramSocket.Sent] = [:]
        sender.send(packets) { outcomes[$0] = $1 }
        #expect(outcomes == [0: .sent, 1: .failed(.messageTooLong), 2: .sent])
    }

    @Test func `an occupied port is refused`() throws {
        let first = try DatagramSocket(bindingTo: loopback)
        #expect(throws: Errno.addressInUse) { _ = try DatagramSocket(bindingTo: first.address) }
    }
}

@Suite(.scoped) struct StreamSocketTests {
    @Test func `a stream is known to be taken when its end is acknowledged`() async throws {
        let loopback = SocketAddress.ipv4(address: 0x7F00_0001, port: 0)
        let listener = try ListeningSocket.bind(to: loopback)
        let client = try StreamSocket.connecting(to: listener.address)
        let payload: [UInt8] = [1, 2, 3]
        let written = try payload.withUnsafeBytes { try client.write($0) }
        #expect(written == .bytes(3))
        try client.shutdownWriting()
        // The kernel may delay an acknowledgement, and does not report it.
        // The connection is not accepted: the peer's system has taken the bytes.
        try eventually { try client.endIsAcknowledged() }
        guard let server = try listener.accept() else {
            Issue.record("no connection waits")
            return
        }
        var buffer = [UInt8](repeating: 0, count: 16)
        let read = try buffer.withUnsafeMutableBytes { try server.read(into: $0) }
        #expect(read == .bytes(3))
        let end = try buffer.withUnsafeMutableBytes { try server.read(into: $0) }
        #expect(end == .bytes(0))
    }

    @Test func `a refused connection says so at the first write`() throws {
        let loopback = SocketAddress.ipv4(address: 0x7F00_0001, port: 1)
        #expect(throws: Errno.connectionRefused) {
            let client = try StreamSocket.connecting(to: loopback)
            for _ in 0..<2_000 {
                _ = try [UInt8(1)].withUnsafeBytes { try client.write($0) }
            }
        }
    }

    @Test func `a unix socket is private from its first moment`() throws {
        let path = Temporary.path()
        let listener = try ListeningSocket.bind(to: .unix(path: path))
        var status = stat()
        #expect(stat(path, &status) == 0)
        #expect(status.st_mode & 0o777 == 0o600)
        let client = try StreamSocket.connecting(to: .unix(path: path))
        #expect(client.peer == .unix(path: path))
        guard try listener.accept() != nil else {
            Issue.record("no connection waits")
            return
        }
    }
}
