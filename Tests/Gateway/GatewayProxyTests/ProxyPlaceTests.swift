// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Reactor
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayRequests
@testable import GatewayTestSupport

/// Applications that have an origin of their own (`--proxy-listen`).
@Suite(.scoped) struct ProxyPlaceTests {
    private static let token = BearerToken(Array("s3cret".utf8))
    /// `any:s3cret`, as a browser sends it.
    private static let password = ["Authorization: Basic YW55OnMzY3JldA=="]

    private func code(_ answer: TestResponse) throws -> String {
        try answer.decoded(ProblemBody.self).code
    }

    /// Runs `body` with the API, and the other listener.
    private func withListener(
        _ change: (inout GatewaySettings) -> Void = { _ in },
        _ body: (_ api: ServedNode, _ proxy: ServedNode) async throws -> Void
    ) async throws {
        try await Proxied.run { _, gateway in
            gateway.proxyPlace = .listener(.tcp(host: "127.0.0.1", port: TestPort.next()))
            change(&gateway)
        } _: { proxied in
            let api = proxied.served
            var applications = api
            applications.address = try #require(api.gateway.proxyAddress)
            try await body(api, applications)
        }
    }

    @Test func `the listener for applications serves nothing else, and the API none`() async throws
    {
        try await withListener { api, proxy in
            let page = try proxy.ask("GET /proxy/node2/page")
            #expect((page.status, page.body) == (200, "GET /page"))
            for path in ["/", "/members", "/healthz", "/openapi.yaml", "/proxy"] {
                #expect(try proxy.ask("GET \(path)").status == 404, "\(path)")
            }
            #expect(try proxy.ask("POST /leave").status == 404)
            let moved = try api.ask("GET /proxy/node2/page")
            #expect(try (moved.status, code(moved)) == (421, "misdirected-request"))
            #expect(try api.ask("GET /members").status == 200)
        }
    }

    @Test func `a browser may show the token as a password, to applications alone`() async throws {
        try await withListener {
            $0.tokens = [Self.token]
        } _: { api, proxy in
            let refused = try proxy.ask("GET /", fields: ["Accept: text/html"])
            #expect(refused.status == 401)
            #expect(refused.fields["www-authenticate"]?.hasPrefix("Basic ") == true)
            #expect(!refused.body.contains("<html"), "the page would ask for the token here")
            #expect(try proxy.ask("GET /proxy/node2/a", fields: Self.password).status == 200)
            #expect(try proxy.ask("GET /members", fields: Self.password).status == 404)
            #expect(try api.ask("GET /members", fields: Self.password).status == 401)
            let bearer = ["Authorization: Bearer s3cret"]
            #expect(try proxy.ask("GET /proxy/node2/a", fields: bearer).status == 200)
            let wrong = ["Authorization: Basic YW55Ong="]
            #expect(try proxy.ask("GET /proxy/node2/a", fields: wrong).status == 401)
        }
    }

    @Test func `a host name of the API's listener can be that of the applications`() async throws {
        try await Proxied.run { _, gateway in
            gateway.proxyPlace = .host("Apps.example")
            gateway.tokens = [Self.token]
        } _: { proxied in
            func ask(_ path: String, at host: String) throws -> TestResponse {
                let fields =
                    host.contains("apps") ? Self.password : ["Authorization: Bearer s3cret"]
                return try proxied.served.ask("GET \(path)", fields: fields, host: host)
            }
            #expect(try ask("/proxy/node2/a", at: "apps.example:80").status == 200)
            for path in ["/", "/members", "/healthz", "/proxy%2Fnode2/a"] {
                #expect(try ask(path, at: "apps.example").status == 404, "\(path)")
            }
            for path in ["/proxy/node2/a", "/%70roxy/node2/a", "/%70roxy/node2/%ff"] {
                let moved = try ask(path, at: "localhost")
                #expect(try (moved.status, code(moved)) == (421, "misdirected-request"), "\(path)")
            }
            #expect(try ask("/members", at: "localhost").status == 200)
            let page = try proxied.served.ask(
                "GET /",
                fields: ["Accept: text/html"],
                host: "apps.example"
            )
            #expect(!page.body.contains("<html"), "the page would ask for the token here")
        }
    }

    @Test func `beside the API, a page is sandboxed, or the browser goes to another origin`()
        async throws
    {
        try await Proxied.run { _, _ in
        } _: { proxied in
            func ask(_ path: String, _ fields: [String] = [], at host: String) throws
                -> TestResponse
            {
                try proxied.served.ask("GET \(path)", fields: fields, host: host)
            }
            let typed = ["Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document"]
            let moved = try ask("/proxy/node2/a?b", typed, at: "127.0.0.1:8946")
            #expect(moved.status == 307)
            #expect(moved.fields["location"] == "http://proxy.localhost:8946/proxy/node2/a?b")
            for (fields, host) in [([], "localhost"), (typed, "10.0.0.1")] {
                let page = try ask("/proxy/node2/a", fields, at: host)
                #expect(page.fields["content-security-policy"] == "sandbox allow-downloads")
            }
            let linked = typed + ["Sec-Fetch-Site: cross-site"]
            let page = try ask("/proxy/node2/a", linked, at: "proxy.localhost:8946")
            #expect(page.status == 200 && page.fields["content-security-policy"] == nil)
            #expect(try ask("/messages", at: "proxy.localhost").status == 404)
            #expect(try ask("/", linked, at: "localhost").status == 200)
            for path in ["/messages", "/members", "/proxy/node2/a"] {
                #expect(try code(ask(path, linked, at: "localhost")) == "foreign-origin")
            }
        }
    }

    @Test func `a page that sends no referrer may use its own address`() {
        let policy = AccessPolicy(GatewaySettings(version: "1"))
        func refusal(_ site: String) -> Problem? {
            let fields: HeaderFields = [
                "Host": "localhost", "Origin": "null", "Sec-Fetch-Site": site,
            ]
            return policy.refusal(
                of: RequestHeadInfo(
                    method: .post,
                    path: "/send",
                    fields: fields,
                    group: .send,
                    user: .own
                )
            )
        }
        #expect(refusal("same-origin") == nil)
        #expect(refusal("cross-site") != nil)
        #expect(refusal("none") != nil)
    }

    @Test func `other machines reach applications with a token alone`() {
        var settings = GatewaySettings(version: "1")
        settings.proxyPlace = .listener(.tcp(host: "0.0.0.0", port: 8_948))
        #expect(throws: GatewayStartError.ofProxy(.openBindWithoutToken("0.0.0.0:8948"))) {
            try Gateway.validate(settings)
        }
        settings.tokens = [Self.token]
        #expect(throws: Never.self) { try Gateway.validate(settings) }
        settings.proxyPlace = .host("a b")
        #expect(throws: GatewayStartError.ofProxy(.invalidHostName("a b"))) {
            try Gateway.validate(settings)
        }
    }
}
