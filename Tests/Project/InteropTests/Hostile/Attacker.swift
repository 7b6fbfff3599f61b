// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport

@testable import Wire

/// Sends what it likes to one port of 127.0.0.1, from as many addresses of 127.0.0.0/8 as it likes.
final class Attacker {
    /// Packets from one address before the next is taken.
    private static let packetsPerSource = 48
    /// Packets before the attacker waits until the node has taken them.
    private static let packetsPerBurst = 64
    /// Pings, a second apart, before a node that does not answer is given up.
    private static let knocks = 20

    private let port: UInt16
    /// What the node answers: a ping, as its cluster sends them.
    private let tcpCheck: [UInt8]
    private var knocker: TestSocket?
    /// The second byte of the addresses, so that two attackers share none.
    private let net: UInt8
    private var sources: UInt16 = 0
    private var sender: TestSocket?
    private var sinceSource = 0
    private var sinceDrain = 0
    private(set) var packetsSent = 0

    init(port: UInt16, net: UInt8, tcpCheck: [UInt8] = Ping(sequenceNumber: 1, node: "").encoded())
    {
        self.port = port
        self.tcpCheck = tcpCheck
        self.net = net
    }

    /// Runs `body` with a new attacker.
    @discardableResult
    static func attack<Result>(
        _ node: NodeProcess,
        net: UInt8,
        tcpCheck: [UInt8] = Ping(sequenceNumber: 1, node: "").encoded(),
        _ body: (Attacker) throws -> Result
    ) rethrows -> Result {
        try body(Attacker(port: node.port, net: net, tcpCheck: tcpCheck))
    }

    /// Sends one datagram; waits now and then until the node has read what came before.
    ///
    /// If the node has ended, the ICMP answer to the packet before makes this fail.
    func packet(_ bytes: [UInt8]) throws {
        if sinceSource == Self.packetsPerSource || sender == nil {
            sinceSource = 0
            sender = try dial(SOCK_DGRAM)
        }
        try sender?.send(bytes)
        packetsSent += 1
        sinceSource += 1
        sinceDrain += 1
        if sinceDrain == Self.packetsPerBurst {
            sinceDrain = 0
            try drain()
        }
    }

    /// Waits until the node has read every datagram: it reads them in order, and answers a ping.
    ///
    /// The ping comes from an address where members live, to which a node always listens.
    func drain() throws {
        let socket =
            try knocker ?? TestSocket(SOCK_DGRAM, to: "127.0.0.1:\(port)", timeout: .seconds(1))
        knocker = socket
        for _ in 0..<Self.knocks {
            try socket.send(tcpCheck)
            packetsSent += 1
            if (try? socket.receive()) != nil { return }
        }
        throw TestFailure("the node does not answer a ping")
    }

    /// Connects from the next address.
    ///
    /// A node that does not read or hang up in 20 s fails the test.
    func dial(_ kind: __socket_type = SOCK_STREAM) throws -> TestSocket {
        sources &+= 1
        let source = "127.\(net).\(sources >> 8).\(sources & 0xFF)"
        return try TestSocket(kind, to: "127.0.0.1:\(port)", from: source, timeout: .seconds(20))
    }

    /// Writes to a new stream, says that no more will come, and waits until the node hangs up.
    ///
    /// Returns how many bytes it answered.
    @discardableResult
    func stream(_ bytes: [UInt8]) throws -> Int { try dial().converse(bytes).count }
}

/// What is thrown at a node: so many mutated packets and streams, the same for the same seed.
struct Load: Sendable {
    var seed: UInt64
    var packets: Int
    var streams: Int
    /// How the cluster encrypts; mutations are put into an envelope, and envelopes are mutated.
    var encryption: Encryption?

    /// A ping that the node answers.
    var tcpCheck: [UInt8] {
        PacketEncoder(compression: false, encryption: encryption)
            .encode(Ping(sequenceNumber: 1, node: "").encoded(), checksum: false)
    }

