// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import TestSupport
import Testing
import Wire

@testable import Serf

/// Replays messages.json and tags.json: docs/internals/serf-protocol.md §3 to §5.
@Suite(.scoped) struct MessageVectorTests {
    struct Case: Decodable {
        let versions: [String]
        let kind: String
        let message: String
        let type: UInt8
        let hex: Hex
        let fields: VectorValue?
        let result: String?
        let note: String?
        let mapOrder: String?
    }

    static let cases = Vectors.cases("serf/messages", as: Case.self)

    @Test func `every message means what its bytes say`() throws {
        let cases = Self.cases.filter { $0.kind == "encode" }
        #expect(cases.count == 121)
        for vector in cases {
            let fields = vector.fields ?? .null
            let (meant, encoded) = try Self.meaning(vector.message, fields)
            #expect(try Self.decoded(vector.message, vector.hex.bytes) == meant, "\(vector.hex)")
            // Signed numbers are written as old senders do.
            guard vector.versions.contains("0.9.4"), vector.mapOrder == nil, !fields.isNull else {
                continue
            }
            #expect(Self.unified(encoded) == Self.unified(vector.hex.bytes), "\(vector.hex)")
            #expect(encoded.count == vector.hex.bytes.count)
        }
    }

    @Test func `what real decoders accept is accepted, and the rest refused`() throws {
        let cases = Self.cases.filter { $0.kind == "decode" && $0.versions.contains("0.10.2") }
        #expect(cases.count == 42)
        for vector in cases {
            // A name that is not UTF-8 could not be shown, or passed on as it was.
            let isRefusedHere = vector.note == "name not UTF-8"
            let decoded = try? Self.decoded(vector.message, vector.hex.bytes)
            if vector.result == "ok", !isRefusedHere {
                let fields = try #require(vector.fields)
                let meant = try Self.meaning(vector.message, fields).meant
                #expect(decoded == meant, "\(vector.note ?? "")")
            } else {
                #expect(decoded == nil, "\(vector.note ?? "")")
            }
        }
    }

    /// Bytes in which nothing is written in one way: nil and empty mean the same.
    private static func unified(_ bytes: [UInt8]) -> [UInt8] {
        bytes.map { [0xA0, 0x90, 0x80].contains($0) ? 0xC0 : $0 }
    }

    /// The structure that the fields describe, as text that can be compared, and its bytes.
    private static func meaning(
        _ message: String,
        _ fields: VectorValue
    ) throws -> (meant: String, encoded: [UInt8]) {
        func all(_ value: some Structure, _ kind: MessageKind) -> (String, [UInt8]) {
            (text(value), value.encoded(as: kind))
        }
        switch message {
        case "leaveIntent": return all(LeaveIntent(fields), .leave)
        case "joinIntent": return all(JoinIntent(fields), .join)
        case "userEvent": return all(UserEvent(fields), .event)
        case "query": return all(GossipQuery(fields), .query)
        case "queryResponse": return all(QueryResponse(fields), .response)
        case "pushPull": return all(ExchangedState(fields), .state)
        case "conflictResponse": return all(MemberRecord(fields), .conflictResponse)
        case "keyRequest": return all(KeyRequest(key: fields["Key"].bytes), .keyRequest)
        case "keyResponse": return all(KeyResponse(fields), .keyResponse)
        case "relay":
            let header = fields["header"]
            let relay = Relay(
                to: Endpoint(header["DestAddr"]["IP"], port: header["DestAddr"]["Port"]),
                name: header["DestName"].name,
                fields["inner"].bytes
            )
            return ("\(relay)", relay.encoded)
        case "filter":
            let filter =
                fields["Expr"].isNull
                ? QueryFilter.names(fields["nodes"].list.map(\.name))
                : .tag(fields["Tag"].text, expression: fields["Expr"].text)
            return ("\(filter)", filter.encoded)
        default:
            let coordinate = Coordinate(fields)
            return ("\(coordinate)", coordinate.ackPayload)
        }
    }

    private static func decoded(_ message: String, _ bytes: [UInt8]) throws -> String {
        switch message {
        case "leaveIntent", "joinIntent", "userEvent", "query", "queryResponse", "relay":
            switch try SerfMessage(bytes) {
            case .leave(let intent): text(intent)
            case .join(let intent): text(intent)
            case .event(let event): text(event)
            case .query(let query): text(query)
            case .response(let response): text(response)
            case .relay(let relay): "\(relay)"
            }
        case "pushPull": text(try ExchangedState(userState: bytes))
        case "conflictResponse": text(try MemberRecord(bytes, at: 1))
        case "keyRequest": text(try KeyRequest(bytes, at: 1))
        case "keyResponse": text(try #require(KeyResponse(payload: bytes)))
        case "filter": "\(try #require(QueryFilter(bytes)))"
        default: "\(try #require(Coordinate(ackPayload: bytes)))"
        }
    }

    /// Dictionaries have no order, so a state and a member are compared by their bytes.
    private static func text(_ value: some Structure) -> String { value.encoded(as: .state).hex }
}

/// Replays tags.json: docs/internals/serf-protocol.md §5.
@Suite(.scoped) struct TagVectorTests {
    struct Case: Decodable {
        let versions: [String]
        let kind: String
        let hex: Hex?
        let `protocol`: UInt8?
        let tags: [String: String]?
        let accepted: Bool?
    }

    static let cases = Vectors.cases("serf/tags", as: Case.self)

    @Test func `tags are written as Serf writes them`() throws {
        var compared = 0
        for vector in Self.cases where vector.kind == "encode" {
            let tags = vector.tags ?? [:]
            let version = try #require(vector.protocol)
            let hex = try #require(vector.hex)
            let encoded = Tags.encoded(tags, protocolVersion: version)
            #expect((encoded.count <= WireLimits.metadataBytes) == vector.accepted)
            #expect(encoded.count == hex.bytes.count)
            if version >= 3 {
                #expect(Tags.decoded(encoded) == tags)
                #expect(Tags.decoded(hex.bytes) == tags)
            } else {
                #expect(encoded == hex.bytes)
            }
            compared += 1
        }
        #expect(compared == 37)
    }

    @Test func `only metadata that is nothing but tags is taken for them`() {
        let tags = Tags.encoded(["role": "web", "zone": "1a"])
        #expect(Tags.exact(tags) == ["role": "web", "zone": "1a"])
        #expect(Tags.exact([0xFF, 0xC0]) == [:])
        #expect(Tags.exact([0xFF, 0x80]) == [:])
        for other in [tags + [0], Array(tags.dropLast()), [0xFF], [0xFF, 0x90], [0xFF, 0x01], []] {
            #expect(Tags.exact(other) == nil, "\(other)")
        }
        #expect(Tags.exact(Array(#"{"role":"web"}"#.utf8)) == nil)
    }

    @Test func `metadata of any kind shows tags`() throws {
        let cases = Self.cases.filter { $0.kind == "decode" && $0.versions.contains("0.10.2") }
        #expect(cases.count == 17)
        for vector in cases {
            let hex = try #require(vector.hex)
            #expect(Tags.decoded(hex.bytes) == vector.tags, "\(hex)")
        }
    }
}
