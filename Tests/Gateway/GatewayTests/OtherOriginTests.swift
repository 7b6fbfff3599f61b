// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import GatewayRequests
@testable import GatewayTestSupport

/// Web pages of `--http-origin` may use the API, and no others.
@Suite(.scoped) struct OtherOriginTests {
    private static let page = "Origin: https://console.example.com"
    private static let asks = "Access-Control-Request-Method: PATCH"

    private func run(
        _ change: @escaping (inout GatewaySettings) -> Void = { _ in },
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        let origins = ["https://console.example.com", "http://localhost:3000"]
        try await ServedNode.run {
            $0.origins = origins.compactMap { WebOrigin($0) }
            change(&$0)
        } _: { served in
            try await body(served)
        }
    }

    @Test func `an allowed page gets an answer that its browser shows it`() async throws {
        try await run { served in
            for path in ["/members", "/nothing", "/openapi.yaml", "/members?x=1"] {
                // As a browser sends it from a page of another site.
                let fields = [Self.page, "Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: cors"]
                let answer = try served.ask("GET \(path)", fields: fields)
                #expect(answer.status != 403, "\(path)")
                #expect(
                    answer.fields["access-control-allow-origin"] == "https://console.example.com"
                )
                #expect(answer.fields["vary"] == "Origin")
                #expect(answer.fields["access-control-allow-credentials"] == nil)
                #expect(answer.fields["access-control-expose-headers"]?.contains("ETag") == true)
            }
        }
    }

    @Test func `a browser may ask without a token whether a page may send one`() async throws {
        try await run {
            $0.tokens = [BearerToken(Array("s3cret".utf8))]
        } _: { served in
            let wishes = "Access-Control-Request-Headers: authorization,content-type"
            let answer = try served.ask("OPTIONS /meta", fields: [Self.page, Self.asks, wishes])
            #expect(answer.status == 204)
            #expect(answer.fields["access-control-allow-origin"] == "https://console.example.com")
            #expect(answer.fields["access-control-allow-methods"] == "PATCH")
            #expect(answer.fields["access-control-allow-headers"] == "authorization,content-type")
            // The answer without the token is one that the page can read.
            let refused = try served.ask("GET /members", fields: [Self.page])
            #expect(refused.status == 401)
            #expect(refused.fields["access-control-allow-origin"] == "https://console.example.com")
            let token = "Authorization: Bearer s3cret"
            #expect(try served.ask("GET /members", fields: [Self.page, token]).status == 200)
        }
    }

    @Test(arguments: [
        "https://evil.example", "http://console.example.com", "https://console.example.com:8443",
        "https://console.example.com.evil.example", "null", "https://CONSOLE.example.com",
    ])
    func `any other page is refused, and told nothing`(origin: String) async throws {
        try await run { served in
            for request in ["GET /members", "OPTIONS /members"] {
                let answer = try served.ask(request, fields: ["Origin: \(origin)", Self.asks])
                #expect(answer.status == 403)
                #expect(answer.fields["access-control-allow-origin"] == nil)
                #expect(answer.fields["vary"] == "Origin")
            }
            let both = [Self.page, "Origin: \(origin)"]
            #expect(try served.ask("GET /members", fields: both).status == 403)
        }
    }

    @Test func `a name that was made to point here is refused before the question`() async throws {
        try await run { served in
            let fields = [Self.page, Self.asks]
            let answer = try served.ask("OPTIONS /members", fields: fields, host: "evil.example")
            #expect(answer.status == 421)
        }
    }

    @Test func `without the setting no answer speaks of origins`() async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /members")
            #expect(answer.fields["vary"] == nil)
            #expect(try served.ask("GET /members", fields: [Self.page]).status == 403)
        }
    }
}
