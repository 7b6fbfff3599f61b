// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import HTTPClient
import HTTPServer
import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// The proxy of two real nodes, over a lane between them.
@Suite(.scoped) struct ProxyLaneTests {
    @Test(arguments: [[], [[UInt8](repeating: 7, count: 32)]])
    func `requests and large answers go over a lane, and to oneself`(keys: [[UInt8]])
        async throws
    {
        let upstream = try Upstream.start()
        var settings = ProxySettings()
        settings.upstream = try UpstreamAddress("http://\(upstream.server.boundAddress)")
        let two = try await Station.start("node2", proxy: settings, keys: keys)
        let one = try await Station.start(
            "node1",
            keys: keys,
            join: [two.node.boundAddress]
        )
        try one.sees("node2")
        let simple = try one.served.ask("GET /proxy/node2/hello?x=1")
        #expect((simple.status, simple.body) == (200, "GET /hello"), "\(simple.body)")
        let own = try two.served.ask("GET /proxy/node2/own")
        #expect((own.status, own.body) == (200, "GET /own"), "\(own.body)")
        let none = try two.served.ask("GET /proxy/node1/none")
        #expect(none.status == 404, "\(none.body)")
        let count = 8 << 20
        for station in [one, two] {
            let large = try station.served.ask("GET /proxy/node2/zeros?\(count)")
            #expect((large.status, large.body.utf8.count) == (200, count))
            let echoed = try station.served.ask(
                "POST /proxy/node2/echo",
                body: [UInt8](repeating: 0x61, count: 300_000)
            )
            #expect((echoed.status, echoed.body.utf8.count) == (200, 300_000))
        }
        let dying = try one.served.ask("GET /proxy/node2/dies?1000000")
        #expect((dying.status, dying.body) == (200, "half"))
        // A short answer is handed on when it is whole.
        let short = try one.served.ask("GET /proxy/node2/dies?1000")
        #expect(short.status == 502)
        #expect(try short.decoded(ProblemBody.self).code == "bad-upstream-answer")
    }

    @Test(arguments: [("GET", true), ("POST", false)])
    func `a request that the application has got is not called undone when its node restarts`(
        method: String,
        isRetryable: Bool
    ) async throws {
        let upstream = try Upstream.start()
        var settings = ProxySettings()
        settings.upstream = try UpstreamAddress("http://\(upstream.server.boundAddress)")
        let one = try await Station.start("node1")
        let two = try await Station.start("node2", proxy: settings, join: [one.node.boundAddress])
        try one.sees("node2")
        let request = try one.served.open("\(method) /proxy/node2/never", body: [1])
        try eventually { !upstream.heads.withLock({ $0.isEmpty }) }
        let port = two.node.port
        await two.node.shutdown()
        await two.gateway.shutdown(grace: .zero)
        _ = try await Station.start("node2", join: [one.node.boundAddress], port: port)
        let answer = try request.lastResponse()
        #expect(answer.status == 502)
        let problem: ProblemBody = try answer.decoded()
        #expect((problem.code, problem.retryable) == ("call-lost", isRetryable))
    }
}
