// SPDX-License-Identifier: Apache-2.0

import JSONText
package import Wire

/// What an internal query wants to be done with the keyring
/// (docs/internals/serf-protocol.md §14, §15).
package enum KeyOperation: String, Sendable, CaseIterable {
    case install = "_serf_install-key"
    case use = "_serf_use-key"
    case remove = "_serf_remove-key"
    case list = "_serf_list-keys"

    /// The payload of the query; `list` has no key.
    package static func payload(key: [UInt8]) -> [UInt8] {
        KeyRequest(key: key).encoded(as: .keyRequest)
    }

    /// The key in the payload of a query; `nil` if it cannot be read.
    static func key(in payload: [UInt8]) -> [UInt8]? {
        guard payload.first == MessageKind.keyRequest.rawValue else { return nil }
        return (try? KeyRequest(payload, at: 1))?.key
    }

    /// Does the operation on a keyring as Serf does it, and returns the answer.
    ///
    /// Keys are raw, the primary first; a node with an empty ring does not encrypt.
    package func apply(_ key: [UInt8], to ring: inout [[UInt8]]) -> KeyResponse {
        guard self != .list else { return KeyResponse(listing: ring) }
        guard !ring.isEmpty else {
            return KeyResponse(failure: "No keyring to modify (encryption not enabled)")
        }
        let place = ring.firstIndex(of: key)
        switch self {
        case .install:
            guard [16, 24, 32].contains(key.count) else {
                return KeyResponse(failure: "key size must be 16, 24 or 32 bytes")
            }
            if place == nil { ring.append(key) }
        case .use:
            guard let place else {
                return KeyResponse(failure: "requested key is not in the keyring")
            }
            ring.remove(at: place)
            ring.insert(key, at: 0)
        case .remove:
            guard place != 0 else {
                return KeyResponse(failure: "removing the primary key is not allowed")
            }
            if let place { ring.remove(at: place) }
        case .list: break
        }
        return KeyResponse()
    }
}

/// The key in an internal query (docs/internals/serf-protocol.md §4, type 7).
package struct KeyRequest: Equatable, Structure {
    package var key: [UInt8] = []

    package init() {}
    package init(key: [UInt8]) { self.key = key }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        if field == "Key" { key = try reader.bytes() } else { try reader.skip() }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 1)
        writer.field("Key", bytes: key)
    }
}

/// A member's answer to an operation on keys (docs/internals/serf-protocol.md §4, type 8).
package struct KeyResponse: Equatable, Structure {
    package var succeeded = true
    /// Why it failed, or a remark; Serf's tools show it.
    package var message = ""
    /// In base64, the primary key first; only of `KeyOperation.list`.
    package var keys: [String] = []
    package var primaryKey = ""

    package init() {}

    package init(failure: String) {
        succeeded = false
        message = failure
    }

    init(listing ring: [[UInt8]]) {
        keys = ring.map(Base64.encode)
        primaryKey = keys.first ?? ""
        guard ring.isEmpty else { return }
        succeeded = false
        message = "Keyring is empty (encryption not enabled)"
    }

    /// The answer in the payload of a response; `nil` if it cannot be read.
    package init?(payload: [UInt8]) {
        guard payload.first == MessageKind.keyResponse.rawValue,
            let response = try? Self(payload, at: 1)
        else { return nil }
        self = response
    }

    package var payload: [UInt8] { encoded(as: .keyResponse) }

    /// This list with as many keys as there may be, if `fits` says how long a payload may be.
    func shortened(toFit fits: ([UInt8]) -> Bool) -> KeyResponse {
        guard !fits(payload) else { return self }
        var shorter = self
        repeat {
            guard shorter.keys.popLast() != nil else { return shorter }
            shorter.message =
                "truncated key list response, showing first \(shorter.keys.count) of "
                + "\(keys.count) keys"
        } while !fits(shorter.payload)
        return shorter
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Keys":
            keys = try reader.list { (reader) throws(DecodeError) in try reader.prose() }
        case "Message": message = try reader.prose()
        case "PrimaryKey": primaryKey = try reader.prose()
        case "Result": succeeded = try reader.bool()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 4)
        writer.field("Keys", list: keys) { $0.string($1) }
        writer.field("Message", message)
        writer.field("PrimaryKey", primaryKey)
        writer.field("Result", succeeded)
    }
}
