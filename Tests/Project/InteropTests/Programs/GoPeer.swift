// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization
import TestSupport

/// A stock Go memberlist node: `Tests/Interop/gopeer`, driven over its standard streams.
final class GoPeer: Sendable {
    /// A member as the Go library's public API shows it.
    struct Member: Decodable, Equatable {
        let name: String
        let addr: String
        let port: UInt16
        let meta: Data
        let pmin: UInt8
        let pmax: UInt8
        let pcur: UInt8
    }

    /// One line of its output.
    struct Event: Decodable {
        let event: String
        let node: Member?
        let data: Data?
        let id: Int?
        let ok: Bool?
        let error: String?
        let contacted: Int?
        let members: [Member]?
        let existing: Member?
        let other: Member?
    }

    /// What one line of input asks for.
    struct Order: Encodable {
        var cmd: String
        var to: String?
        var reliable: Bool?
        var data: Data?
        var addrs: [String]?
        /// In base64.
        var key: String?
        var id = 0
    }

    let name: String
    let port: UInt16
    let place: Place
    let program: RunningProgram
    private let lastID = Mutex(0)

    var address: String { place.endpoint(port) }
    /// The present length of its output: events from here on are news.
    var mark: Int { program.output.lineCount }

    private init(name: String, place: Place, port: UInt16, arguments: [String]) throws {
        self.name = name
        self.place = place
        self.port = port
        program = try TestProgram(installed: Installation.gopeer).at(place).start(
            ["-name", name, "-bind", place.host, "-port", String(port), "-compress=false"]
                + arguments,
            input: .open,
            name: name
        )
    }

    /// The first event from `mark` on of that kind, about that member.
    @discardableResult
    func event(
        _ kind: String,
        of member: String? = nil,
        from mark: Int = 0,
        within limit: Duration = .untilSynced
    ) throws -> Event {
        try event("\(kind) of \(member ?? "any") at \(name)", from: mark, within: limit) {
            $0.event == kind && (member == nil || $0.node?.name == member)
        }
    }

    /// The first event from `mark` on that satisfies the condition.
    @discardableResult
    func event(
        _ what: String,
        from mark: Int = 0,
        within limit: Duration = .untilSynced,
        where condition: (Event) -> Bool
    ) throws -> Event {
        try program.output.firstLine(what, from: mark, within: limit) { line in
            let event = try? JSONDecoder().decode(Event.self, from: Data(line.utf8))
            return event.flatMap { condition($0) ? $0 : nil }
        }
    }

    /// The user message with exactly those bytes.
    func message(_ bytes: [UInt8], from mark: Int = 0) throws {
        try event("message of \(bytes.count) bytes at \(name)", from: mark) {
            $0.event == "msg" && $0.data == Data(bytes)
        }
    }

    /// Carries out a command and gives its result, which may be a refusal.
    @discardableResult
    func run(_ order: Order) throws -> Event {
        var order = order
        order.id = lastID.withLock {
            $0 += 1
            return $0
        }
        let id = order.id
        program.write(Array(try JSONEncoder().encode(order)) + [0x0A])
        return try event("result of \(order.cmd) at \(name)") {
            $0.event == "result" && $0.id == id
        }
    }

    func send(_ bytes: [UInt8], to member: String, reliable: Bool) throws {
        let order = Order(cmd: "send", to: member, reliable: reliable, data: Data(bytes))
        let result = try run(order)
        guard result.ok == true else {
            throw TestFailure("\(name) cannot send: \(result.error ?? "")")
        }
    }

    func members() throws -> [Member] {
        let listed = try run(Order(cmd: "members")).members ?? []
        return listed.sorted { $0.name < $1.name }
    }
}

extension GoPeer {
    /// Starts a Go node with fast timings and waits until it is ready.
    static func start(
        _ name: String,
        _ arguments: [String] = [],
        at place: Place = .loopback,
        port: UInt16 = TestPort.next()
    ) throws -> GoPeer {
        let peer = try GoPeer(name: name, place: place, port: port, arguments: arguments)
        try peer.event("ready")
        return peer
    }
}

