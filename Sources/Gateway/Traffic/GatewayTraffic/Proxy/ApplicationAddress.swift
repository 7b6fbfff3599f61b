// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// The address under which the application beside this node knows itself, such as
/// `http://127.0.0.1:3000`.
///
/// Applications compare `Origin` and `Referer` with `Host` to tell their own pages from those of
/// others, and begin redirects with `Host`. So each has to name the same address.
struct ApplicationAddress: Equatable, Sendable {
    /// `http` or `https`.
    let scheme: String
    /// The value of `Host`.
    let authority: String
    /// The address that the client sees.
    let publicAddress: PublicAddress

    /// - Parameters:
    ///   - authority: that of the upstream.
    ///   - isSecure: whether the upstream speaks TLS.
    ///   - publicAddress: the address that the client sees.
    ///   - keepsHost: whether the application gets the host that the client has asked for.
    init(
        _ authority: String,
        isSecure: Bool = false,
        behind publicAddress: PublicAddress,
        keepsHost: Bool
    ) {
        let isKept = keepsHost && !publicAddress.authority.isEmpty
        // An application learns of TLS from its own connection, or from `X-Forwarded-Proto`.
        scheme = isSecure && !isKept ? "https" : publicAddress.scheme
        self.authority = isKept ? publicAddress.authority : authority
        self.publicAddress = publicAddress
    }

    private static let fieldsOfRequests: [String] = ["origin", "referer", "destination"]
    private static let fieldsOfResponses: [String] = ["location", "content-location"]

    /// Translates what a browser says of the application's pages.
    func translateRequest(_ fields: inout HeaderFields) {
        fields.change(Self.fieldsOfRequests) { field, value in
            guard let url = WebAddress(value), url.isAt(publicAddress.authority) else {
                return value
            }
            // A page that came without TLS must not pass for one that came with it.
            if url.isSecure == false, publicAddress.scheme == "https" { return value }
            let own = "\(scheme)://\(authority)"
            guard field > 0 else { return own }
            return publicAddress.inner(url.path).map { own + $0 } ?? value
        }
        if publicAddress.prefix.isEmpty { fields.remove(.forwardedPrefix) }
    }

    /// Makes a path of a URL with the application's own address, which clients need not reach.
    func translateResponse(_ fields: inout HeaderFields) {
        fields.change(Self.fieldsOfResponses) { _, value in
            guard let url = WebAddress(value), url.isAt(authority) else { return value }
            let path = String(url.path)
            // A path that begins with two slashes would name another host.
            if path.hasPrefix("//") { return "/." + path }
            return path.hasPrefix("/") ? path : "/" + path
        }
    }
}
