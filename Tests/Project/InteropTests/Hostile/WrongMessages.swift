// SPDX-License-Identifier: Apache-2.0

/// Every message of the protocol with every field wrong in every way, one at a time (protocol §4).
struct WrongMessages: Sendable {
    /// Cannot be decoded, whatever one thinks of the other fields.
    private(set) var malformed: [[UInt8]] = []
    /// Can be decoded, and is odd.
    private(set) var odd: [[UInt8]] = []

    private static let incarnation = WrongField("Incarnation", .unsigned(bits: 32), .int(7))
    private static let sequence = WrongField("SeqNo", .unsigned(bits: 32), .int(0x7FFF_0000))
    private static let source = [
        WrongField("SourceAddr", .address, .bytes([127, 0, 0, 1])),
        WrongField("SourceNode", .text, .text("ghost")),
        WrongField("SourcePort", .unsigned(bits: 16), .int(9)),
    ]
    private static let accusation = [
        WrongField("From", .text, .text("stranger")), incarnation,
        WrongField("Node", .text, .text("ghost")),
    ]
    private static let state = [
        WrongField("Addr", .address, .bytes([127, 0, 0, 9])), incarnation,
        WrongField("Meta", .bytes, .bytes([1])), WrongField("Name", .text, .text("ghost")),
        WrongField("Port", .unsigned(bits: 16), .int(9)), WrongField("State", .signed, .int(2)),
        WrongField("Vsn", .bytes, .bytes([1, 5, 2, 0, 0, 0])),
    ]

    /// What goes into packets.
    static let packets: WrongMessages = {
        var messages = WrongMessages()
        messages.add(0, [WrongField("Node", .text, .text("nobody")), sequence] + source)
        messages.add(
            1,
            [
                WrongField("Nack", .bool, .bool(true)), WrongField("Node", .text, .text("ghost")),
                WrongField("Port", .unsigned(bits: 16), .int(9)), sequence,
                WrongField("Target", .address, .bytes([127, 0, 0, 9])),
            ] + source
        )
        messages.add(2, [WrongField("Payload", .bytes, .bytes([1])), sequence])
        messages.add(3, accusation)
        messages.add(
            4,
            [
                WrongField("Addr", .address, .bytes([127, 0, 0, 9])), incarnation,
                WrongField("Meta", .bytes, .bytes([1])), WrongField("Node", .text, .text("ghost")),
                WrongField("Port", .unsigned(bits: 16), .int(9)),
                WrongField("Vsn", .bytes, .bytes([1, 5, 2, 0, 0, 0])),
            ]
        )
        messages.add(5, accusation)
        messages.add(11, [sequence])
        return messages
    }()

    /// What goes into streams; each is whole, so that its end is not what is wrong with it.
    static let streams: WrongMessages = {
        var messages = WrongMessages()
        messages.add(0, [WrongField("Node", .text, .text("nobody")), sequence] + source)
        messages.add(8, [WrongField("UserMsgLen", .signed, .int(0))])
        let header = [
            WrongField("Join", .bool, .bool(false)), WrongField("Nodes", .signed, .int(0)),
            WrongField("UserStateLen", .signed, .int(0)),
        ]
        messages.add(6, header)
        let one = Packed.map([
            ("Join", .bool(false)), ("Nodes", .int(1)), ("UserStateLen", .int(0)),
        ])
        messages.add(6, before: one.encoded, state)
        for (field, limit) in [("UserMsgLen", 20 << 20), ("Nodes", 1 << 20)] {
            for length in [-1, Int.min, limit + 1, 0xFFFF_FFFF, Int.max] {
                let type: UInt8 = field == "Nodes" ? 6 : 8
                messages.malformed.append([type] + Packed.map([(field, .int(length))]).encoded)
            }
        }
        return messages
    }()

    /// One message right but for one field, for each field and each wrong value.
    private mutating func add(_ type: UInt8, before: [UInt8] = [], _ fields: [WrongField]) {
        func message(_ map: [(key: String, value: Packed)]) -> [UInt8] {
            [type] + before + Packed.map(map).encoded
        }
        let right = fields.map { (key: $0.key, value: $0.right) }
        for (index, field) in fields.enumerated() {
            var map = right
            for wrong in field.wrongs {
                map[index].value = wrong
                malformed.append(message(map))
            }
            for oddity in field.oddities {
                map[index].value = oddity
                odd.append(message(map))
            }
            map.remove(at: index)
            odd.append(message(map))
            odd.append(message(right + [right[index]]))
        }
        odd.append(message(right + [("Extra", .nested(12)), ("More", .notANumber)]))
        odd.append(message([]))
        odd.append([type] + before + [0xC0])
        malformed.append([type] + before + Packed.array([.text("a"), .float]).encoded)
        malformed.append([type] + before + Packed.text("a").encoded)
        malformed.append([type] + before + Packed.int(7).encoded)
    }
}

