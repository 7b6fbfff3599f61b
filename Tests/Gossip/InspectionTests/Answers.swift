// SPDX-License-Identifier: Apache-2.0

import Inspection
import MemberAddresses
import Reactor
import TestSupport
import Wire

/// Protobuf, written by hand.
enum Proto {
    static func varint(_ number: UInt64) -> [UInt8] {
        number < 0x80 ? [UInt8(number)] : [UInt8(number & 0x7F) | 0x80] + varint(number >> 7)
    }

    static func field(_ number: UInt64, number value: Int64) -> [UInt8] {
        varint(number << 3) + varint(UInt64(bitPattern: value))
    }

    static func field(_ number: UInt64, _ bytes: [UInt8]) -> [UInt8] {
        varint(number << 3 | 2) + delimited(bytes)
    }

    static func field(_ number: UInt64, _ text: String) -> [UInt8] {
        field(number, Array(text.utf8))
    }

    static func delimited(_ bytes: [UInt8]) -> [UInt8] { varint(UInt64(bytes.count)) + bytes }
}

/// The parts of members' answers, made up.
enum Answer {
    /// The time of the first look, in seconds since 1970.
    static let now: Int64 = 1_800_000_000

    static func address(_ host: UInt32) -> SocketAddress {
        .ipv4(address: 0x0A00_0000 + host, port: 7_946)
    }

    static func entry(
        _ name: String,
        at address: SocketAddress,
        _ state: MemberState = .alive
    ) -> PushNodeState {
        PushNodeState(
            name: MemberName(name),
            endpoint: Endpoint(address),
            metadata: [],
            incarnation: 1,
            state: Int(state.rawValue),
            versions: .standard
        )
    }

    /// The member `mN` at `10.0.0.N`.
    static func entry(_ host: UInt32, _ state: MemberState = .alive) -> PushNodeState {
        entry("m\(host)", at: address(host), state)
    }

    /// A pair of dskit's state.
    static func pair(_ key: String, codec: String, _ value: [UInt8]) -> [UInt8] {
        let pair = Proto.field(1, key) + Proto.field(2, value) + Proto.field(3, codec)
        return withUnsafeBytes(of: UInt32(pair.count).bigEndian) { Array($0) } + pair
    }

    /// A ring in one literal of snappy.
    static func ring(_ instances: [UInt8]...) -> [UInt8] {
        pair("ring", codec: "ringDesc", literal(Array(instances.joined())))
    }

    /// A partition ring with the state of each partition, and the partition of each owner.
    static func partitions(_ states: [Int64: Int64], owners: [String: Int64]) -> [UInt8] {
        var ring: [UInt8] = []
        for (id, state) in states {
            let value = Proto.field(2, number: state) + Proto.field(3, number: now + state)
            ring += Proto.field(1, Proto.field(1, number: id) + Proto.field(2, value))
        }
        for (owner, id) in owners {
            let value = Proto.field(1, number: id) + Proto.field(2, number: 1)
            ring += Proto.field(2, Proto.field(1, owner) + Proto.field(2, value))
        }
        return pair("parts", codec: "partitionRingDesc", literal(ring))
    }

    private static func literal(_ ring: [UInt8]) -> [UInt8] {
        let length = withUnsafeBytes(of: UInt32(ring.count - 1).littleEndian) { Array($0) }
        return Proto.varint(UInt64(ring.count)) + [63 << 2] + length + ring
    }

    /// The instance `iN` at `10.0.0.N`.
    static func instance(
        _ host: UInt32,
        age: Int64 = 1,
        state: Int64 = 0,
        tokens: [UInt64] = [7],
        more: [UInt8] = []
    ) -> [UInt8] {
        var instance = Proto.field(1, "10.0.0.\(host):9095") + Proto.field(2, number: now - age)
        instance += Proto.field(3, number: state) + Proto.field(6, tokens.flatMap(Proto.varint))
        return Proto.field(1, Proto.field(1, "i\(host)") + Proto.field(2, instance + more))
    }

    /// Alertmanager's state.
    static func silences(_ records: [UInt8]...) -> [UInt8] {
        Proto.field(1, Proto.field(1, "sil") + Proto.field(2, Array(records.joined())))
    }

    static func silence(_ id: String, updated: Int64 = 0, endsIn: Int64 = 3_600) -> [UInt8] {
        var silence = Proto.field(1, id) + Proto.field(4, Proto.field(1, number: now + endsIn))
        silence += Proto.field(5, Proto.field(1, number: now - 60 + updated))
        return Proto.delimited(Proto.field(1, silence + Proto.field(9, "a secret")))
    }
}

/// A member on a port of its own, whose script answers each look.
struct ScriptedMember {
    let address: SocketAddress
    let server: ScriptedServer

    static func freeAddress() -> SocketAddress {
        .ipv4(address: 0x7F00_0001, port: TestPort.next())
    }

    init(
        at address: SocketAddress = freeAddress(),
        _ script: @escaping ScriptedServer.Script
    ) throws {
        self.address = address
        server = try ScriptedServer(port: address.port, script)
    }

    /// Answers plain looks with the table for the number of the look, from 0.
    init(at address: SocketAddress, table: @escaping @Sendable (Int) -> [PushNodeState]) throws {
        try self.init(at: address) { connection, number in
            _ = try connection.bytes(29)
            try connection.send(PushPull(join: false, nodes: table(number)).encoded())
        }
    }
}

extension LookSettings {
    /// Waits as long as the tests do, and asks only the tests' own address.
    static var forTest: LookSettings {
        var settings = LookSettings()
        settings.timeout = .waitLimit
        settings.allowedNetworks = [NetworkPrefix(cidr: "127.0.0.1/32")].compactMap { $0 }
        return settings
    }
}

extension WalkSettings {
    /// Scripted members have no UDP.
    static var forTest: WalkSettings {
        var settings = WalkSettings()
        settings.pings = false
        settings.secondLookAfter = .milliseconds(5)
        settings.timeLimit = .seconds(3_600)
        return settings
    }
}

extension Result where Failure == LookFailure {
    var failure: LookFailure? { if case .failure(let failure) = self { failure } else { nil } }
}
