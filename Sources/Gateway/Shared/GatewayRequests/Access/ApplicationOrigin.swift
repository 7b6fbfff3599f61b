// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import HTTPServer
import TextForms

/// Keeps the pages of applications off the API's origin, at a node without `--proxy-listen`.
///
/// A script may do with its origin what the browser's user may. So a browser on this machine is
/// redirected to another origin of the same listener, which serves only applications. A response
/// that stays on the API's origin is sandboxed, so that no script of it runs.
package enum ApplicationOrigin {
    /// Browsers resolve it to loopback themselves (RFC 6761 §6.3).
    static let host: String = "proxy.localhost"

    package static func isUsed(by request: Request) -> Bool {
        request.fields[.host].map { HostPort(authority: $0).host == host } == true
    }

    /// The redirect of a browser that opens a page; `nil` for other clients.
    package static func redirect(of request: Request) -> Response? {
        guard request.fields["Sec-Fetch-Mode"] == "navigate", !request.isSecure,
            !request.fields.contains(.forwardedFor), let authority = request.fields[.host],
            case let own = HostPort(authority: authority),
            ["localhost", "127.0.0.1", "[::1]"].contains(own.host)
        else { return nil }
        let port: String = own.port.map { ":\($0)" } ?? ""
        let target: String = request.rawPath + (request.rawQuery.map { "?" + $0 } ?? "")
        return Response(.temporaryRedirect, fields: ["Location": "http://\(host)\(port)\(target)"])
    }

    /// Browsers apply each policy of a response, so the application cannot weaken this one.
    package static func sandbox(_ fields: inout HeaderFields) {
        fields.append("Content-Security-Policy", "sandbox allow-downloads")
    }
}