/// A field of a message, one right value for it, and what no decoder may take for one.
struct WrongField: Sendable {
    /// What belongs there.
    enum Kind: Sendable {
        case unsigned(bits: Int)
        case signed
        case bool
        case text
        case bytes
        case address
    }

    let key: String
    let kind: Kind
    let right: Packed

    init(_ key: String, _ kind: Kind, _ right: Packed) {
        self.key = key
        self.kind = kind
        self.right = right
    }

    /// Values that are malformed here.
    var wrongs: [Packed] { Self.alwaysWrong + wrongOfKind }

    private static let alwaysWrong: [Packed] = [
        .notANumber, .float, .ext, .neverUsed, .map([("a", .int(1))]), .nested(20),
        .raw([0xDB, 0xFF, 0xFF, 0xFF, 0xFF]), .raw([0xDD, 0xFF, 0xFF, 0xFF, 0xFF]),
        .raw([0xDF, 0xFF, 0xFF, 0xFF, 0xFF]),
    ]

    private var wrongOfKind: [Packed] {
        switch kind {
        case .unsigned(let bits):
            [.text("7"), .bool(true), .array([.int(1)]), .int(-1), .int(1 << bits), .largest]
        case .signed: [.text("7"), .bool(true), .array([.int(1)])]
        case .bool: [.text("true"), .array([]), .int(2), .int(-1), .largest]
        case .text: [.int(7), .bool(true), .array([.text("a")]), .bytes([0xFF, 0xFE]), .largest]
        case .bytes: [.int(7), .bool(true), .array([.text("a")]), .array([.int(256)])]
        case .address:
            [.int(7), .bool(true), .bytes([127]), .bytes([UInt8](repeating: 127, count: 17))]
        }
    }

    /// Values that are odd, and for the receiver to live with.
    var oddities: [Packed] {
        switch kind {
        case .unsigned(let bits): [.null, .int(0), .int(1 << bits - 1)]
        case .signed: [.null, .int(0)]
        case .bool: [.null, .int(0), .int(1)]
        case .text:
            [
                .null, .text(""), .text("\u{0}\n\u{1B}[2J"), .text("ghost/127.0.0.1:1"),
                .text(String(repeating: "x", count: 30_000)),
            ]
        case .bytes: [.null, .bytes([UInt8](repeating: 0, count: 30_000)), .array([.int(1)])]
        case .address:
            [
                .null, .bytes([127, 0, 0, 1]),
                .array([.int(127), .int(0), .int(0), .int(9)]),
            ]
        }
    }
}

/// A msgpack value as nobody honest would build it: any format in any place.
indirect enum Packed: Sendable {
    case null
    case bool(Bool)
    /// In the shortest form, negative ones too.
    case int(Int)
    case text(String)
    case bytes([UInt8])
    case array([Packed])
    case map([(key: String, value: Packed)])
    /// Whatever these bytes are.
    case raw([UInt8])

    static let notANumber = Packed.raw([0xCB, 0x7F, 0xF8, 0, 0, 0, 0, 0, 0])
    static let float = Packed.raw([0xCA, 0x3F, 0x80, 0, 0])
    static let ext = Packed.raw([0xC7, 3, 1, 9, 9, 9])
    static let neverUsed = Packed.raw([0xC1])
    static let largest = Packed.raw([0xCF] + [UInt8](repeating: 0xFF, count: 8))

    /// Arrays of one element in each other.
    static func nested(_ depth: Int) -> Packed {
        .raw([UInt8](repeating: 0x91, count: depth) + [0xC0])
    }

    var encoded: [UInt8] {
        switch self {
        case .null: [0xC0]
        case .bool(let value): [value ? 0xC3 : 0xC2]
        case .int(let value): Self.integer(value)
        case .text(let text): Self.head(text.utf8.count) + text.utf8
        case .bytes(let bytes): Self.head(bytes.count) + bytes
        case .array(let values):
            [0xDC] + Self.bigEndian(values.count, 2) + values.flatMap(\.encoded)
        case .map(let fields):
            [0xDE] + Self.bigEndian(fields.count, 2)
                + fields.flatMap { Packed.text($0.key).encoded + $0.value.encoded }
        case .raw(let bytes): bytes
        }
    }

    private static func integer(_ value: Int) -> [UInt8] {
        switch value {
        case 0...0x7F: [UInt8(value)]
        case 0x80...0xFFFF_FFFF: [0xCE] + bigEndian(value, 4)
        default: [0xD3] + bigEndian(value, 8)
        }
    }

    private static func head(_ count: Int) -> [UInt8] {
        count < 32 ? [0xA0 | UInt8(count)] : [0xDB] + bigEndian(count, 4)
    }

    private static func bigEndian(_ value: Int, _ width: Int) -> [UInt8] {
        (0..<width).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }
}
