// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import TextForms

/// The address under which clients see the application beside a member, such as
/// `http://node1:8946/proxy/web1`.
///
/// The application does not know it. The node that a client asks tells it to the application
/// (`X-Forwarded-…`), and changes what the response says of addresses and cookies.
struct PublicAddress: Equatable, Sendable {
    /// `http` or `https`.
    var scheme = "http"
    /// The host and port that the client has asked for; empty if it did not say.
    var authority = ""
    /// The path of the application's root, without the last slash.
    var prefix: String

    /// The address that the other node has told, if any.
    init?(forwardedIn fields: HeaderFields) {
        guard let prefix = fields[.forwardedPrefix] else { return nil }
        self.prefix = prefix
        authority = fields[.forwardedHost] ?? ""
        scheme = fields[.forwardedProto] ?? "http"
    }

    init(scheme: String = "http", authority: String = "", prefix: String) {
        self.scheme = scheme
        self.authority = authority
        self.prefix = prefix
    }

    // MARK: Responses

    /// The fields in which a response names addresses, and cookies.
    private static let fields: [String] = [
        "location", "content-location", "service-worker-allowed", "refresh", "set-cookie",
    ]

    /// Rewrites the URLs and cookie paths of a response to the proxy's address.
    ///
    /// The functions below get each byte of a value as one character (`HeaderFields.change`).
    ///
    /// - Parameters:
    ///   - fields: those of the response.
    ///   - target: the path that the application was asked for.
    func translate(_ fields: inout HeaderFields, of target: String) {
        fields.change(Self.fields) { field, value in
            switch field {
            case 2: workerScope(value, of: target)
            case 3: refresh(value)
            case 4: cookie(value, of: target)
            default: reference(value)
            }
        }
    }

    /// Translates a path, or a URL of this address; any other reference stays.
    func reference(_ text: String) -> String {
        let path: Substring
        if let url = WebAddress(text) {
            guard url.isAt(authority) else { return text }
            path = url.path
        } else {
            guard text.utf8.first == UInt8(ascii: "/") else { return text }
            path = text[...]
        }
        return inner(path) == nil ? below(path) : text
    }

    /// Confines the scope that a service worker may have to the application.
    ///
    /// A browser resolves the value against the script's URL, and allows every path that begins
    /// with the result. So the result is always a normal path below `prefix` and a slash; a value
    /// that has no such form becomes the application's root.
    func workerScope(_ text: String, of target: String) -> String {
        var path: String = (WebAddress(text)?.path ?? text[...]).part(before: "?").part(before: "#")
        if WebAddress(text) == nil, !path.hasPrefix("/") {
            path = Self.folder(of: target) + "/" + path
        } else if let own = inner(path[...]) {
            path = String(own)
        }
        // Browsers drop tabs, which could leave a dot segment.
        guard path.utf8.allSatisfy({ (0x21...0x7E).contains($0) }),
            let normal = try? ProxyPath.normalized(path)
        else { return prefix + "/" }
        return prefix + normal
    }

    /// The path of a target up to its last slash.
    private static func folder(of target: String) -> String {
        target.part(before: "?").parts(separatedBy: "/").dropLast().joined(separator: "/")
    }

    /// Translates the URL in `5; url=/next`, which may be in quotation marks.
    private func refresh(_ text: String) -> String {
        guard let equals = text.firstIndex(of: "=") else { return text }
        let isQuote: (Character) -> Bool = { " \"'".contains($0) }
        let url = text[equals...].dropFirst().drop(while: isQuote)
        let end = url.firstIndex(where: isQuote) ?? url.endIndex
        return String(text[...equals]) + reference(String(url[..<end]))
    }

    /// Confines a cookie to the application: its path lies below `prefix`, and other hosts do not
    /// get it (RFC 6265 §4.1.2).
    func cookie(_ text: String, of target: String) -> String {
        let isSpace: (Character) -> Bool = { $0 == " " || $0 == "\t" }
        var path: Substring?
        let kept = text.split(separator: ";", omittingEmptySubsequences: false).enumerated()
            .filter { index, part in
                let sides = part.split(separator: "=", maxSplits: 1)
                switch sides.first.map({ $0.trimmed(where: isSpace).lowercased() }) {
                case "domain" where index > 0: return false
                case "path" where index > 0:
                    // The last one counts.
                    path = sides.count > 1 ? sides[1].trimmed(where: isSpace) : nil
                    return false
                default: return true
                }
            }
        let own = path?.utf8.first == UInt8(ascii: "/") ? path : nil
        // Without a path, a browser takes the folder of what was asked for. A semicolon in that
        // folder would let a link add attributes to the cookie.
        let place = own ?? Self.folder(of: target.part(before: ";"))[...]
        let full = inner(place) == nil ? below(place) : String(place)
        return kept.map { String($0.element) }.joined(separator: ";") + "; Path=" + full
    }

    private func below(_ path: Substring) -> String {
        prefix + (path.utf8.first == UInt8(ascii: "/") ? "" : "/") + path
    }

    /// The path as the application knows it; `nil` if it does not lie below `prefix`.
    func inner(_ path: Substring) -> Substring? {
        guard path.utf8.starts(with: prefix.utf8) else { return nil }
        let rest = path.utf8.dropFirst(prefix.utf8.count)
        guard let next = rest.first else { return "/" }
        return "/?#".utf8.contains(next) ? Substring(rest) : nil
    }
}

/// A URL over HTTP, taken apart (RFC 3986 §3).
struct WebAddress: Equatable {
    /// Whether the scheme is `https`; `nil` if the URL begins with `//`.
    let isSecure: Bool?
    let authority: Substring
    /// The path, the query and the fragment.
    let path: Substring

    init?(_ text: String) {
        let start = String(decoding: text.utf8.prefix(8), as: UTF8.self).lowercased()
        guard let scheme = ["http://", "https://", "//"].first(where: { start.hasPrefix($0) })
        else { return nil }
        isSecure = scheme == "//" ? nil : scheme == "https://"
        let rest = text.utf8.dropFirst(scheme.utf8.count)
        let end = rest.firstIndex { "/?#\\".utf8.contains($0) } ?? rest.endIndex
        authority = Substring(rest[..<end])
        path = Substring(rest[end...])
    }

    /// Whether this is the host and port `other`; a missing port is that of the scheme.
    func isAt(_ other: String) -> Bool {
        let own = HostPort(authority: authority)
        let wanted = HostPort(authority: other)
        guard !own.host.isEmpty, HostName.canonical(own.host) == HostName.canonical(wanted.host)
        else { return false }
        let usual = isSecure == true ? "443" : "80"
        return isSecure == nil || own.port ?? usual == wanted.port ?? usual
    }
}
