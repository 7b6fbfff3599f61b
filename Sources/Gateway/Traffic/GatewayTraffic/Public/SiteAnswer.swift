// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import TextForms

/// What a gateway answers itself below a prefix: the keys `redirect` and `respond`.
package enum SiteAnswer: Equatable, Sendable {
    /// A path or a URL.
    case redirect(String)
    case status(UInt16)
    case page(ErrorPages.Page)

    /// `nil` unless the text is an absolute path or an HTTP URL, in visible ASCII.
    package init?(redirectTo target: String) {
        let isPath: Bool = target.hasPrefix("/") && !target.hasPrefix("//")
        let isURL: Bool =
            WebAddress(target).map {
                $0.isSecure != nil
                    && Publication.host(HostPort(authority: $0.authority).host)?.hasPrefix("*")
                        == false
            } == true
        guard isPath || isURL,
            target.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "\\") })
        else { return nil }
        self = .redirect(target)
    }

    /// Whether it hides the application, and so is a guard.
    var isRefusal: Bool { if case .status(let code) = self { code >= 400 } else { false } }

    /// What gateways compare.
    var text: String {
        switch self {
        case .redirect(let target): target
        case .status(let code): "\(code)"
        case .page(let page): page.mediaType + FNVHash.digest(of: page.body)
        }
    }

    func response(to request: Request) -> Response {
        switch self {
        case .redirect(let target):
            .redirect(request, toLocation: Self.adding(request.rawQuery, to: target))
        case .status(let code):
            HTTPStatus(code).allowsContent ? .bare(HTTPStatus(code)) : Response(HTTPStatus(code))
        case .page(let page): Response(fields: ["Content-Type": page.mediaType], body: page.body)
        }
    }

    /// The query comes behind a question mark, so that it cannot become a part of the host.
    private static func adding(_ query: String?, to target: String) -> String {
        guard let query else { return target }
        let front: String = target.part(before: "#")
        return front + (front.contains("?") ? "&" : "?") + query + target.dropFirst(front.count)
    }
}
