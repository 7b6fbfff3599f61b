// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
package import ServiceRouting
import TextForms

/// One entry of `--publish`.
package struct Publication: Equatable, Sendable {
    /// In lower case; `*.example.com` stands for each name directly below that domain.
    package let host: String
    /// Without a last slash, so empty for the whole host.
    package let prefix: String
    package let service: ServiceName

    /// Reads `HOST[/PREFIX]`; `nil` unless both have their plain form.
    package init?(_ place: String, service: ServiceName) {
        let name: String = place.part(before: "/")
        var path = String(decoding: place.utf8.dropFirst(name.utf8.count), as: UTF8.self)
        guard path.isEmpty || Self.isPlain(path) else { return nil }
        if path.hasSuffix("/") { path.removeLast() }
        host = HostName.canonical(name)
        prefix = path
        self.service = service
        guard Self.isHost(host) else { return nil }
    }

    /// Reads a host or a wildcard, and returns its canonical form.
    package static func host(_ text: String) -> String? {
        let host: String = HostName.canonical(text)
        return isHost(host) ? host : nil
    }

    /// The wildcard that stands for `host`: `*.example.com` for `www.example.com`.
    package static func wildcard(of host: String) -> String { "*" + host.drop { $0 != "." } }

    /// Whether all servers read the path in the same way.
    package static func isPlain(_ path: String) -> Bool {
        ProxySettings.isPrefix(path) && LoosePath(path) != nil
            && path.utf8.allSatisfy { (0x21...0x7E).contains($0) && !"?#;*".utf8.contains($0) }
    }

    private static func isHost(_ host: String) -> Bool {
        if host.hasPrefix("["), host.hasSuffix("]") {
            return SocketAddress(literal: String(host.dropFirst().dropLast()), port: 0) != nil
        }
        let name: String = host.hasPrefix("*.") ? String(host.dropFirst(2)) : host
        return HostName.isValid(name) && !name.parts(separatedBy: ".").contains("")
    }
}

/// Finds the service of a visitor's request by its host and path.
struct SiteTable: Sendable {
    enum Match: Equatable {
        case service(ServiceName)
        case nothing
        /// An application could read the path as one outside its prefix.
        case ambiguous
    }

    /// All that is published at one host.
    struct Site: Sendable {
        /// The longest prefix comes first.
        private let entries: [(prefix: String, loose: LoosePath?, service: ServiceName)]
        /// What the requests count for, one for each service.
        let keys: [SiteKey]

        fileprivate init(_ publications: [Publication]) {
            keys = Dictionary(grouping: publications, by: \.service).map { service, places in
                SiteKey(places[0].host + (places.count == 1 ? places[0].prefix : ""), service)
            }
            entries = publications.sorted { $0.prefix.utf8.count > $1.prefix.utf8.count }
                .map { ($0.prefix, LoosePath($0.prefix), $0.service) }
        }

        var isRedirected: Bool { entries.isEmpty }

        /// Finds the service of a path.
        ///
        /// The path goes to the application as it is. So it must have the same prefix for a server
        /// that takes it literally, and for one that decodes and tidies all it can.
        func match(_ path: String) -> Match {
            guard let index = entries.firstIndex(where: { ProxyPath.isBelow(path, $0.prefix) })
            else { return .nothing }
            if !entries[0].prefix.isEmpty, LoosePath.mayDiffer(from: path) {
                guard let loose = LoosePath(path),
                    entries.firstIndex(where: { $0.loose.map(loose.isBelow) == true }) == index
                else { return .ambiguous }
            }
            return .service(entries[index].service)
        }
    }

    private let sites: [String: Site]

    /// A redirected host has an empty site, which hides the site of a wildcard.
    init(_ publications: [Publication], redirected: [String] = []) {
        sites = Dictionary(grouping: publications, by: \.host).mapValues { Site($0) }
            .merging(redirected.map { ($0, Site([])) }) { published, _ in published }
    }

