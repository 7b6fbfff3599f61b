// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct PostgresCancelReaderTests {
    private static let ssl: [UInt8] = message(80_877_103, bytes: 8)
    private static let gss: [UInt8] = message(80_877_104, bytes: 8)
    private static let cancel: [UInt8] = message(80_877_102, bytes: 16)

    private static func message(_ code: Int, bytes: Int) -> [UInt8] {
        let head: [UInt8] = [bytes, code].flatMap { number in
            [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
        }
        return head + Array(repeating: 7, count: bytes - head.count)
    }

    /// Checks the stream cut in two at each place, and byte by byte.
    private func expect(_ stream: [UInt8], gives wanted: PostgresCancelReader.Result) {
        let halves: [[[UInt8]]] = (0...stream.count).map {
            [Array(stream[..<$0]), Array(stream[$0...])]
        }
        for pieces in halves + [stream.map { [$0] }] {
            var reader = PostgresCancelReader()
            var result: PostgresCancelReader.Result = .undecided
            for piece in pieces where result == .undecided { result = reader.read(piece) }
            #expect(result == wanted, "\(pieces.map(\.count))")
        }
    }

    @Test(arguments: [[], ssl, gss + ssl], [16, 44, 268])
    func `a cancel is found in every split, also after declined encryption`(
        before: [UInt8],
        bytes: Int
    ) {
        let request: [UInt8] = Self.message(80_877_102, bytes: bytes)
        expect(before + request + [1, 2], gives: .request(request))
        expect(before + request.dropLast(), gives: .undecided)
    }

    @Test func `other messages and other protocols are no cancel`() {
        let streams: [[UInt8]] = [
            Array("P".utf8), Self.message(196_608, bytes: 16) + Self.cancel, Self.ssl + [0x16],
            Self.message(80_877_102, bytes: 15), Self.message(80_877_102, bytes: 269),
            Self.ssl + Self.ssl + Self.ssl + Self.cancel, Array(repeating: 0, count: 8),
        ]
        for stream in streams { expect(stream, gives: .other) }
    }
}
