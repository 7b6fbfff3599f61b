// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Three nodes on hosts of their own, of which `b` stops getting the packets of `a`.
@Suite(
    .scoped,
    .whenAsked,
    .unlabelled,
    .enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2")
)
struct CutLinkTests {
    /// Returns `a`, which has had a lane to `b`; the service of `b` and `c` is their own API.
    private func cluster(
        _ flags: [String] = [],
        losing selector: String = "",
        bothWays: Bool = false
    ) throws -> NodeProcess {
        let network = try PartedNetwork(west: 3, east: 0)
        let flags = flags + ["--no-crash-detection"]
        let a = try NodeProcess("a", flags, at: network.west[0], port: 7946)
        let url = "http://127.0.0.1:8946"
        let offer = flags + ["--join", a.address, "--upstream", url, "--service", "api=\(url)"]
        let b = try NodeProcess("b", offer, at: network.west[1], port: 7946, httpPort: 8946)
        let c = try NodeProcess("c", offer, at: network.west[2], port: 7946, httpPort: 8946)
        for node in [a, b, c] { try node.sees(alive: "a", "b", "c") }
        for name in ["b", "c"] {
            try eventually("a request to \(name)") {
                try head("/services/api/proxy/healthz", at: a).contains("Pingd-Member: \(name)")
            }
        }
        try network.refuseArrivals(at: b.place, "from \(a.place.host) \(selector)")
        if bothWays { try network.refuseArrivals(at: a.place, "from \(b.place.host)") }
        return a
    }

    private func head(_ path: String, at node: NodeProcess) throws -> String {
        try node.curl(path, ["--include"]).body
    }

    private func codes(_ path: String, at node: NodeProcess) throws -> [String] {
        try node.curl(path).decode(CauseTests.Report.self).findings.map(\.code)
    }

    @Test func `results and findings name a detour, and the doctor still reports the link`() throws
    {
        let a = try cluster()
        #expect(try head("/proxy/b/healthz", at: a).contains("Pingd-Detour: c"))
        for path in ["/send", "/send/batch"] {
            let result = try a.curl(path, ["--data", #"{"to":"b","text":"x"}"#])
            #expect(result.body.contains(#""detour":"c""#))
        }
        #expect(try codes("/status", at: a).contains("detour"))
        try eventually("the link's finding") {
            try codes("/doctor", at: a) == ["one-way", "detour"]
        }
    }

    @Test func `a member that takes no connections is asked to dial`() throws {
        let a = try cluster(["--no-lane-relay"], losing: "ipproto tcp dport 7946")
        #expect(try a.curl("/rpc/b/echo", ["--data", "x"]).body == "x")
    }

    @Test func `without a detour, a request ends early and services avoid the member`() throws {
        // The keep-alive of `b`, after 15 s, would make `a` try the lane again.
        let a = try cluster(["--detours", "never"], bothWays: true)
        #expect(try a.curl("/proxy/b/healthz").body.contains("call-lost"))
        for key in 0..<20 {
            _ = try a.curl("/services/api/proxy/healthz", ["--header", "Pingd-Key: \(key)"])
        }
        #expect(
            try a.curl("/metrics").body.contains(#"calls_failed_total{reason="unreachable"} 0"#)
        )
        #expect(try a.curl("/metrics").body.contains("pingd_service_retries_total 0"))
        #expect(try !a.curl("/status").decode(CauseTests.Report.self).ok)
    }
}
