// SPDX-License-Identifier: Apache-2.0

import Wire

/// Any bytes, taken as a member's answer to a look, which may be compressed with snappy.
enum AnswerProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        var limits = StreamLimits()
        limits.acceptsSnappy = true
        limits.members = 64
        limits.frameBytes = 64 << 10
        let whole = frame(in: [UInt8](input), pieces: max(1, input.count), limits)
        try hold(whole == frame(in: [UInt8](input), pieces: 7, limits), "pieces change the frame")
        guard case .pushPull(let answer)? = whole else { return }
        try hold(answer.nodes.count <= limits.members, "\(answer.nodes.count) members")
        try hold(answer.userState.count <= limits.frameBytes, "\(answer.userState.count) bytes")
    }

    private static func frame(in bytes: [UInt8], pieces: Int, _ limits: StreamLimits)
        -> StreamFrame?
    {
        var decoder = StreamDecoder(side: .dialer, limits: limits)
        for start in stride(from: 0, to: bytes.count, by: pieces) {
            if let frame = try? decoder.receive(Array(bytes[start...].prefix(pieces))) {
                return frame
            }
        }
        return nil
    }
}
