// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
import ServiceRouting
import Synchronization
import TextForms

/// The cookie that names a visitor's instance of one service.
///
/// The cookie lasts for the browser's session, and the application never sees it. An unknown value
/// counts as no cookie. A request that is retried at another instance leaves the cookie unchanged.
struct StickyCookie: Sendable {
    /// What tells shared caches to store a response, whatever `Cache-Control` says.
    private static let ofSharedCaches: [String] = [
        "cdn-cache-control", "cloudflare-cdn-cache-control", "surrogate-control",
    ]

    private let service: ServiceName
    /// The name with its equals sign; it differs between services, which may share a host.
    private let prefix: String

    init(of service: ServiceName) {
        self.service = service
        let hash: UInt64 = Ownership(of: service.text).score("") >> 32
        prefix = "pingd-\(hash.hexadecimal(digits: 8))="
    }

    /// The instance that a request's cookie names; `nil` if that is missing or malformed.
    func instance(in fields: HeaderFields) -> InstanceDigest? {
        fields.values(of: .cookie).lazy.flatMap { $0.parts(separatedBy: ";") }
            .first(where: isOwn)
            .flatMap { InstanceDigest($0.withoutOuterSpace.dropFirst(prefix.count), in: service) }
    }

    /// Removes the cookie from a request; the bytes of the other cookies stay.
    func remove(from fields: inout HeaderFields) {
        var hasOthers: Bool = false
        fields.change(["cookie"]) { _, line in
            let kept: [String] = line.parts(separatedBy: ";").filter { !isOwn($0) }
            hasOthers = hasOthers || !kept.isEmpty
            return kept.joined(separator: ";").withoutOuterSpace
        }
        if !hasOthers { fields.remove(.cookie) }
    }

    private func isOwn(_ pair: String) -> Bool {
        pair.utf8.drop { $0 == 0x20 || $0 == 0x09 }.starts(with: prefix.utf8)
    }

    /// Sets the cookie in a response.
    ///
    /// `SameSite=None` keeps a visitor whom a login or a payment sends back with a POST. Browsers
    /// accept it only with `Secure`.
    func set(to instance: InstanceKey, isSecure: Bool, in fields: inout HeaderFields) {
        let value: String = InstanceDigest(of: instance, in: service).text
        let scope: String = isSecure ? "SameSite=None; Secure" : "SameSite=Lax"
        fields.append(.setCookie, "\(prefix)\(value); Path=/; HttpOnly; \(scope)")
        Self.makePrivate(&fields)
    }

    /// Keeps a shared cache from giving one cookie to all visitors (RFC 9111 §7.3).
    static func makePrivate(_ fields: inout HeaderFields) {
        let kept: [String] = fields.values(of: .cacheControl)
            .flatMap { $0.parts(separatedBy: ",") }.map(\.withoutOuterSpace)
            .filter {
                let directive: String = $0.lowercased()
                return !["", "public", "private"].contains(directive)
                    && !directive.hasPrefix("s-maxage")
            }
        fields.set("Cache-Control", (["private"] + kept).joined(separator: ", "))
        for name in ofSharedCaches { fields.remove(name) }
    }
}

extension Affinity {
    /// The affinity of a client's address; `nil` on a unix socket.
    ///
    /// A public IPv6 address counts by its /64, within which a device changes its address.
    init?(of client: SocketAddress) {
        var address: SocketAddress = client.unmapped
        if case .unix = address { return nil }
        if case .ipv6(let high, _, _, _) = address, !address.isPrivate {
            address = .ipv6(high: high, low: 0, port: 0, scope: 0)
        }
        self = .address(Ownership(of: address.host))
    }
}

extension ServiceTraffic {
    func affinity(of client: SocketAddress, forwardedTo service: ServiceName) -> Affinity? {
        stickyForwards.withLock { $0.contains(service) } ? Affinity(of: client) : nil
    }
}
