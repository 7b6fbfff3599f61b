// SPDX-License-Identifier: Apache-2.0

package import Serf
import WireSecurity

/// The encryption keys of the cluster, changed while the node runs.
///
/// To replace a key without an interruption, add the new one on all nodes, then use it on all, then
/// remove the old one from all.
extension Node {
    /// The keys, the one that encrypts first.
    ///
    /// Empty without encryption, and after a shutdown.
    public func keys() async -> [[UInt8]] { await keyring() ?? [] }

    /// Adds a key of 16, 24 or 32 bytes.
    ///
    /// It decrypts; the first key of a node also encrypts.
    public func addKey(_ key: [UInt8]) async throws(KeyError) { try await changeKeys(.add, key) }

    /// Encrypts with a key that was added before.
    public func useKey(_ key: [UInt8]) async throws(KeyError) { try await changeKeys(.use, key) }

    /// Removes a key that does not encrypt.
    ///
    /// Does nothing if the node does not have the key.
    public func removeKey(_ key: [UInt8]) async throws(KeyError) {
        try await changeKeys(.remove, key)
    }

    package func changeKeys(_ change: KeyChange, _ key: [UInt8]) async throws(KeyError) {
        let result: Result<Void, KeyError> = await answer(ifStopped: .failure(.stopped)) {
            $1.fulfil($0.changeKeys(change, key))
        }
        try result.get()
    }

    /// A name for a key that does not reveal it: 16 hexadecimal digits.
    package static func keyID(of key: [UInt8]) -> String { KeyID.of(key) }

    /// Reads the keys, the one that encrypts first; `nil` after a shutdown.
    package func keyring() async -> [[UInt8]]? {
        await answer(ifStopped: nil) { $1.fulfil($0.keyring.keys) }
    }
}

/// A change of the keyring (protocol §19).
package enum KeyChange: String, Sendable {
    case add
    case use
    case remove

    /// The change that a member of a Serf cluster asks for; `nil` for a list.
    package init?(_ operation: KeyOperation) {
        switch operation {
        case .install: self = .add
        case .use: self = .use
        case .remove: self = .remove
        case .list: return nil
        }
    }
}

/// Why a node's keys were not changed.
public enum KeyError: Error, Sendable, Equatable {
    /// A key has 16, 24 or 32 bytes.
    case invalidLength(bytes: Int)
    /// The key must be added before it is used.
    case unknownKey
    /// The key that encrypts cannot be removed. Use another one first.
    case primaryKey
    /// An encrypted packet of ``NodeSettings/udpBufferSize`` has no room for the node's
    /// announcement.
    case packetsTooSmall(bytes: Int, least: Int)
    /// The node has shut down.
    case stopped

    init(_ error: KeyringError) {
        self =
            switch error {
            case .invalidLength(let bytes): .invalidLength(bytes: bytes)
            case .unknownKey: .unknownKey
            case .primaryKey: .primaryKey
            }
    }
}

extension KeyError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .invalidLength(let bytes): "the key has \(bytes) bytes; use 16, 24 or 32"
        case .unknownKey: "the key must be added before it is used"
        case .primaryKey: "the key that encrypts cannot be removed; use another one first"
        case .packetsTooSmall(let bytes, let least):
            "packets of \(bytes) bytes are too small to be encrypted; with this name, metadata and "
                + "label use at least \(least)"
        case .stopped: "the node has stopped"
        }
    }
}
