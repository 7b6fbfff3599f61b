// SPDX-License-Identifier: Apache-2.0

import Reactor

/// Why a node could not start.
public enum NodeStartError: Error, Sendable, Equatable {
    /// The name must have 1 to 256 bytes.
    case invalidName
    /// The text is not an IP literal.
    case invalidBindAddress(String)
    /// The text is not an IP literal, or it stands for every interface.
    case invalidAdvertiseAddress(String)
    /// The metadata is larger than what members can gossip.
    case metadataTooLarge(bytes: Int, limit: Int)
    /// The label is longer than what the header of a packet can carry.
    case labelTooLong(bytes: Int, limit: Int)
    /// A key must have 16, 24 or 32 bytes.
    case invalidKeyLength(bytes: Int)
    /// The gossip protocol has the versions 1 to 5.
    case invalidProtocolVersion(UInt8)
    /// The current version must lie between the lowest and the highest that are understood.
    case invalidDelegateVersions(Member.Versions)
    /// A setting, or a combination of settings, is out of range.
    case impossible(ImpossibleSetting)
    /// The node's own address is in none of ``NodeSettings/cidrsAllowed`` (protocol §15.4).
    case advertisedAddressNotAllowed(String)
    /// Another program listens on the address.
    case addressInUse(String)
    /// The user may not listen on the address.
    case permissionDenied(String)
    /// No interface of this machine has the address.
    case addressNotAvailable(String)
    /// The node listens on every interface, and none has a private address to advertise
    /// (protocol §15.1).
    case noPrivateAddress
    /// An operation of the system failed.
    case system(operation: String, errno: Int32)
}

extension NodeStartError: CustomStringConvertible {
    /// One sentence for the operator, without a full stop.
    public var description: String {
        switch self {
        case .invalidName: "the node cannot have this name; choose another"
        case .invalidBindAddress(let text): "the node cannot listen on \(text); use an IP address"
        case .invalidAdvertiseAddress(let text):
            "the node cannot advertise \(text); use an IP address"
        case .metadataTooLarge(let bytes, let limit):
            "the metadata has \(bytes) bytes; the limit is \(limit)"
        case .labelTooLong(let bytes, let limit):
            "the label has \(bytes) bytes; the limit is \(limit)"
        case .invalidKeyLength(let bytes): "a key has \(bytes) bytes; use 16, 24 or 32"
        case .invalidProtocolVersion(let version):
            "the protocol version \(version) does not exist; use 1 to 5"
        case .invalidDelegateVersions(let versions):
            "the delegate version \(versions.current) must be between \(versions.min) and "
                + "\(versions.max)"
        case .impossible(let setting):
            "\(setting.names.joined(separator: ", ")): \(setting.sentence)"
        case .advertisedAddressNotAllowed(let address):
            "this node's address \(address) is outside the allowed networks; add its network"
        case .addressInUse(let address):
            "the node cannot listen on \(address), because another program does; choose another "
                + "port"
        case .permissionDenied(let address):
            "the node cannot listen on \(address) without root's rights; choose a port above 1023"
        case .addressNotAvailable(let address):
            "the node cannot listen on \(address), which is not an address of this machine; choose "
                + "another one"
        case .noPrivateAddress:
            "this machine has no private address to advertise; name the address at which others "
                + "reach it"
        case .system(let operation, let errno):
            "the node cannot start: \(operation): \(Errno(code: errno))"
        }
    }
}

/// A setting that is out of range, or settings that contradict each other.
public struct ImpossibleSetting: Sendable, Equatable {
    /// Names of properties of ``NodeSettings`` or of its profile, the most likely cause first.
    public let names: [String]
    /// What is wrong, and what is possible; without a full stop.
    public let sentence: String
}

extension ImpossibleSetting: CustomStringConvertible {
    public var description: String { sentence }
}
