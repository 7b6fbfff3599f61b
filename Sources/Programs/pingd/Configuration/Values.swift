// SPDX-License-Identifier: Apache-2.0

import CLinux
import Findings
import FoundationEssentials
import GatewayCluster
import GatewayRequests
import Glibc
import JSONText
import MemberTraits
import Terminal
import TextForms

/// An IP address and a port, as flags and files write them.
struct AddressText: Equatable, Sendable {
    /// Where a node accepts packets and streams by default.
    static let gossip = AddressText(address: "0.0.0.0", port: 7946)
    /// Where the HTTP API listens by default.
    static let http = AddressText(address: "127.0.0.1", port: 8946)
    /// Where the proxy listens if its own listener is given without an address or a port.
    static let proxy = AddressText(address: "127.0.0.1", port: 8948)
    /// The port of other programs that stand in for SQS.
    static let sqs = AddressText(address: "127.0.0.1", port: 9324)

    /// An IP literal without brackets.
    var address: String
    var port: UInt16

    init(address: String, port: UInt16) {
        self.address = address
        self.port = port
    }

    /// Reads `ADDR:PORT`, `ADDR`, `:PORT` or `PORT`, with IPv6 in brackets, and `localhost` for
    /// 127.0.0.1.
    ///
    /// `standard` has the address or port that the text leaves out.
    init(_ given: String, standard: AddressText) throws(SettingError) {
        let text = given[...].trimmed
        guard !text.isEmpty else { throw .empty }
        guard !text.contains("://") else { throw .notAnAddress(url: text, like: standard) }
        let parts = HostPort(typed: Self.isPort(text) ? ":\(text)" : text[...])
        let host = parts.host
        let port = parts.port
        guard host.hasPrefix("[") || !host.contains(":") else {
            throw SettingError(
                "\(text.quoted) is ambiguous",
                nextStep: "put the IPv6 address in brackets, like [::1]:7946"
            )
        }
        switch host {
        case "": address = standard.address
        case "localhost": address = "127.0.0.1"
        default:
            guard let literal = Self.literal(host) else {
                let usual = standard.port == 0 ? Self.gossip.port : standard.port
                throw .invalid(
                    text,
                    "an IP address with a port",
                    like: "127.0.0.1:\(usual) or [::1]:\(usual)"
                )
            }
            address = literal
        }
        self.port =
            try port.map { port throws(SettingError) in try Self.port(port) } ?? standard.port
    }

    /// Reads the address to listen on.
    static func bound(_ text: String) throws(SettingError) -> AddressText {
        try AddressText(text, standard: .gossip)
    }

    /// Reads the address that others dial; port 0 stands for the bound port.
    static func advertised(_ text: String) throws(SettingError) -> AddressText {
        let address = try AddressText(text, standard: AddressText(address: "0.0.0.0", port: 0))
        guard !address.isUnspecified else {
            throw SettingError(
                "\(text.quoted) is not an address that other members can reach",
                nextStep: "use one of this machine"
            )
        }
        return address
    }

    /// Whether this means every interface.
    var isUnspecified: Bool { address == "0.0.0.0" || address == "::" }

    /// The IP literal without brackets; `nil` if `host` is not one.
    ///
    /// IPv6 may have an interface, like `fe80::1%eth0`: a link-local address needs it.
    private static func literal(_ host: String) -> String? {
        var bytes = in6_addr()
        guard host.hasPrefix("["), host.hasSuffix("]") else {
            return inet_pton(AF_INET, host, &bytes) == 1 ? host : nil
        }
        let literal = host.dropFirst().dropLast()
        let parts = literal.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.last?.isEmpty == false, inet_pton(AF_INET6, String(parts[0]), &bytes) == 1
        else { return nil }
        return String(literal)
    }

    static func port(_ digits: String) throws(SettingError) -> UInt16 {
        guard let port = HostPort.portNumber(digits) else { throw .notAPort(digits) }
        return port
    }

    /// Whether a text has only digits, so that it can be nothing but a port.
    static func isPort(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { 0x30...0x39 ~= $0 }
    }
}

extension AddressText: CustomStringConvertible {
    var description: String { HostPort.text(host: address, port: port) }
}

/// The address on which the HTTP API listens.
enum HTTPAddress: Equatable, Sendable {
    case tcp(AddressText)
    case unix(path: String)
    /// A socket that the service manager has passed.
    case passed(PassedSockets.Socket)

    /// The longest path of a unix socket: `sun_path` without its final zero.
    static let unixPathBytes = 107

    /// Reads `ADDR:PORT`, `unix:PATH` or `fd:NAME`.
    ///
    /// `standard` has the address or port that the text leaves out.
    init(
        _ text: String,
        sockets: PassedSockets,
        standard: AddressText = .http
    ) throws(SettingError) {
        guard !text.hasPrefix("fd:") else {
            self = .passed(try sockets.socket(named: String(text.dropFirst("fd:".count))))
            return
        }
        guard text.hasPrefix("unix:") else {
            self = .tcp(try AddressText(text, standard: standard))
            return
        }
        let path = String(text.dropFirst("unix:".count))
        guard !path.isEmpty else { throw .empty }
        guard path.utf8.count <= Self.unixPathBytes else {
            throw .tooLong(path, limit: Self.unixPathBytes)
        }
        self = .unix(path: path)
    }
}

