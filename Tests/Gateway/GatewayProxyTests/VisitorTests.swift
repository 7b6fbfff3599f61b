// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import HTTP1
import HTTPServer
import MemberAddresses
import Reactor
import ServiceRouting
import TestSupport
import Testing
import Wire

@testable import GatewayTraffic

/// Where a visitor's request goes, who the visitor is, and how many may come.
@Suite(.scoped) struct VisitorTests {
    private let table: SiteTable = {
        var settings = PublicSettings()
        settings.publications = [
            "a.test": "web", "a.test/api": "api", "a.test/api/v2/": "v2", "*.a.test": "any",
            "b.test/api": "api",
        ]
        .compactMap { place, name in ServiceName(name).flatMap { Publication(place, service: $0) } }
        return SiteTable(
            settings,
            .init(route: { ServiceRoute($0, StreamLimit()) { _ in false } }, tally: SiteTally.init)
        )
    }()

    private func result(_ host: String, _ path: String) -> String {
        guard let site = table.site(at: host)?.site, path.hasPrefix("/") else { return "404" }
        return site.route(to: path).map { $0.key?.service.text ?? "404" } ?? "400"
    }

    @Test func `the longest prefix wins, if all servers would agree on it`() {
        let paths: [String: [String]] = [
            "web": ["/", "/apis", "/100%", "/a//b", "/.well-known/x", "/a..b"],
            "api": ["/api", "/api/", "/api/a%2Fb", "/api/x//y;z", "/api/v22"],
            "v2": ["/api/v2", "/api/v2/x"], "404": ["*"],
            "400": [
                "//api", "/%61pi", "/./api", "/api;x/y", "/api%2Fx", "/api//v2", "/x/../api",
                "/api/..", "/api/..;/x", "/api/%252e%252E/x", #"/api/..\x"#, "/api/..%20/x",
                "/api/%c0%ae%c0%ae/x", "/api/%u002e%u002e/x", "/api/..%00", "/api/%252525252e",
            ],
        ]
        for (wanted, paths) in paths {
            for path in paths { #expect(result("A.test.:80", path) == wanted, "\(path)") }
        }
        #expect(result("x.a.test", "/../%2e%2e//") == "any")
        for host in ["x.y.a.test", ".a.test", "xa.test", "b.test", ""] {
            #expect(result(host, "/") == "404")
        }
    }

    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 10, full: 100))
    func `the quick way gives each path the route of the full reading`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func text(of pieces: [String], atMost count: UInt64) -> String {
            (0...random.next() % count).reduce("/") { text, _ in
                text + pieces[Int(random.next() % UInt64(pieces.count))]
            }
        }
        let names = ["a", "a", "A", "b", "/", "/", ".html", ".HTML", ".css", "%61", "index"]
        var settings = PublicSettings()
        let web = try #require(ServiceName("web"))
        settings.publications = ["a.test", "a.test" + text(of: names, atMost: 2)]
            .compactMap { Publication($0, service: web) }
        for number in 0..<4 {
            var rule = SiteRule()
            rule.compresses = true
            if random.next() % 3 > 0 {
                rule.allowed = NetworkPrefix(cidr: "10.\(number).0.0/16").map { [$0] }
            }
            if let place = SitePlace("a.test" + text(of: names, atMost: 3)) {
                settings.rules[place] = rule
            }
        }
        let table = SiteTable(
            settings,
            .init(route: { ServiceRoute($0, StreamLimit()) { _ in false } }, tally: SiteTally.init)
        )
        let site = try #require(table.site(at: "a.test")?.site)
        guard site.routes.count > 1 else { return }
        for _ in 0..<300 {
            let path = text(of: names + names + [".", "..", " ", ";", "\\", "#", "é"], atMost: 4)
            #expect(site.route(to: path) === site.checkedRoute(to: path), "\(path)")
        }
    }

    @Test func `no generated spelling leaves its prefix at any kind of server`() {
        let pieces: [String] = [
            "/", "/", ".", "..", "%2e", "%2F", "%25", "2e", "\\", "%5c", ";", "x",
        ]
        var random: SplitMix64 = SplitMix64(seed: 1)
        var admitted: Int = 0
        for _ in 0..<2_000 {
            let path: String = (0..<5).reduce("/api/") { path, _ in
                path + pieces[Int(random.next() % 12)]
            }
            guard result("b.test", path) == "api" else { continue }
            admitted += 1
            var read: String = path
            for _ in 0..<random.next() % 3 { read = read.removingPercentEncoding ?? read }
            let separators: String = random.next() % 2 == 0 ? "/" : "/\\"
            var kept: [Substring] = []
            for name in read.split(whereSeparator: separators.contains).map({
                $0.prefix { $0 != ";" }
            }) {
                if name == ".." { _ = kept.popLast() } else if name != "." { kept.append(name) }
            }
            #expect(kept.first == "api", "\(path)")
        }
        #expect(admitted > 500)
    }

    @Test func `the visitor is the last address before the trusted proxies`() throws {
        var proxies: TrustedProxies = TrustedProxies()
        proxies.networks = [try #require(NetworkPrefix(cidr: "10.0.0.0/8"))]
        let lists: [String: String?] = [
            "192.0.2.9, 192.0.2.1, 10.0.0.1": "192.0.2.1", "192.0.2.1:5000": "192.0.2.1",
            "2001:db8::1": "2001:db8::1", "[2001:db8::1]:5": "2001:db8::1", "192.0.2.1, <b>": nil,
        ]
        for (list, visitor) in lists {
            #expect(
                proxies.visitor(in: ["X-Forwarded-For": list]) == visitor
            )
        }
    }

    @Test func `one address leaves most of few descriptors to the others`() throws {
        let quota = VisitorQuota(DescriptorBudget(of: 1_024))
        let one = try #require(SocketAddress(literal: "203.0.113.5", port: 0))
        let other = try #require(SocketAddress(literal: "203.0.113.6", port: 0))
        #expect((0..<1_000).count { _ in quota.refusal(of: one) == nil } == 128)
        #expect((0..<1_000).count { _ in quota.refusal(ofStreamOf: one) == nil } == 128)
        #expect(quota.refusal(of: other) == nil && quota.refusal(ofStreamOf: other) == nil)
    }

    @Test func `one address is limited unless it is private or trusted, and descriptors are left`()
        throws
    {
        let streams: StreamLimit = StreamLimit(descriptors: 800)
        let quota: VisitorQuota = VisitorQuota(streams.budget)
        var settings: PublicSettings = PublicSettings()
        settings.connectionsPerAddress = 10
        settings.proxies.networks = [try #require(NetworkPrefix(cidr: "192.0.2.2/32"))]
        settings.balancers.networks = [try #require(NetworkPrefix(cidr: "192.0.2.3/32"))]
        quota.adopt(settings)
        func admitted(_ count: Int, from host: String) throws -> Int {
            let peer = try #require(SocketAddress(literal: host, port: 1))
            return (0..<count).count { _ in quota.refusal(of: peer) == nil }
        }
        #expect(try admitted(50, from: "192.0.2.1") == 10)
        quota.release(try #require(SocketAddress(literal: "192.0.2.1", port: 2)))
        #expect(try admitted(50, from: "192.0.2.1") == 1)
        #expect(try admitted(50, from: "2001:db8::1") + admitted(50, from: "2001:db8::2") == 10)
        #expect(try admitted(50, from: "192.0.2.2") == 50)
        #expect(try admitted(50, from: "192.0.2.3") == 50)
        #expect(try admitted(800, from: "127.0.0.1") == 480)
        let held = (0..<800).compactMap { _ in HeldPermit(streams, .instances(of: "web")) }
        #expect(held.count == 100)
    }
}
