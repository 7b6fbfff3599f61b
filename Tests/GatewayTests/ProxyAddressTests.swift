// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPServer
import TestSupport
import Testing

@testable import Gateway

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
                "Origin": "http://127.0.0.1:3000", "Referer": "http://127.0.0.1:3000/form?x=1",
                "Destination": "http://127.0.0.1:3000/copy",
            ]
        )
        let others: HeaderFields = [
            "Origin": "https://evil.example", "origin": "null",
            "Referer": "https://web.example:8443/proxy/other/",
        ]
        var kept = others
        Self.own.translateRequest(&kept)
        #expect(kept == others)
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
