// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Reactor
import TextForms

/// What a request to `/proxy/{member}/{path}` asks for.
struct ProxiedPath: Equatable, Sendable {
    /// Where the client sees the application.
    let address: PublicAddress
    /// The percent-encoded path that the application is asked for.
    let path: String

    init(_ address: PublicAddress, path: String) {
        self.address = address
        self.path = path
    }

    /// The first `segments` of the path lead to the application, such as `/proxy/NAME`.
    init(_ request: Request, below segments: Int = 2) {
        let whole = request.rawPath
        var slashes = 0
        let end = whole.utf8.firstIndex { byte in
            if byte == UInt8(ascii: "/") { slashes += 1 }
            return slashes > segments
        }
        path = end.map { String(whole[$0...]) } ?? "/"
        var prefix = String(whole[..<(end ?? whole.endIndex)])
        // A semicolon would end the path of a cookie.
        if prefix.utf8.contains(UInt8(ascii: ";")) { prefix.replace(";", with: "%3B") }
        address = ForwardedAddress(request).address(of: prefix)
    }
}

/// What a proxy in front of this node says of the address that its client sees.
///
/// Everybody can send these fields, and an application may write the host into a link for a new
/// password. So they are believed from private addresses alone, where such proxies are.
struct ForwardedAddress {
    private let request: Request
    /// Whether the client may be a proxy, and may speak of the path.
    let isBelieved: Bool

    init(_ request: Request) {
        self.request = request
        isBelieved = request.client.isPrivate
    }

    /// The address of an application that this node serves under the path `prefix`.
    func address(of prefix: String) -> PublicAddress {
        let host = first("X-Forwarded-Host").flatMap { Self.isHost($0) ? $0 : nil }
        return PublicAddress(
            scheme: scheme,
            authority: host ?? request.fields[.host] ?? "",
            prefix: outerPrefix + prefix
        )
    }

    private var scheme: String {
        switch first("X-Forwarded-Proto")?.lowercased() {
        case "http": "http"
        case "https": "https"
        default: request.scheme
        }
    }

    /// The clients of earlier proxies, and then that of this node.
    func clients(_ client: String?) -> String {
        let earlier = isBelieved ? request.fields.values(of: .forwardedFor) : []
        return (earlier + (client.map { [$0] } ?? [])).joined(separator: ", ")
    }

    /// The path under which the proxy shows this node; empty if that is the root.
    private var outerPrefix: String {
        guard var prefix = first("X-Forwarded-Prefix"), prefix.hasPrefix("/"),
            !prefix.hasPrefix("//"), prefix.utf8.allSatisfy(Self.isPlain)
        else { return "" }
        while prefix.hasSuffix("/") { prefix.removeLast() }
        return prefix
    }

    /// The first item of a list, which the proxy nearest to the client has written.
    private func first(_ name: String) -> String? {
        guard isBelieved, let value = request.fields[name] else { return nil }
        let item = value.part(before: ",").withoutOuterSpace
        return item.isEmpty ? nil : item
    }

    private static func isHost(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { isPlain($0) && $0 != UInt8(ascii: "/") }
    }

    /// Whether the byte has no meaning in a list, a cookie or a URL's path.
    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
        default: "/-._~%:[]".utf8.contains(byte)
        }
    }
}
