// SPDX-License-Identifier: Apache-2.0

import Wire

// scripts/fuzz compiles the files of it that read the state, which need no socket.
#if canImport(Inspection)
    @testable import Inspection
#endif

/// Any bytes, taken as the state of dskit, of Alertmanager and of Serf.
enum StateProperties {
    private static let member: PushNodeState = PushNodeState(
        name: "s0",
        endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: 7_946),
        metadata: [],
        incarnation: 1,
        state: 0,
        versions: VersionVector([1, 5, 2, 2, 5, 4])
    )

    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let bytes = [UInt8](input)
        try check(bytes, isDskit: false)
        try check(bytes, isDskit: true)
        // Within valid snappy, which would otherwise hide the rings from the fuzzer.
        guard !bytes.isEmpty, bytes.count < 1 << 13 else { return }
        let last = bytes.count - 1
        let block = varint(bytes.count) + [61 << 2, UInt8(last & 0xFF), UInt8(last >> 8)] + bytes
        for codec in ["ringDesc", "partitionRingDesc"] {
            var pair: [UInt8] = [0x0A, 1, 0x72, 0x12] + varint(block.count) + block
            pair += [0x1A, UInt8(codec.utf8.count)] + Array(codec.utf8)
            try check(
                [0, 0, UInt8(pair.count >> 8), UInt8(pair.count & 0xFF)] + pair,
                isDskit: true
            )
        }
    }

    private static func varint(_ number: Int) -> [UInt8] {
        [UInt8(number & 0x7F) | 0x80, UInt8(number >> 7)]
    }

    private static func check(_ bytes: [UInt8], isDskit: Bool) throws(BrokenProperty) {
        let answer = PushPull(join: false, nodes: [member], userState: bytes)
        let state = ProgramState(answer, isDskit: isDskit)
        try hold(state.bytes == bytes.count, "the size is \(state.bytes)")
        try hold(state.parts.count <= StateLimits.parts + 1, "\(state.parts.count) keys")
        try hold(!state.failed.contains(member.name), "a member that is alive has failed")
        let counted = state.parts.reduce(0) { $0 + ($1.counts["silences"] ?? 0) }
        try hold(counted == state.silences.count, "\(counted) silences are counted")
        let tokens = state.instances.reduce(0) { $0 + $1.tokens.count }
        try hold(tokens <= 22 * bytes.count, "\(tokens) tokens")
        let shares = state.instances.shares.reduce(0, +)
        try hold(shares == (tokens == 0 ? 0 : 1), "the shares add up to \(shares)")
    }
}
