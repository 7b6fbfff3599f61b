// SPDX-License-Identifier: Apache-2.0

import MemberAddresses
import Reactor
import TestSupport
import Testing
import Wire

@testable import Inspection

/// The decoders of foreign state, with input that no captured answer has.
@Suite(.scoped) struct DecoderTests {
    private func state(_ bytes: [UInt8], isDskit: Bool = true) -> ProgramState {
        ProgramState(PushPull(join: false, nodes: [], userState: bytes), isDskit: isDskit)
    }

    @Test func `snappy has literals, and copies of three kinds that may overlap`() throws {
        let block: [UInt8] = [11, 0x04, 0x61, 0x62, 0x01, 2, 0x06, 1, 0, 0x0B, 8, 0, 0, 0]
        #expect(try Snappy.decode(block, limit: 11) == Array("abababbbaba".utf8))
        #expect(try Snappy.decode([0], limit: 0) == [])
        #expect(throws: DecompressionError.tooLarge(limit: 10)) {
            try Snappy.decode(block, limit: 10)
        }
    }

    @Test(
        arguments: [
            [], [0x80], [2, 0, 0x61], [1, 0x04, 0x61, 0x62], [5, 0, 0x61, 0x01, 0],
            [5, 0, 0x61, 0x01, 2], [1, 0xFC, 0xFF, 0xFF, 0xFF, 0xFF], [0xFF, 0xFF, 0x3F, 0, 0x61],
        ] as [[UInt8]]
    )
    func `broken snappy is refused`(block: [UInt8]) {
        #expect(throws: DecompressionError.brokenSnappy) {
            try Snappy.decode(block, limit: 1 << 20)
        }
    }

    @Test func `a node does not take frames in snappy`() {
        var decoder = StreamDecoder(side: .dialer)
        let frame: [UInt8] = [9, 0x82, 0xA4] + "Algo".utf8 + [1, 0xA3] + "Buf".utf8 + [0xA1, 0]
        #expect(throws: StreamError.decompression(.unknownAlgorithm(1))) {
            try decoder.receive(frame)
        }
    }

    @Test func `a key that cannot be read costs only that key`() {
        let bomb = Answer.pair("bomb", codec: "ringDesc", Proto.varint(1 << 30))
        let broken = Answer.pair("broken", codec: "ringDesc", [1, 0, 0x0F])
        let other = Answer.pair("token", codec: "usagestats.jsonCodec", [1, 2, 3])
        let state = state(bomb + broken + other + Answer.ring(Answer.instance(1)))
        #expect(state.parts.map(\.problem) == [.tooMany("bytes"), .malformed, nil, nil])
        #expect(state.parts[2].bytes == 3 && state.parts[2].counts == [:])
        #expect(state.instances.map(\.id) == ["i1"])
    }

    @Test func `keys, names and times are bounded`() {
        let keys = (0...StateLimits.parts).flatMap { Answer.pair("k\($0)", codec: "x", []) }
        #expect(state(keys).parts.last?.problem == .tooMany("keys"))
        let long = Answer.silences(Answer.silence(String(repeating: "x", count: 1_025)))
        #expect(state(long, isDskit: false).parts.map(\.problem) == [.tooMany("bytes in a name")])
        let future = Answer.ring(Answer.instance(1, age: Answer.now - .max, state: 77))
        #expect(
            state(future).instances.map { "\($0.heartbeat) \($0.state)" } == ["253402300799000 77"]
        )
    }

    @Test func `a state of another program is shown by its size`() {
        let state = state([0x0A, 1, 2, 3], isDskit: false)
        #expect(state.format == .unknown)
        #expect(state.parts == [StatePart(key: "state", bytes: 4)])
    }

    @Test func `a token owns the hashes down to the token before it`() {
        let ring = Answer.ring(
            Answer.instance(1, tokens: [1 << 30]),
            Answer.instance(2, tokens: [1 << 31]),
            Answer.instance(3, tokens: [])
        )
        #expect(state(ring).instances.shares == [0.75, 0.25, 0])
    }

    @Test(arguments: [
        ("10.0.0.2", "10.0.0.1", true), ("127.0.0.2", "127.0.0.1", true),
        ("127.0.0.1", "10.0.0.1", false), ("::1", "10.0.0.1", false),
        ("0.0.0.0", "127.0.0.1", false), ("169.254.0.7", "10.0.0.1", false),
        ("224.0.0.1", "10.0.0.1", false), ("255.255.255.255", "10.0.0.1", false),
        ("ff02::1", "fd00::1", false), ("fd00::2", "fd00::1", true),
    ])
    func `a table leads only to single other machines`(to: String, from: String, may: Bool) throws {
        let listed = try #require(SocketAddress(literal: to, port: 1))
        #expect(
            listed.mayBeDialled(listedBy: try #require(SocketAddress(literal: from, port: 1)))
                == may
        )
    }

    @Test(arguments: [
        ("10.1.2.3/8", "10.200.0.1", true), ("10.0.0.0/8", "11.0.0.1", false),
        ("0.0.0.0/0", "1.2.3.4", true), ("::/0", "1.2.3.4", false), ("::/0", "fd00::1", true),
        ("fd00::/8", "fe00::1", false),
    ])
    func `a network has the addresses with its prefix`(cidr: String, host: String, has: Bool) throws
    {
        let network = try #require(NetworkPrefix(cidr: cidr))
        var settings = LookSettings()
        settings.allowedNetworks = [network]
        #expect(settings.allows(try #require(SocketAddress(literal: host, port: 1))) == has)
    }
}
