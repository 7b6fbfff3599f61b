// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import JSONText
import Memberlist

/// What a request wants of a keyring: its list, or a change.
enum KeyringChange: Equatable, Sendable {
    /// Keys of one ring: the node tries all of them on a packet that it cannot decrypt.
    static let keyLimit = 16
    /// Bytes of keys for AES-128, AES-192 and AES-256.
    private static let keySizes = [16, 24, 32]

    case list
    case install([UInt8])
    case use(id: String)
    case remove(id: String)

    /// Returns the next ring and the change that leads there; `nil` for no change.
    func applied(
        to keys: [[UInt8]]
    ) throws(Problem) -> (change: KeyChange, key: [UInt8], next: [[UInt8]])? {
        switch self {
        case .list:
            return nil
        case .install(let key):
            guard !keys.contains(key) else { return nil }
            guard keys.count < Self.keyLimit else { throw .keyringFull(limit: Self.keyLimit) }
            return (.add, key, keys + [key])
        case .use(let id):
            let key = try Self.key(id, in: keys)
            return (.use, key, [key] + keys.filter { $0 != key })
        case .remove(let id):
            let key = try Self.key(id, in: keys)
            guard key != keys.first else { throw .primaryKey(id) }
            return (.remove, key, keys.filter { $0 != key })
        }
    }

    private static func key(_ id: String, in keys: [[UInt8]]) throws(Problem) -> [UInt8] {
        guard let key = keys.first(where: { Node.keyID(of: $0) == id }) else {
            throw .unknownKey(id)
        }
        return key
    }

    /// The name of the key that is meant; `nil` for a list.
    var id: String? {
        switch self {
        case .list: nil
        case .install(let key): Node.keyID(of: key)
        case .use(let id), .remove(let id): id
        }
    }
}

// MARK: - As text

extension KeyringChange {
    /// Reads the body of `POST /keys`.
    init(json body: [UInt8]) throws(Problem) {
        var reader = try JSONBodyReader(body)
        var action: String?
        var key: [UInt8]?
        var id: String?
        while let name = try reader.nextName(optional: ["key", "id"]) {
            switch name {
            case "action": action = try reader.string(name)
            case "key": key = try Self.key(base64: try reader.string(name))
            case "id": id = try reader.string(name)
            default:
                throw .unknownField(name, known: ["action", "key", "id"])
            }
        }
        switch (action, key, id) {
        case ("install", let key?, nil): self = .install(key)
        case ("use", nil, let id?): self = .use(id: id)
        case ("install", nil, _):
            throw .invalidRequest(field: "key", reason: "The action install needs the field key.")
        case ("install", _, _):
            throw .invalidRequest(
                field: "id",
                reason: "With the action install, use key, not id."
            )
        case ("use", _, nil):
            throw .invalidRequest(field: "id", reason: "The action use needs the field id.")
        case ("use", _, _):
            throw .invalidRequest(
                field: "key",
                reason: "With the action use, use id, not key."
            )
        default:
            throw .invalidRequest(field: "action", reason: "action must be install or use.")
        }
    }

    /// The refusal never shows the text: it may be most of a key.
    static func key(base64 text: String) throws(Problem) -> [UInt8] {
        guard let key = Base64.decode(text), keySizes.contains(key.count) else {
            throw .invalidRequest(
                field: "key",
                reason: "key must be 16, 24 or 32 bytes in base64 with padding (RFC 4648 §4)."
            )
        }
        return key
    }

    /// Reads the body of a call of `pingd.keys` (docs/internals/lane-protocol.md §8).
    init(call body: [UInt8]) throws(Problem) {
        let words = String(decoding: body, as: UTF8.self).split(separator: " ")
        switch (words.first, words.count) {
        case ("list", 1): self = .list
        case ("install", 2): self = .install(try Self.key(base64: String(words[1])))
        case ("use", 2): self = .use(id: String(words[1]))
        case ("remove", 2): self = .remove(id: String(words[1]))
        default:
            throw .invalidRequest(
                field: nil,
                reason: "The call does not say which key to change."
            )
        }
    }

    /// The body of a call of `pingd.keys`.
    var call: [UInt8] {
        let text =
            switch self {
            case .list: "list"
            case .install(let key): "install " + Base64.encode(key)
            case .use(let id): "use " + id
            case .remove(let id): "remove " + id
            }
        return Array(text.utf8)
    }
}

extension KeyringEditor {
    /// Reads the field `key` of a request.
    package static func key(base64 text: String) throws(Problem) -> [UInt8] {
        try KeyringChange.key(base64: text)
    }
}