    /// Sends all packets.
    func sendPackets(by attacker: Attacker) throws {
        var mutation = Mutation(seed: seed)
        let seeds = GoldenBytes.packets
        let encoder = PacketEncoder(compression: false, encryption: encryption)
        let folding = PacketEncoder(compression: true, encryption: encryption)
        for number in 0..<packets {
            let original = seeds[mutation.below(seeds.count)]
            let bytes = GoldenBytes.onLoopback(mutation.applied(to: original))
            switch (number % 8, encryption) {
            case (0, _) where !bytes.isEmpty:
                try attacker.packet(encoder.encode(bytes, checksum: true))
            case (1, _) where !bytes.isEmpty:
                try attacker.packet(folding.encode(bytes, checksum: false))
            case (2...4, .some) where !bytes.isEmpty:
                try attacker.packet(mutation.applied(to: encoder.encode(bytes, checksum: false)))
            case (5...7, .some) where !bytes.isEmpty:
                try attacker.packet(encoder.encode(bytes, checksum: false))
            default: try attacker.packet(bytes)
            }
        }
        try attacker.drain()
    }

    /// Opens all streams, one after the other.
    func openStreams(by attacker: Attacker) throws {
        var mutation = Mutation(seed: seed ^ 0x57)
        let seeds = GoldenBytes.streams
        for number in 0..<streams {
            let original = seeds[mutation.below(seeds.count)]
            let bytes = GoldenBytes.onLoopback(mutation.applied(to: original))
            guard let encryption, !bytes.isEmpty else {
                try attacker.stream(bytes)
                continue
            }
            let sealed = SealedFrame.around(bytes, label: [], by: encryption.cipher)
            try attacker.stream(number % 2 == 0 ? sealed : mutation.applied(to: sealed))
        }
    }
}

/// Connections that say a byte now and then, and never enough.
enum Drip {
    /// Opens so many, and drips into each until the node has hung up on all of them.
    ///
    /// Returns how many bytes were written altogether.
    static func all(
        by attacker: Attacker,
        connections: Int,
        within limit: Duration
    ) throws -> Int {
        // A message that never gets to its end. Push/pulls would be refused for their number.
        let bytes = StreamFrame.user([UInt8](repeating: 1, count: 9_999)).encoded()
        var open = try (0..<connections).map { _ in try attacker.dial() }
        let deadline = ContinuousClock.now + limit
        var written = 0
        var position = 0
        while !open.isEmpty {
            guard ContinuousClock.now < deadline else {
                throw TestFailure("\(open.count) stay open")
            }
            let byte = bytes[position % bytes.count]
            position += 1
            written += open.count { (try? $0.send([byte])) != nil }
            closeEnded(&open)
        }
        return written
    }

    /// Waits a moment for the node to hang up, and takes out whom it has hung up on.
    private static func closeEnded(_ open: inout [TestSocket]) {
        var watched = open.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
        uninterrupted { poll(&watched, nfds_t(watched.count), 100) }
        open = zip(open, watched)
            .filter { $1.revents == 0 || (try? $0.receive())?.isEmpty == false }.map(\.0)
    }
}

/// What the system says about the packet socket of a port of 127.0.0.1 (proc_net(5)).
struct UDPQueue {
    /// Datagrams that the system has dropped because too many waited.
    var drops: Int

    static func of(port: UInt16) -> UDPQueue? {
        // `String(contentsOfFile:)` ends after the first 4 KiB of such a file.
        let file = FileHandle(forReadingAtPath: "/proc/net/udp")
        guard let data = try? file?.readToEnd() else { return nil }
        let table = String(decoding: data, as: UTF8.self)
        let local = "0100007F:" + String(format: "%04X", Int(port))
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count >= 13, fields[1] == local else { continue }
            guard let drops = Int(fields[12]) else { continue }
            return UDPQueue(drops: drops)
        }
        return nil
    }
}
