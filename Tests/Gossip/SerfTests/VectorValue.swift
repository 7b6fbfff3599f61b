// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Wire

@testable import Serf

/// A value of the vectors in Tests/Vectors/serf, whose README says how they are written.
enum VectorValue: Decodable, Equatable, Sendable {
    case null
    case bool(Bool)
    case number(Double)
    case text(String)
    case list([VectorValue])
    case table([String: VectorValue])

    init(from decoder: any Decoder) throws {
        let single = try decoder.singleValueContainer()
        if single.decodeNil() {
            self = .null
        } else if let bool = try? single.decode(Bool.self) {
            self = .bool(bool)
        } else if let number = try? single.decode(Double.self) {
            self = .number(number)
        } else if let text = try? single.decode(String.self) {
            self = .text(text)
        } else if let list = try? single.decode([VectorValue].self) {
            self = .list(list)
        } else {
            self = .table(try single.decode([String: VectorValue].self))
        }
    }

    subscript(key: String) -> VectorValue {
        if case .table(let table) = self { table[key] ?? .null } else { .null }
    }

    var isNull: Bool { self == .null }
    var text: String { if case .text(let text) = self { text } else { "" } }
    var name: MemberName { MemberName(text) }
    var bool: Bool { self == .bool(true) }
    var list: [VectorValue] { if case .list(let list) = self { list } else { [] } }
    var table: [String: VectorValue] { if case .table(let table) = self { table } else { [:] } }
    var bytes: [UInt8] { Hex(self["hex"].text).bytes }

    /// A float; those that JSON cannot write are texts.
    var double: Double {
        switch self {
        case .number(let number): number
        case .text("+Inf"): .infinity
        case .text("-Inf"): -.infinity
        case .text: .nan
        default: 0
        }
    }

    /// A whole number; large ones are texts.
    var unsigned: UInt64 {
        switch self {
        case .number(let number): UInt64(number)
        case .text(let text): UInt64(text) ?? 0
        default: 0
        }
    }

    var signed: Int64 {
        switch self {
        case .number(let number): Int64(number)
        case .text(let text): Int64(text) ?? 0
        default: 0
        }
    }
}

// MARK: - What the fields say

extension LeaveIntent {
    init(_ fields: VectorValue) {
        self.init(
            time: fields["LTime"].unsigned,
            node: fields["Node"].name,
            prune: fields["Prune"].bool
        )
    }
}

extension JoinIntent {
    init(_ fields: VectorValue) {
        self.init(time: fields["LTime"].unsigned, node: fields["Node"].name)
    }
}

extension UserEvent {
    init(_ fields: VectorValue) {
        self.init(
            time: fields["LTime"].unsigned,
            name: fields["Name"].name,
            payload: fields["Payload"].bytes,
            coalesces: fields["CC"].bool || fields["Coalesce"].bool
        )
    }
}

extension GossipQuery {
    init(_ fields: VectorValue) {
        self.init()
        time = fields["LTime"].unsigned
        id = UInt32(fields["ID"].unsigned)
        name = fields["Name"].name
        payload = fields["Payload"].bytes
        filters = fields["Filters"].list.map(\.bytes)
        asker = Endpoint(fields["Addr"], port: fields["Port"])
        askerName = fields["SourceNode"].name
        flags = UInt32(fields["Flags"].unsigned)
        relayFactor = UInt8(fields["RelayFactor"].unsigned)
        timeout = fields["Timeout"].signed
    }
}

extension QueryResponse {
    init(_ fields: VectorValue) {
        self.init()
        time = fields["LTime"].unsigned
        id = UInt32(fields["ID"].unsigned)
        from = fields["From"].name
        flags = UInt32(fields["Flags"].unsigned)
        payload = fields["Payload"].bytes
    }
}

extension ExchangedState {
    init(_ fields: VectorValue) {
        self.init()
        memberTime = fields["LTime"].unsigned
        eventTime = fields["EventLTime"].unsigned
        queryTime = fields["QueryLTime"].unsigned
        leftMembers = fields["LeftMembers"].list.map(\.name)
        for (name, time) in fields["StatusLTimes"].table {
            statusTimes[MemberName(name)] = time.unsigned
        }
        events = fields["Events"].list.map { $0.isNull ? nil : EventsOfTime($0) }
    }
}

extension EventsOfTime {
    init(_ fields: VectorValue) {
        let contents = fields["Events"].list.map {
            EventContent(name: $0["Name"].name, payload: $0["Payload"].bytes)
        }
        self.init(time: fields["LTime"].unsigned, contents)
    }
}

extension MemberRecord {
    init(_ fields: VectorValue) {
        self.init()
        name = fields["Name"].name
        endpoint = Endpoint(fields["Addr"], port: fields["Port"])
        tags = fields["Tags"].table.mapValues(\.text)
        status = Int(fields["Status"].signed)
        versions = [
            "ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax",
            "DelegateCur",
        ].map { UInt8(fields[$0].unsigned) }
    }
}

extension KeyResponse {
    init(_ fields: VectorValue) {
        self.init()
        succeeded = fields["Result"].bool
        message = fields["Message"].text
        keys = fields["Keys"].list.map(\.text)
        primaryKey = fields["PrimaryKey"].text
    }
}

extension Coordinate {
    init(_ fields: VectorValue) {
        self.init()
        vector = fields["Vec"].list.map(\.double)
        height = fields["Height"].double
        error = fields["Error"].double
        adjustment = fields["Adjustment"].double
    }
}

extension Endpoint {
    init(_ address: VectorValue, port: VectorValue) {
        self.init(address: AddressBytes(address.bytes) ?? .none, port: UInt16(port.unsigned))
    }

    /// An address as the vectors write it: `10.0.0.1:7946`.
    init(_ text: String) {
        let numbers = text.split { $0 == "." || $0 == ":" }.compactMap { UInt16($0) }
        self.init(
            address: AddressBytes(numbers.prefix(4).map { UInt8($0) }) ?? .none,
            port: numbers.last ?? 0
        )
    }
}
