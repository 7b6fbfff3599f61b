// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import GatewayTraffic

@Suite(.scoped) struct WebSocketFarewellTests {
    /// The payload looks like close frames; `lengthBytes` is 0, 2 or 8.
    private static func frame(_ first: UInt8, bytes: Int, lengthBytes: Int = 0) -> [UInt8] {
        let length: [UInt8] = (0..<lengthBytes).reversed().map { UInt8(bytes >> (8 * $0) & 0xFF) }
        let mark: UInt8 = lengthBytes == 0 ? UInt8(bytes) : lengthBytes == 2 ? 126 : 127
        return [first, mark] + length + Array(repeating: 0x88, count: bytes)
    }

    /// Feeds the stream in three pieces, and wants the farewell after the first.
    private func places(in stream: [UInt8], drain: Int, cut: Int) -> [Int] {
        var closeFrame = WebSocketClose()
        var found: [Int] = []
        for range in [0..<drain, drain..<cut, cut..<stream.count] {
            if let index = closeFrame.place(inServers: Array(stream[range])[...]) {
                found.append(range.lowerBound + index)
            }
            closeFrame.isWanted = true
        }
        #expect(closeFrame.isOver)
        return found
    }

    @Test func `the close frame comes once, at the next end of a frame, in every split`() {
        let frames: [[UInt8]] = [
            Self.frame(0x81, bytes: 5), Self.frame(0x89, bytes: 0),
            Self.frame(0x42, bytes: 126, lengthBytes: 2),
            Self.frame(0x00, bytes: 0, lengthBytes: 2),
            Self.frame(0x80, bytes: 3, lengthBytes: 8),
        ]
        let stream: [UInt8] = frames.flatMap { $0 }
        let ends: [Int] = (0...frames.count).map { frames.prefix($0).joined().count }
        for drain in 0...stream.count {
            let wanted: [Int] = Array(ends.filter { $0 >= drain }.prefix(1))
            let cuts = drain...stream.count
            #expect(cuts.allSatisfy { places(in: stream, drain: drain, cut: $0) == wanted })
        }
    }

    @Test(arguments: [(125, 0), (65_535, 2), (70_000, 8)])
    func `a long frame is passed whole`(bytes: Int, lengthBytes: Int) {
        let stream: [UInt8] = Self.frame(0x82, bytes: bytes, lengthBytes: lengthBytes)
        #expect(places(in: stream + [0x81], drain: 1, cut: 100) == [stream.count])
    }

    @Test(arguments: [[0x88, 0], [0x88, 2, 0x03, 0xE8], [0x81, 0x80, 1, 2, 3, 4]] as [[UInt8]])
    func `none follows the server's own close frame, or a masked frame`(last: [UInt8]) {
        let first: [UInt8] = Self.frame(0x81, bytes: 2)
        let stream: [UInt8] = first + last + first
        for drain in first.count + 1...stream.count {
            for cut in drain...stream.count {
                #expect(places(in: stream, drain: drain, cut: cut) == [])
            }
        }
    }

    @Test func `the largest length does not trap`() {
        var closeFrame = WebSocketClose()
        _ = closeFrame.place(inServers: [0x82, 127] + Array(repeating: 0xFF, count: 20))
        closeFrame.isWanted = true
        #expect(closeFrame.place(inServers: [0x81, 0]) == nil && !closeFrame.isOver)
    }

    @Test func `the frame closes with the code for a restart`() {
        #expect(WebSocketClose.frame == [0x88, 2, UInt8(1_012 >> 8), UInt8(1_012 & 0xFF)])
    }
}

extension WebSocketClose {
    fileprivate mutating func place(inServers bytes: ArraySlice<UInt8>) -> Int? {
        place(inServers: bytes.span)
    }
}