extension HTTPAddress {
    static func reader(standard: AddressText)
        -> @Sendable (String, PassedSockets) throws(SettingError) -> HTTPAddress
    {
        { text, all throws(SettingError) in try Self(text, sockets: all, standard: standard) }
    }

    /// The address as the API server takes it.
    var listen: GatewaySettings.Listen {
        switch self {
        case .tcp(let address): .tcp(host: address.address, port: address.port)
        case .unix(let path): .unix(path: path)
        case .passed(let socket): .passed(socket.number)
        }
    }

    /// Whether the system chooses the port.
    var isAnyPort: Bool { if case .tcp(let address) = self { address.port == 0 } else { false } }
}

extension HTTPAddress: CustomStringConvertible {
    /// The text of the setting: `127.0.0.1:8946`, `unix:/path` or `fd:name`.
    var description: String {
        switch self {
        case .tcp(let address): "\(address)"
        case .unix(let path): "unix:\(path)"
        case .passed(let socket): "fd:\(socket.name)"
        }
    }
}

/// Where clients reach the applications beside members, apart from the API.
enum ProxyAddress: Equatable, Sendable {
    case listener(HTTPAddress)
    /// A name by which clients call the listener of the API.
    case host(String)

    /// Reads `ADDR:PORT`, `unix:PATH`, `fd:NAME`, or a host name, which has letters and no port.
    init(_ text: String, sockets: PassedSockets) throws(SettingError) {
        let isName =
            text != "localhost" && !text.contains(":") && text.contains(where: \.isLetter)
        guard isName else {
            self = .listener(try HTTPAddress(text, sockets: sockets, standard: .proxy))
            return
        }
        self = .host(try PlainText.line(text, limitBytes: 253))
    }
}

extension ProxyAddress: CustomStringConvertible {
    var description: String {
        switch self {
        case .listener(let address): "\(address)"
        case .host(let name): name
        }
    }
}

/// A node to join: `[name/]host[:port]`, IPv6 in brackets when a port follows (protocol §15.2).
enum JoinText {
    /// Room for the longest host name (RFC 1035 §2.3.4), a node's name, brackets and a port.
    static let limitBytes = 512

    static func address(_ text: String) throws(SettingError) -> String {
        guard !text.isEmpty else { throw .empty }
        guard text.utf8.count <= limitBytes else { throw .tooLong(text, limit: limitBytes) }
        guard !text.contains("://") else { throw .notAnAddress(url: text, like: .gossip) }
        let slash = text.firstIndex(of: "/")
        let parts = HostPort(typed: slash.map { text[$0...].dropFirst() } ?? text[...])
        let host = parts.host
        let port = parts.port
        let isPrintable = !text.unicodeScalars.contains { $0 == " " || PrintableText.isUnsafe($0) }
        // The resolver would take a port alone for an address: 7946 for 0.0.31.10.
        guard isPrintable, slash != text.startIndex, !host.isEmpty, !host.hasPrefix("[]"),
            !AddressText.isPort(host)
        else {
            throw .invalid(text, "a node to join", like: "host, host:7946 or [::1]:7946")
        }
        if let port, try AddressText.port(port) == 0 { throw .notAPort(port) }
        return text
    }
}

/// Reads settings that are plain text.
enum PlainText {
    /// Refuses what is empty, too long, or has control characters.
    static func line(_ text: String, limitBytes: Int) throws(SettingError) -> String {
        guard !text.isEmpty else { throw .empty }
        guard text.utf8.count <= limitBytes else { throw .tooLong(text, limit: limitBytes) }
        guard !text.unicodeScalars.contains(where: PrintableText.isUnsafe) else {
            throw SettingError("contains a control character", nextStep: "use printable ones")
        }
        return text
    }
}

extension Permission {
    static func read(_ texts: [String]) throws(SettingError) -> Set<Permission> {
        let permissions = try texts.map { name throws(SettingError) in
            guard let permission = Permission(rawValue: name.lowercased()) else {
                throw SettingError.notAChoice(name, of: Permission.self)
            }
            return permission
        }
        return Set(permissions)
    }
}

/// Tags as metadata: one JSON object of strings, its keys sorted.
enum TagMetadata {
    /// memberlist's `MetaMaxSize` (protocol §16).
    static let limitBytes = 512

    static func metadata(_ node: SettingNode) throws(SettingError) -> [UInt8] {
        var tags: [String: String] = [:]
        for tag in node.children where !tag.isEmpty {
            let name: String = "the tag \(tag.key.quoted)"
            guard !ReservedTag.contains(tag.key) else {
                throw SettingError("\(name) is pingd's own", nextStep: "choose another")
            }
            guard tag.items.count == 1 else { throw .twice(name) }
            tags[tag.key] = tag.text
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        guard let json = try? encoder.encode(tags) else { return [] }
        return [UInt8](json)
    }
}
