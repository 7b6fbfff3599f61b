// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import TestSupport
import Testing
import TextForms

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTraffic
@testable import HTTP1
@testable import HTTPServer

/// What an application behind the proxy says of addresses, and what it is told.
@Suite(.scoped) struct ProxyAddressTests {
    private static let address = PublicAddress(
        scheme: "https",
        authority: "web.example:8443",
        prefix: "/proxy/n%201"
    )

    @Test func `a redirect to the application leads back through the proxy`() {
        let cases = [
            ("/", "/proxy/n%201/"), ("/login?next=/a#b", "/proxy/n%201/login?next=/a#b"),
            ("https://web.example:8443/x", "/proxy/n%201/x"), ("//WEB.example/x", "/proxy/n%201/x"),
            ("https://web.example:8443", "/proxy/n%201/"),
            ("https://web.example:8443//evil.example/", "/proxy/n%201//evil.example/"),
            ("/\\evil.example", "/proxy/n%201/\\evil.example"),
            ("/proxy/n%201x", "/proxy/n%201/proxy/n%201x"),
        ]
        for (said, heard) in cases { #expect(Self.address.reference(said) == heard, "\(said)") }
    }

    @Test func `what leads elsewhere, or through the proxy already, stays`() {
        let references = [
            "next", "?page=2", "#top", "", "../up", "mailto:a@b.example", "https://other.example/",
            "//other.example/", "http://web.example:8443x/", "https://web.example/", "/proxy/n%201",
            "/proxy/n%201/x", "/proxy/n%201?y", "https://web.example:8443/proxy/n%201/x",
            "https://a@web.example:8443/",
        ]
        for text in references { #expect(Self.address.reference(text) == text) }
    }

    @Test func `a cookie is confined to its application`() {
        let cases = [
            ("a=1", "a=1; Path=/proxy/n%201/app"),
            ("a=1; Path=/", "a=1; Path=/proxy/n%201/"),
            ("a=1; path = /x ;HttpOnly", "a=1;HttpOnly; Path=/proxy/n%201/x"),
            ("a=\"; Path=/\"; Domain=example", "a=\"; Path=/proxy/n%201/\""),
            ("path=1; domain=2; Secure", "path=1; Secure; Path=/proxy/n%201/app"),
            ("a=1; Path=/proxy/n%201/x", "a=1; Path=/proxy/n%201/x"),
            ("a=1; Path=/x; Path=no", "a=1; Path=/proxy/n%201/app"),
            ("a=1; Path", "a=1; Path=/proxy/n%201/app"), ("", "; Path=/proxy/n%201/app"),
        ]
        for (said, heard) in cases {
            #expect(Self.address.cookie(said, of: "/app/page?x=/y/z") == heard, "\(said)")
        }
        #expect(Self.address.cookie("a=1", of: "/") == "a=1; Path=/proxy/n%201/")
    }

    @Test func `no cookie reaches another application or another host`() {
        var random = SplitMix64(seed: 11)
        let parts = [
            ";", "=", " ", "\t", "Path", "path", "PATH", "Domain", "domain", "/", "//", "a",
            "b.example",
            "/proxy/n%201", "/proxy/other", "..", "\"", ",", "?", "Secure",
        ]
        for _ in 0..<20_000 {
            let count = random.index(below: 14)
            let said = (0..<count).map { _ in parts[random.index(below: parts.count)] }.joined()
            let heard = Self.address.cookie(said, of: "/app/page")
            // As a browser reads it (RFC 6265 §5.2).
            let attributes = heard.split(separator: ";", omittingEmptySubsequences: false)
                .dropFirst().map { part in
                    part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                        .map { $0.trimmingSpace().lowercased() }
                }
            let path = attributes.last { $0[0] == "path" }?.last ?? ""
            let isOwn = ["", "/", "?"].contains { rest in
                rest.isEmpty ? path == "/proxy/n%201" : path.hasPrefix("/proxy/n%201" + rest)
            }
            if !isOwn || attributes.contains(where: { $0[0] == "domain" }) {
                Issue.record("\(said) -> \(heard)")
            }
        }
    }

    @Test func `fields with addresses are translated, and no others`() {
        var fields: HeaderFields = [
            "location": "/a", "Content-Location": "/b", "Refresh": "5; URL='/c'",
            "Service-Worker-Allowed": "/", "Set-Cookie": "a=1; Path=/", "Link": "</d>", "X": "/e",
        ]
        Self.address.translate(&fields, of: "/")
        #expect(
            fields == [
                "location": "/proxy/n%201/a", "Content-Location": "/proxy/n%201/b",
                "Refresh": "5; URL=/proxy/n%201/c", "Service-Worker-Allowed": "/proxy/n%201/",
                "Set-Cookie": "a=1; Path=/proxy/n%201/", "Link": "</d>", "X": "/e",
            ]
        )
    }

    @Test func `the bytes of a cookie stay, and no letter hides its domain`() {
        for value in [[0x4D, 0xFC], Array("b\u{600}".utf8), Array("e\u{301}".utf8)] as [[UInt8]] {
            var fields = HeaderFields()
            let said = Array("a=".utf8) + value + Array("; Domain=example.com".utf8)
            "Set-Cookie".withBytes { fields.append(name: $0, value: said.span) }
            Self.address.translate(&fields, of: "/")
            let heard = Array("a=".utf8) + value + Array("; Path=/proxy/n%201/".utf8)
            #expect(fields.range(of: .setCookie).map { Array(fields.storage[$0]) } == heard)
        }
    }

    @Test func `a link cannot add attributes to a cookie`() {
        for target in ["/app/x;Path=/;/page", "/app/;Domain=example/page"] {
            #expect(Self.address.cookie("a=1", of: target) == "a=1; Path=/proxy/n%201/app")
        }
    }

    @Test func `a service worker gets no scope outside its application`() {
        let cases = [
            ("/", "/"), ("/app/", "/app/"), ("../", "/js/"), ("x", "/js/lib/x"), ("", "/js/lib/"),
            ("../../../../", "/"), ("/../", "/"), ("/%2e%2E/", "/"), ("..\\..\\..\\", "/"),
            (".\t./.\t./.\t./", "/"), ("/proxy/n%201", "/"), ("/proxy/n%201/app/", "/app/"),
            ("/proxy/n%201/../", "/"), ("https://other.example/", "/"), ("//web.example", "/"),
            ("https://web.example:8443/app/?x=/../..", "/app/"),
        ]
        for (said, scope) in cases {
            let heard = Self.address.workerScope(said, of: "/js/lib/worker.js")
            #expect(heard == "/proxy/n%201" + scope, "\(said)")
        }
    }

    // MARK: What clients say of proxies

    /// The fields that the application gets from a client at this address.
    private func proxied(_ fields: [String], from client: String) throws -> HeaderFields {
        let text = (["GET /proxy/n/ HTTP/1.1", "Host: node"] + fields + ["", ""])
            .joined(separator: "\r\n")
        let now = MonotonicClock.now
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: now)
        let effect = text.withBytes { connection.receive($0, at: now) }
        guard case .answer(let head, _) = effect else { throw TestFailure("\(effect)") }
        let address = try #require(SocketAddress(literal: client, port: 1))
        let request = Request(
            RoutedRequest(head, router: Router()),
            body: [],
            id: "1",
            from: address
        )
        return try ProxyHead(name: "node1")
            .pass(request, at: ProxiedPath(request), hidesToken: false).fields
    }

