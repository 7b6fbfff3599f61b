// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Reactor
import ServiceRouting

/// Tells the counts of a site who has asked.
extension Visit {
    init(of client: SocketAddress) {
        self.init()
        visitor = client.visitorDigest
        mayBeBalancer = client.isPrivate && !client.isLoopback
    }

    /// Tells visitors apart behind a proxy too, whose list of them is not parsed for it.
    ///
    /// That grants nothing, so a proxy in a private network need not be among the trusted ones.
    init(of request: borrowing Request, behind proxies: borrowing TrustedProxies) {
        let client: SocketAddress = request.client
        self.init(of: client)
        isChange = request.head.method.isChange
        if request.head.fields.contains(.forwardedFor), client.isPrivate || proxies.contains(client)
        {
            request.head.fields.withValue(of: .forwardedFor) { visitor = $0.hash | 1 }
            mayBeBalancer = false
        }
    }
}

extension SocketAddress {
    /// Equal for all addresses of one visitor: those of an IPv6 /64; never 0.
    var visitorDigest: UInt64 {
        switch self {
        case .ipv4(let address, _): UInt64(address) + 1
        // These include the addresses of IPv4 clients at a listener for both families.
        case .ipv6(0, let low, _, _): (low & 0xFFFF_FFFF) + 1
        case .ipv6(let high, _, _, _): high
        case .unix: .max
        }
    }
}

extension Request {
    /// Whether a browser asks for something other than a page, which it may drop at any time.
    var isBackground: Bool {
        fields.contains(.secFetchDest) && !fields.has(.secFetchDest, "document")
    }

    /// Whether a response redirects a read back to itself.
    ///
    /// A proxy that is not trusted asks over HTTP for a visitor who has used HTTPS already.
    func isLoop(_ status: Int, _ response: HeaderFields, isSecure: Bool) -> Bool {
        guard RequestEnd(status: status) == .redirected, !method.isChange,
            let location = response["Location"]
        else { return false }
        guard location != head.target else { return true }
        guard location.hasSuffix(head.target) else { return false }
        let isHTTPS: Bool = isSecure || fields.has(.forwardedProto, "https")
        let (scheme, port): (String, String) = isHTTPS ? ("https", ":443") : ("http", ":80")
        let asked: String = "\(scheme)://\(fields[.host] ?? "")".lowercased()
        let origin: String = location.dropLast(head.target.count).lowercased()
        // Either side may spell out the default port (RFC 9110 §4.2.3).
        return origin == asked || origin + port == asked || origin == asked + port
    }
}
