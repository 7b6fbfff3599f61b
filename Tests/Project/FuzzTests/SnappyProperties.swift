// SPDX-License-Identifier: Apache-2.0

import Wire

/// Any bytes, taken as a block of snappy.
enum SnappyProperties {
    private static let limit: Int = 64 << 10

    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        guard let unfolded = try? Snappy.decode(input, limit: limit) else { return }
        try hold(unfolded.count <= min(limit, 22 * input.count), "\(unfolded.count) bytes came out")
        let cut = try? Snappy.decode(Array(input.dropLast()), limit: limit)
        try hold(cut == nil, "a block is whole without its last byte")
        guard !unfolded.isEmpty else { return }
        let less = unfolded.count - 1
        let result = Result { () throws(DecompressionError) in try Snappy.decode(input, limit: less)
        }
        try hold(result == .failure(.tooLarge(limit: less)), "\(unfolded.count) bytes: \(result)")
    }
}