    @Test func `a client at a public address cannot speak for a proxy`() throws {
        let names = ["X-Forwarded-Host", "X_Forwarded_Host", "X-Forwarded-Ssl", "X-Real-IP"]
        let forged = names.map { "\($0): forged" } + ["Forwarded: host=forged"]
        let fields = try proxied(forged, from: "192.0.2.7")
        #expect(!fields.contains { $0.value.contains("forged") })
        #expect(fields.values(of: "Forwarded") == [#"for=192.0.2.7;host="node";proto=http"#])
    }

    @Test func `behind a proxy both kinds of fields name the same host`() throws {
        let fields = try proxied(["X-Forwarded-Host: web", "Forwarded: for=a"], from: "10.0.0.1")
        #expect(fields["X-Forwarded-Host"] == "web")
        #expect(
            fields.values(of: "Forwarded") == ["for=a", #"for=10.0.0.1;host="web";proto=http"#]
        )
    }

    @Test func `no letter hides a separator of a header`() {
        #expect(throws: Problem.proxyLoop) {
            try proxied(["Via: 1.1 a\u{600}, 1.1 node1"], from: "10.0.0.1")
        }
        #expect((["Accept": "a/\u{600},text/html"] as HeaderFields).acceptsHTML)
        #expect(EntityTag.isFresh(["If-None-Match": "\u{600}, W/\"1\""], tag: "\"1\""))
    }

    // MARK: The node beside the application

    private static let own = ApplicationAddress("127.0.0.1:3000", behind: address, keepsHost: false)

    @Test func `an application sees its own address in what browsers say`() {
        var fields: HeaderFields = [
            "Origin": "https://web.example:8443",
            "Referer": "https://web.example:8443/proxy/n%201/form?x=1",
            "Destination": "https://web.example:8443/proxy/n%201/copy",
        ]
        Self.own.translateRequest(&fields)
        #expect(
            fields == [
                "Origin": "https://127.0.0.1:3000", "Referer": "https://127.0.0.1:3000/form?x=1",
                "Destination": "https://127.0.0.1:3000/copy",
            ]
        )
        let others: HeaderFields = [
            "Origin": "https://evil.example", "origin": "null", "ORIGIN": "http://web.example:8443",
            "Referer": "https://web.example:8443/proxy/other/",
        ]
        var kept = others
        Self.own.translateRequest(&kept)
        #expect(kept == others)
    }

    @Test(arguments: ["http", "https"], [false, true])
    func `an origin has TLS if the client or the application does`(scheme: String, isSecure: Bool) {
        let outer = PublicAddress(scheme: scheme, authority: "web", prefix: "/proxy/n")
        var fields: HeaderFields = ["Origin": "\(scheme)://web"]
        ApplicationAddress("app", isSecure: isSecure, behind: outer, keepsHost: false)
            .translateRequest(&fields)
        #expect(fields["Origin"] == (isSecure || scheme == "https" ? "https://app" : "http://app"))
    }

    @Test func `an application that keeps the host sees the public address`() {
        let kept = ApplicationAddress("127.0.0.1:3000", behind: Self.address, keepsHost: true)
        #expect((kept.scheme, kept.authority) == ("https", "web.example:8443"))
        var fields: HeaderFields = ["Origin": "https://web.example:8443"]
        kept.translateRequest(&fields)
        #expect(fields["Origin"] == "https://web.example:8443")
    }

    @Test func `a redirect to the application's own address needs no host`() {
        let cases = [
            ("http://127.0.0.1:3000/login/", "/login/"), ("http://127.0.0.1:3000", "/"),
            ("http://127.0.0.1:3000?x", "/?x"), ("HTTP://127.0.0.1:3000/a", "/a"),
            // Without the dot it would lead to another host.
            ("http://127.0.0.1:3000//evil.example/", "/.//evil.example/"),
            ("http://127.0.0.1:3001/", "http://127.0.0.1:3001/"), ("/a", "/a"), ("a", "a"),
        ]
        for (said, heard) in cases {
            var fields: HeaderFields = ["Location": said]
            Self.own.translateResponse(&fields)
            #expect(fields["Location"] == heard, "\(said)")
        }
    }

    /// Where a browser on a page of the application goes, with dots; `nil` for another host.
    private static func destination(_ text: String) -> String? {
        if text.hasPrefix("//") || text.contains("://") { return nil }
        return text.hasPrefix("/") ? text : "/proxy/n%201/" + text
    }

    @Test func `no redirect of an application leaves it by accident`() {
        var random = SplitMix64(seed: 12)
        let parts = [
            "http://127.0.0.1:3000", "https://web.example:8443", "/", "//", "a", "?", "#", "b=/c",
            "/proxy/n%201", ":",
        ]
        for _ in 0..<20_000 {
            let count = 1 + random.index(below: 5)
            let said = (0..<count).map { _ in parts[random.index(below: parts.count)] }.joined()
            var fields: HeaderFields = ["Location": said]
            Self.own.translateResponse(&fields)
            Self.address.translate(&fields, of: "/")
            let heard = fields["Location"] ?? ""
            // What leads to another host did so from the beginning.
            let isRight =
                Self.destination(heard)?.hasPrefix("/proxy/n%201")
                ?? (Self.destination(said) == nil)
            if !isRight { Issue.record("\(said) -> \(heard)") }
        }
    }
}

extension Substring {
    fileprivate func trimmingSpace() -> Substring {
        var text = drop { $0 == " " || $0 == "\t" }
        while text.last == " " || text.last == "\t" { text.removeLast() }
        return text
    }
}
