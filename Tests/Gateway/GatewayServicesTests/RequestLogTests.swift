// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import TestSupport
import Testing

@testable import GatewayTraffic

/// Which failed and slow requests a gateway keeps.
@Suite(.scoped) struct RequestLogTests {
    private func entry(
        _ status: Int,
        _ path: String,
        at time: Int,
        from visitor: Int = 1,
        taking milliseconds: Double = 1
    ) -> RequestLog.Entry {
        var request = LoggedRequestBody(at: "", failed: status >= 400, durationMs: milliseconds)
        (request.status, request.path) = (status, path)
        return RequestLog.Entry(at: Int64(time), visitor: UInt64(visitor), request: request)
    }

    @Test(arguments: [(404, true, true), (500, false, true), (500, true, false)])
    func `a flood displaces no other error, nor another client's other path`(
        status: Int,
        variesClient: Bool,
        variesPath: Bool
    ) {
        var log = RequestLog()
        log.add(entry(500, "/checkout", at: 0))
        for step in 2..<5_000 {
            let path = variesPath ? "/junk\(step)" : "/junk"
            log.add(entry(status, path, at: step, from: variesClient ? step : 2))
        }
        #expect(log.entries.count <= 101 && log.entries.last?.at == 4_999)
        let few = RequestFilter(limit: 5).select(from: log.entries)
        #expect(log.entries.first?.request.path == "/checkout" && !few.complete)
        #expect(few.requests.count == 5 && (status == 500 || few.requests[0].path == "/checkout"))
    }

    @Test func `any mix of errors stays within the limit`() {
        var (log, random) = (RequestLog(), SplitMix64(seed: 1))
        for step in 0..<5_000 {
            log.add(entry(400 + Int(random.next() % 200), "/\(step)", at: step, from: step))
        }
        #expect(log.entries.count == RequestLog.limit)
        #expect(Set(log.entries.map(\.request.status)).count == 200)
    }

    @Test func `failed and slow requests add up, from a time on`() {
        let entries = [
            entry(500, "/old", at: 0), entry(404, "/failed", at: 5),
            entry(200, "/slow", at: 6, taking: 1_000), entry(200, "/late", at: 7, taking: 600),
        ]
        func paths(failed: Bool, slower: Double?) -> [String?] {
            RequestFilter(failed: failed, slowerMs: slower, since: 5).select(from: entries)
                .requests.map(\.path)
        }
        #expect(paths(failed: true, slower: 1_000) == ["/failed", "/slow"])
        #expect(paths(failed: true, slower: nil) == ["/failed"])
        #expect(paths(failed: false, slower: 500) == ["/slow", "/late"])
    }
}
