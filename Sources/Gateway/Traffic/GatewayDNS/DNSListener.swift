// SPDX-License-Identifier: Apache-2.0

import DNS
import Determinism
import Reactor

/// The sockets of a `DNSServer`, on its thread: one for UDP, one for TCP, and the connections.
final class DNSListener: ReadinessHandler {
    /// Open connections; a further one takes the place of the oldest.
    static let connectionLimit: Int = 128
    /// How long nothing is accepted after the system has refused a descriptor.
    private static let acceptPause: Duration = .milliseconds(100)

    private let packets: DNSPackets
    private let socket: ListeningSocket
    private unowned let loop: EventLoop
    private let responder: DNSResponder
    private let store: ListenerStore
    /// The oldest first.
    private var connections: [DNSConnection] = []

    var address: SocketAddress { packets.socket.address }

    init(
        at address: SocketAddress,
        in store: ListenerStore,
        on loop: EventLoop,
        _ responder: DNSResponder
    ) throws(Errno) {
        let socket = try ListeningSocket.open(at: address, in: store)
        let udp = ListenerStore.Place(address, isDatagram: true)
        let datagrams: DatagramSocket =
            if let number = store.number(at: udp) {
                try DatagramSocket(sharing: number)
            } else {
                try DatagramSocket(bindingTo: socket.address)
            }
        store.keep(socket.number, at: ListenerStore.Place(address))
        store.keep(datagrams.number, at: udp)
        packets = DNSPackets(datagrams, responder)
        self.store = store
        self.socket = socket
        self.loop = loop
        self.responder = responder
        try loop.register(packets.socket.number, for: [], handler: packets)
        try loop.register(self.socket.number, for: [], handler: self)
    }

    /// Begins to read the queries, which wait in the sockets until then.
    func begin() {
        for number in [packets.socket.number, socket.number] {
            try? loop.modify(number, for: .read)
        }
    }

    /// Leaves new connections to the next process if it gets the socket; this one would cut them.
    func handOver() {
        if store.outlivesProcess(ListenerStore.Place(address)) { loop.deregister(socket.number) }
    }

    func ready(_ readiness: Readiness) {
        do throws(Errno) {
            guard let stream = try socket.accept() else { return }
            if connections.count >= Self.connectionLimit { connections.first?.close() }
            let connection = try DNSConnection(stream, on: loop, responder) { [weak self] closed in
                self?.connections.removeAll { $0 === closed }
            }
            connections.append(connection)
        } catch {
            // The waiting connection would keep the socket ready, and the thread busy.
            try? loop.modify(socket.number, for: [])
            loop.schedule(at: loop.now + Self.acceptPause) { [weak self] in
                guard let self else { return }
                try? loop.modify(socket.number, for: .read)
            }
        }
    }
}

/// Answers the queries that come by UDP.
private final class DNSPackets: ReadinessHandler {
    let socket: DatagramSocket
    private let responder: DNSResponder

    init(_ socket: DatagramSocket, _ responder: DNSResponder) {
        self.socket = socket
        self.responder = responder
    }

    func ready(_ readiness: Readiness) {
        var responses: [(bytes: [UInt8], to: SocketAddress)] = []
        // An error is of an earlier packet, and over when it has been read.
        _ = try? socket.receive { bytes, source in
            let isNear = source.isPrivate || source.isLinkLocal
            let response = responder.response(
                to: Array(bytes),
                by: isNear ? .packet : .publicPacket
            )
            if let response { responses.append((response, source)) }
        }
        // A response that cannot be sent is asked for again.
        socket.send(responses) { _, _ in }
    }
}

/// Answers the queries of one TCP connection in their order (RFC 7766).
///
/// Each message has two bytes of length before it. Nothing is read while a response waits for the
/// client, so a connection holds at most one.
private final class DNSConnection: ReadinessHandler {
    /// The time for the next query, and for reading its response.
    private static let timeout: Duration = .seconds(10)

    private let socket: StreamSocket
    private unowned let loop: EventLoop
    private let responder: DNSResponder
    private let whenClosed: (DNSConnection) -> Void
    private var input: [UInt8] = []
    private var output: [UInt8] = []
    private var timer: TimerID?

    init(
        _ socket: consuming StreamSocket,
        on loop: EventLoop,
        _ responder: DNSResponder,
        whenClosed: @escaping (DNSConnection) -> Void
    ) throws(Errno) {
        socket.setNoDelay()
        self.socket = socket
        self.loop = loop
        self.responder = responder
        self.whenClosed = whenClosed
        try loop.register(self.socket.number, for: .read, handler: self)
        restartTimer()
    }

    /// Gives up the references that keep the connection, whose end closes the socket.
    func close() {
        if let timer { loop.cancel(timer) }
        loop.deregister(socket.number)
        whenClosed(self)
    }

    func ready(_ readiness: Readiness) {
        do throws(Errno) {
            if output.isEmpty, try !read() { return close() }
            guard try answer() else { return close() }
            try loop.modify(socket.number, for: output.isEmpty ? .read : .write)
        } catch {
            close()
        }
    }

    /// Returns false at the end of the stream.
    private func read() throws(Errno) -> Bool {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: ClusterZone.queryBytes,
            alignment: 1
        )
        defer { buffer.deallocate() }
        guard case .bytes(let count) = try socket.read(into: buffer) else { return true }
        if count == 0, !input.isEmpty { responder.countDropped() }
        input += buffer.prefix(count)
        return count > 0
    }

    /// Answers whole queries for as long as the client takes the responses.
    ///
    /// - Returns: false after a broken message.
    private func answer() throws(Errno) -> Bool {
        while try flush(), input.count >= 2 {
            let end = 2 + (Int(input[0]) << 8 | Int(input[1]))
            guard end <= 2 + ClusterZone.queryBytes else {
                responder.countDropped()
                return false
            }
            guard input.count >= end else { break }
            guard let response = responder.response(to: Array(input[2..<end]), by: .stream) else {
                return false
            }
            input.removeFirst(end)
            output = [UInt8(response.count >> 8), UInt8(response.count & 0xFF)] + response
            restartTimer()
        }
        return true
    }

    /// Returns whether the whole response is written.
    private func flush() throws(Errno) -> Bool {
        if !output.isEmpty, case .bytes(let count) = try socket.write(output, from: 0) {
            output.removeFirst(count)
        }
        return output.isEmpty
    }

    private func restartTimer() {
        if let timer { loop.cancel(timer) }
        timer = loop.schedule(at: loop.now + Self.timeout) { [weak self] in self?.close() }
    }
}
