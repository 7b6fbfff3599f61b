// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct HTTP2GoawayTests {
    private static func frame(_ kind: UInt8, flags: UInt8 = 0, bytes: Int = 0) -> [UInt8] {
        [0, UInt8(bytes >> 8), UInt8(bytes & 0xFF), kind, flags, 0, 0, 0, 1]
            + Array(repeating: 7, count: bytes)
    }

    @Test func `the GOAWAY comes once, at the first end of a frame outside of headers`() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<500 {
            var stream: [UInt8] = Self.frame(4, bytes: 6)
            var ends: [Int] = [stream.count]
            for _ in 0..<5 {
                let size = Int.random(in: 0...300, using: &random)
                stream +=
                    Bool.random(using: &random)
                    ? Self.frame(0, bytes: size)
                    : Self.frame(1, bytes: size) + Self.frame(9, flags: 4)
                ends.append(stream.count)
            }
            var goaway = HTTP2Goaway()
            for byte in HTTP2Goaway.preface + [1, 2] { goaway.read(fromClient: [byte]) }
            let drain = Int.random(in: 0..<stream.count, using: &random)
            var (start, places): (Int, [Int]) = (0, [])
            while start < stream.count {
                goaway.isWanted = start >= drain
                let limit: Int = start < drain ? drain : stream.count
                let end: Int = min(limit, start + Int.random(in: 0...40, using: &random))
                if let index = goaway.place(inServers: Array(stream[start..<end])) {
                    places.append(start + index)
                }
                start = end
            }
            #expect(places == Array(ends.filter { $0 >= drain }.prefix(1)))
        }
    }

    @Test(
        arguments: [
            (Array("PING".utf8) + HTTP2Goaway.preface, frame(4)), ([], frame(4)),
            (HTTP2Goaway.preface, frame(0) + frame(4)),
            (HTTP2Goaway.preface, frame(4) + frame(7)),
        ] as [([UInt8], [UInt8])]
    )
    func `another protocol gets none, nor a client that has had one`(
        client: [UInt8],
        server: [UInt8]
    ) {
        var goaway = HTTP2Goaway()
        goaway.read(fromClient: client)
        _ = goaway.place(inServers: server)
        goaway.isWanted = true
        #expect(goaway.place(inServers: Self.frame(4)) == nil)
    }
}
