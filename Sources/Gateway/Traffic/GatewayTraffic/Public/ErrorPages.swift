// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer

/// The operator's pages for the errors that a public listener makes itself.
package struct ErrorPages: Equatable, Sendable {
    package enum Occasion: String, CaseIterable, Sendable {
        case badGateway = "502"
        case unavailable = "503"
        case timeout = "504"
        case maintenance
    }

    package struct Page: Equatable, Sendable {
        /// Bytes of one page.
        package static let limit: Int = 512 * 1024

        let mediaType: String
        let body: [UInt8]

        /// Takes the text in UTF-8, and the media type from the ending of the file's path.
        package init(_ body: [UInt8], path: String) {
            let name: String = path.lowercased()
            self.body = body
            mediaType =
                name.hasSuffix(".json")
                ? "application/json"
                : name.hasSuffix(".txt") ? "text/plain; charset=utf-8" : "text/html; charset=utf-8"
        }
    }

    /// Seconds after which a client should ask a site in maintenance again.
    private static let maintenanceRetry: String = "60"

    /// The pages of each host or wildcard; those under `nil` are for all hosts.
    package var byHost: [String?: [Occasion: Page]] = [:]

    package init() {}

    /// Gives an error the page of its status, if there is one.
    func applied(to bare: Response, at host: String) -> Response {
        Occasion(rawValue: "\(bare.status.code)").flatMap { page(for: $0, at: host) }
            .map { Self.response(bare, with: $0) } ?? bare
    }

    /// The response of a site in maintenance; without a page of its own it has that of 503.
    func maintenance(at host: String) -> Response {
        var bare: Response = .bare(.serviceUnavailable)
        bare.fields.set("Retry-After", Self.maintenanceRetry)
        return page(for: .maintenance, at: host).map { Self.response(bare, with: $0) }
            ?? applied(to: bare, at: host)
    }

    private func page(for occasion: Occasion, at host: String) -> Page? {
        byHost[host]?[occasion] ?? byHost[Publication.wildcard(of: host)]?[occasion]
            ?? byHost[nil]?[occasion]
    }

    private static func response(_ bare: Response, with page: Page) -> Response {
        var fields: HeaderFields = bare.fields
        fields.set("Content-Type", page.mediaType)
        return Response(bare.status, fields: fields, body: page.body)
    }
}
