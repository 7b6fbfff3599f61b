// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import TextForms
import WireSecurity

/// The dashboard: one page with its style and script, joined from the files of this folder, which
/// are built into the program.
///
/// The page contains no data of the node; its script asks the API like any client. A browser
/// without a token may therefore load it, and the page then asks for the token.
struct DashboardPage: Sendable {
    static let path = "/"

    let body: [UInt8]
    /// The strong validator: the first 16 bytes of the page's SHA-256, in quotation marks.
    let entityTag: String
    /// What the browser may do with the page (Content Security Policy Level 3).
    let policy: String

    /// Later styles count more than earlier ones, and scripts run in this order.
    private static let shared = DashboardPage(
        frame: EmbeddedFiles.page_html,
        styles: [
            EmbeddedFiles.page_css, EmbeddedFiles.status_css, EmbeddedFiles.members_css,
            EmbeddedFiles.stream_css, EmbeddedFiles.send_css, EmbeddedFiles.doctor_css,
            EmbeddedFiles.services_css, EmbeddedFiles.queues_css, EmbeddedFiles.media_css,
        ],
        scripts: [
            EmbeddedFiles.text_js, EmbeddedFiles.ask_js, EmbeddedFiles.cluster_js,
            EmbeddedFiles.connection_js, EmbeddedFiles.findings_js, EmbeddedFiles.status_js,
            EmbeddedFiles.matrix_js, EmbeddedFiles.doctor_js,
            EmbeddedFiles.figures_js, EmbeddedFiles.chart_js, EmbeddedFiles.samples_js,
            EmbeddedFiles.members_js, EmbeddedFiles.groups_js, EmbeddedFiles.member_js,
            EmbeddedFiles.stream_js, EmbeddedFiles.map_js, EmbeddedFiles.send_js,
            EmbeddedFiles.consumers_js, EmbeddedFiles.traffic_js, EmbeddedFiles.requests_js,
            EmbeddedFiles.sites_js,
            EmbeddedFiles.services_js, EmbeddedFiles.jobs_js, EmbeddedFiles.queues_js,
            EmbeddedFiles.trends_js, EmbeddedFiles.page_js,
        ]
    )

    /// The built-in page; it is joined, and its hashes are computed, at the first request.
    static var builtIn: DashboardPage { shared }

    /// Puts styles and scripts into the empty elements of a page.
    init(frame: [UInt8], styles: [[UInt8]], scripts: [[UInt8]]) {
        var page = frame
        // Within the braces, names of the scripts do not hide those of the browser's window.
        for (element, opening, parts, closing) in [
            ("style", "\n", styles, ""), ("script", "\n\"use strict\";\n{\n", scripts, "}\n"),
        ] {
            guard let place = page.firstRange(of: Array("<\(element)></\(element)>".utf8)) else {
                continue
            }
            let content = Array(opening.utf8) + parts.joined() + Array(closing.utf8)
            page.insert(contentsOf: content, at: place.lowerBound + element.utf8.count + 2)
        }
        self.init(page)
    }

    init(_ body: [UInt8]) {
        self.body = body
        entityTag = "\"\(ContentHash.sha256(body).prefix(16).hexadecimal)\""
        // Allows the page's own style and script and requests to its own origin. Code that a
        // message or a name injects can then neither run, nor load anything, nor send anything
        // away.
        policy = [
            "default-src 'none'", "script-src \(Self.sources(of: "script", in: body))",
            "style-src \(Self.sources(of: "style", in: body))", "connect-src 'self'",
            "img-src data:", "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'",
            "require-trusted-types-for 'script'",
        ].joined(separator: "; ")
    }

    /// The hash of the content of each such element without attributes.
    private static func sources(of element: String, in body: [UInt8]) -> String {
        let opening = Array("<\(element)>".utf8)
        let closing = Array("</\(element)>".utf8)
        var sources: [String] = []
        var rest = body[...]
        while let start = rest.firstRange(of: opening) {
            let content = rest[start.upperBound...]
            guard let end = content.firstRange(of: closing) else { break }
            let hash = ContentHash.sha256(content[..<end.lowerBound])
            sources.append("'sha256-\(Base64.encode(hash))'")
            rest = content[end.upperBound...]
        }
        return sources.isEmpty ? "'none'" : sources.joined(separator: " ")
    }

    func response(to fields: HeaderFields) -> Response {
        var answer: HeaderFields = ["ETag": entityTag]
        guard !EntityTag.isFresh(fields, tag: entityTag) else {
            addPolicy(to: &answer)
            return Response(.notModified, fields: answer)
        }
        answer.append("Content-Type", "text/html; charset=utf-8")
        addPolicy(to: &answer)
        return Response(.ok, fields: answer, body: body)
    }

    /// Puts the page into a refusal: a browser cannot send a token by itself, but the page can.
    func response(to refusal: Response) -> Response {
        var response = Response(refusal.status, fields: refusal.fields, body: body)
        response.fields.set("Content-Type", "text/html; charset=utf-8")
        response.fields.append("Vary", "Accept")
        addPolicy(to: &response.fields)
        return response
    }

    private func addPolicy(to fields: inout HeaderFields) {
        fields.append("Cache-Control", "no-cache")
        fields.append("Content-Security-Policy", policy)
        fields.append("Referrer-Policy", "no-referrer")
        fields.append("X-Content-Type-Options", "nosniff")
    }

    /// Returns the page in place of a refusal if a browser asks for it, so that it can get a token.
    @Sendable static func tokenPrompt(for head: RequestHeadInfo, _ refusal: Response) -> Response {
        isWanted(by: head) ? builtIn.response(to: refusal) : refusal
    }

    /// Whether a browser asks for the page.
    static func isWanted(by head: RequestHeadInfo) -> Bool {
        head.path == path && (head.method == .get || head.method == .head)
            && head.fields.acceptsHTML
    }

}

/// `GET /`: the dashboard.
struct DashboardRoute: Sendable {
    func add(to router: inout Router) {
        router.on(.get, "/", for: .status, respond: page)
    }

    private func page(_ request: Request) -> Response {
        DashboardPage.builtIn.response(to: request.fields)
    }
}

/// `GET /openapi.yaml`: the description of this API, from a file that is built in.
struct DescriptionRoute: Sendable {
    func add(to router: inout Router) {
        router.on(.get, "/openapi.yaml", for: .status, respond: description)
    }

    private func description(_: Request) -> Response {
        Response(
            .ok,
            fields: ["Content-Type": "application/yaml", "Cache-Control": "no-cache"],
            body: EmbeddedFiles.openapi_yaml
        )
    }
}