    /// The keys of all sites, each with its published host.
    var keys: [(host: String, key: SiteKey)] {
        sites.flatMap { host, site in site.keys.map { (host, $0) } }
    }

    /// The site of a `Host`, with the host's name in its canonical form.
    func site(at authority: String) -> (host: String, site: Site)? {
        if let site = sites[authority] { return (authority, site) }
        let host: String = Self.host(of: authority)
        if let site = sites[host] { return (host, site) }
        guard let dot = host.utf8.firstIndex(of: UInt8(ascii: ".")), dot != host.startIndex
        else { return nil }
        return sites["*" + host[dot...]].map { (host, $0) }
    }

    static func host(of authority: String) -> String {
        let host: String = HostPort(authority: authority).host
        let isCanonical: Bool =
            host.utf8.last != UInt8(ascii: ".") && !host.utf8.contains { 0x41...0x5A ~= $0 }
        return isCanonical ? host : HostName.canonical(host)
    }
}

/// A path as the most lenient server reads it.
///
/// Such a server decodes more than once, takes a backslash for a slash, drops parameters after a
/// semicolon, and skips empty segments.
struct LoosePath: Sendable {
    /// How many layers of percent-encoding a path may have.
    private static let layers: Int = 4
    private static let dot = UInt8(ascii: ".")

    private var segments: [ArraySlice<UInt8>] = []

    /// False for most paths, which then need no second reading.
    static func mayDiffer(from path: String) -> Bool {
        var last: UInt8 = 0
        for byte in path.utf8 {
            switch Unicode.Scalar(byte) {
            case "%", "\\", ";": return true
            case "/", ".": if last == UInt8(ascii: "/") { return true }
            default: break
            }
            last = byte
        }
        return false
    }

    /// `nil` if the path could lead upwards; browsers resolve `..` before they ask.
    init?(_ path: String) {
        guard let bytes = Self.decodedFully(Array(path.utf8)) else { return nil }
        for segment in bytes.split(whereSeparator: { "/\\".utf8.contains($0) }) {
            let name: ArraySlice<UInt8> = segment.prefix { !";?#\0".utf8.contains($0) }
            // Some servers drop spaces and control characters.
            let visible: [UInt8] = name.filter { $0 > UInt8(ascii: " ") }
            guard visible != [Self.dot, Self.dot] else { return nil }
            if !visible.isEmpty, visible != [Self.dot] { segments.append(name) }
        }
    }

    func isBelow(_ prefix: LoosePath) -> Bool { segments.starts(with: prefix.segments) }

    private static func decodedFully(_ path: [UInt8]) -> [UInt8]? {
        var bytes: [UInt8] = path
        for _ in 0...layers {
            let next: [UInt8] = decoded(bytes)
            if next.count == bytes.count { return hidesASCII(bytes) ? nil : bytes }
            bytes = next
        }
        return nil
    }

    /// Whether there is overlong UTF-8 or an escape like `%u002e`, which old servers decode.
    private static func hidesASCII(_ bytes: [UInt8]) -> Bool {
        bytes.indices.dropLast().contains { index in
            switch (bytes[index], bytes[index + 1]) {
            case (0xC0...0xC1, 0x80...0xBF), (0xE0, 0x80...0x81), (0xF0, 0x80): true
            case (0x25, 0x55), (0x25, 0x75): bytes[(index + 2)...].starts(with: "00".utf8)
            default: false
            }
        }
    }

    /// Decodes one layer; a percent sign without digits stays.
    private static func decoded(_ bytes: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count)
        var index: Int = 0
        while index < bytes.count {
            if bytes[index] == UInt8(ascii: "%"), index + 2 < bytes.count,
                let high = ASCII.hexDigit(bytes[index + 1]),
                let low = ASCII.hexDigit(bytes[index + 2])
            {
                result.append(high << 4 | low)
                index += 3
            } else {
                result.append(bytes[index])
                index += 1
            }
        }
        return result
    }
}