/// The whole member table of a Go node, states and incarnations included.
///
/// The library's public API hides both, the protocol does not: this asks for a push/pull that
/// offers no members, and reads the answer (protocol §6.2). It shares no code with what is tested.
struct GoTable {
    struct Row: Equatable {
        var name = ""
        var port: UInt64 = 0
        var meta: [UInt8] = []
        var incarnation: UInt64 = 0
        var state: State?
    }

    /// As numbered on the wire.
    enum State: UInt64 {
        case alive = 0
        case suspect = 1
        case dead = 2
        case left = 3
    }

    let rows: [Row]

    subscript(name: String) -> Row? { rows.first { $0.name == name } }

    /// A push/pull that offers no members and no state.
    private static let request: [UInt8] =
        [0x06, 0x83, 0xA4] + Array("Join".utf8) + [0xC2, 0xA5] + Array("Nodes".utf8)
        + [0x00, 0xAC] + Array("UserStateLen".utf8) + [0x00]

    /// How a node answers a push/pull: 6, or 9 when it compresses (protocol §6.2, §5.4).
    static func firstByte(of port: UInt16) throws -> UInt8? {
        try TestSocket(to: "127.0.0.1:\(port)").converse(request).first
    }

    /// Asks a node that does not compress.
    static func ask(_ peer: GoPeer) throws -> GoTable {
        let answer = try TestSocket(to: peer.address).converse(request)
        var reader = Reader(bytes: answer)
        guard try reader.byte() == 0x06 else {
            throw TestFailure("\(peer.name) did not answer a push/pull")
        }
        var rowCount: UInt64 = 0
        try reader.map { key, value in
            if key == "Nodes", case .number(let count) = value { rowCount = count }
        }
        var rows: [Row] = []
        for _ in 0..<rowCount { rows.append(try reader.row()) }
        return GoTable(rows: rows)
    }

    private enum Value {
        case number(UInt64)
        case bytes([UInt8])
    }

    /// The part of msgpack that memberlist writes (protocol §3).
    private struct Reader {
        struct Unreadable: Error {
            let byte: UInt8?
        }

        let bytes: [UInt8]
        var offset = 0

        init(bytes: [UInt8]) { self.bytes = bytes }

        mutating func byte() throws -> UInt8 {
            guard offset < bytes.count else { throw Unreadable(byte: nil) }
            offset += 1
            return bytes[offset - 1]
        }

        private mutating func number(bytes count: Int) throws -> UInt64 {
            var number: UInt64 = 0
            for _ in 0..<count { number = number << 8 | UInt64(try byte()) }
            return number
        }

        private mutating func take(_ count: UInt64) throws -> [UInt8] {
            guard count <= UInt64(bytes.count - offset) else { throw Unreadable(byte: nil) }
            offset += Int(count)
            return Array(bytes[offset - Int(count)..<offset])
        }

        private mutating func value() throws -> Value {
            let head = try byte()
            switch head {
            case 0x00...0x7F: return .number(UInt64(head))
            case 0xA0...0xBF: return .bytes(try take(UInt64(head & 0x1F)))
            case 0xC0: return .bytes([])
            case 0xC2, 0xC3: return .number(UInt64(head & 1))
            case 0xCC...0xCF: return .number(try number(bytes: 1 << Int(head - 0xCC)))
            case 0xDA: return .bytes(try take(try number(bytes: 2)))
            case 0xDB: return .bytes(try take(try number(bytes: 4)))
            default: throw Unreadable(byte: head)
            }
        }

        mutating func map(_ body: (String, Value) -> Void) throws {
            let head = try byte()
            guard head & 0xF0 == 0x80 else { throw Unreadable(byte: head) }
            for _ in 0..<(head & 0x0F) {
                guard case .bytes(let key) = try value() else { throw Unreadable(byte: head) }
                body(String(decoding: key, as: UTF8.self), try value())
            }
        }

        mutating func row() throws -> Row {
            var row = Row()
            try map { key, value in
                switch (key, value) {
                case ("Name", .bytes(let name)): row.name = String(decoding: name, as: UTF8.self)
                case ("Port", .number(let port)): row.port = port
                case ("Meta", .bytes(let meta)): row.meta = meta
                case ("Incarnation", .number(let number)): row.incarnation = number
                case ("State", .number(let number)): row.state = State(rawValue: number)
                default: break
                }
            }
            return row
        }
    }
}
