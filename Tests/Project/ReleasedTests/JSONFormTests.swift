// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import Findings
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTraffic

/// Calls and replies in JSON, with the fields that an idle node leaves out.
@Suite(.scoped) struct JSONFormTests {
    /// Fails unless each released object is among `bodies`, perhaps with further fields.
    private func expectKept(_ path: String, in bodies: [[UInt8]]) throws {
        try Released.expectKept(
            path,
            in: bodies.map { String(decoding: $0, as: UTF8.self) },
            isKept: { line, _ in
                bodies.contains {
                    (try? JSONDifference().losses(from: Data(line.utf8), to: Data($0))) == []
                }
            }
        )
    }

    @Test func `failed and slow requests have the fields that were released`() throws {
        let filter = RequestFilter(failed: true, slowerMs: 1_500, since: 1_000, limit: 5)
        var request = LoggedRequestBody(
            at: "2027-01-08T12:00:00.250Z",
            failed: true,
            durationMs: 2.5
        )
        (request.host, request.method, request.path) = ("shop.test", "GET", "/cart")
        (request.site, request.service, request.member) = ("shop.test", "shop", "two")
        (request.instance, request.requestId, request.status) = ("blue", "r1", 502)
        (request.error, request.reason, request.repeated) = ("broken-answer", "No.", true)
        let reply = RequestsBody(requests: [request], complete: false)
        let path = "methods/request-forms.txt"
        try expectKept(path, in: [filter.json, reply.json])
        let released: [[UInt8]] = try Released.lines(path).map { Array($0.utf8) }
        #expect(released.compactMap { try? RequestFilter(json: $0) } == [filter])
        #expect(released.compactMap { try? RequestsBody(json: $0) } == [reply])
    }

    @Test func `a row of traffic is read and written with the fields that were released`() throws {
        let reply = """
            {"complete":true,"allSites":true,"sites":[],"failures":[],"rows":[{"service":"shop",
            "member":"two","id":"blue","requests":20,"errors":1,"refused":2,"redirected":3,
            "abandoned":4,"addressBits":5,"perHour":3600,"times":[0,16]}]}
            """
        let report = try TrafficReport(json: Array(reply.utf8))
        try expectKept("methods/traffic-forms.txt", in: [report.json])
    }

    @Test func `shared findings have the version in the field that was released`() throws {
        var shared = SharedFindings()
        (shared.incarnation, shared.version) = (7, "0.10.0")
        #expect(try SharedFindings(json: shared.json).version == shared.version)
        try expectKept("methods/finding-forms.txt", in: [shared.json])
    }
}
