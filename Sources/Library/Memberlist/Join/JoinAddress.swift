// SPDX-License-Identifier: Apache-2.0

import Reactor
import TextForms

/// An address of a join list: `[name/]host[:port]` (protocol §15.2).
struct JoinAddress: Hashable, Sendable {
    /// The text before the slash: the name of the node that is expected at the address.
    let name: String?
    /// A host name, or an IP literal without brackets.
    let host: String
    let port: UInt16

    init(_ text: String, defaultPort: UInt16) throws(JoinAddressError) {
        var rest = Substring(text)
        if let slash = text.firstIndex(of: "/") {
            guard slash != text.startIndex else { throw .emptyName(text) }
            name = String(text[..<slash])
            rest = text[text.index(after: slash)...]
        } else {
            name = nil
        }
        guard !rest.contains("/") else { throw .secondSlash(text) }
        let parts = HostPort(typed: rest)
        // For memberlist, all that follows an unclosed bracket is the host.
        let isUnclosed = rest.hasPrefix("[") && !rest.contains("]")
        if let digits = parts.port, !isUnclosed {
            guard let port = HostPort.portNumber(digits) else { throw .invalidPort(text) }
            host = Self.stripBrackets(parts.host[...])
            self.port = port
        } else {
            host = Self.stripBrackets(rest)
            port = defaultPort
        }
        guard !host.isEmpty else { throw .emptyHost(text) }
    }

    private static func stripBrackets(_ text: Substring) -> String {
        var text = text
        if text.hasPrefix("[") { text = text.dropFirst() }
        if text.hasSuffix("]") { text = text.dropLast() }
        return String(text)
    }

    /// The address, if the host is an IP literal; `nil` for a host name.
    var literal: SocketAddress? { SocketAddress(literal: host, port: port) }
}

/// Why a join address is invalid; each case has the whole text.
enum JoinAddressError: Error, Equatable {
    case emptyName(String)
    case emptyHost(String)
    case secondSlash(String)
    case invalidPort(String)

    /// One sentence for the operator, without a full stop.
    var sentence: String {
        switch self {
        case .emptyName(let text): "\"\(text)\" has an empty node name before the slash"
        case .emptyHost(let text): "\"\(text)\" has no host"
        case .secondSlash(let text): "\"\(text)\" has more than one slash"
        case .invalidPort(let text): "the port in \"\(text)\" is not a number from 0 to 65535"
        }
    }
}

extension Resolver {
    /// Looks up a join address, and calls `completion` on another thread.
    ///
    /// memberlist first sends a query of type ANY over TCP (protocol §15.2). Servers answer that
    /// type with little since RFC 8482, so this leaves it out.
    func resolve(
        _ address: JoinAddress,
        _ completion: @escaping @Sendable (Result<[SocketAddress], ResolutionError>) -> Void
    ) {
        resolve(address.host, port: address.port) { [host = address.host] answer in
            completion(
                answer.mapError {
                    let sentence = "cannot look up \(host): \($0.description)"
                    return ResolutionError(sentence: sentence, isUnknownName: $0.isUnknownName)
                }
            )
        }
    }
}

/// Why a host name could not be looked up.
struct ResolutionError: Error, Equatable {
    /// For the operator, without a full stop.
    let sentence: String
    /// Whether the name does not exist or has no address.
    let isUnknownName: Bool
}
