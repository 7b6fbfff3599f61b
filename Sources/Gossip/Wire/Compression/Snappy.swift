// SPDX-License-Identifier: Apache-2.0

/// Decompresses snappy's block format (docs/internals/other-transports.md §1).
///
/// Grafana's dskit compresses rings with it, and may compress frames.
package enum Snappy {
    /// The number of the algorithm in a compress message.
    static let algorithm: UInt8 = 1
    /// No element yields more for each of its bytes: three bytes copy at most 64.
    private static let greatestRatio: Int = 22

    /// Returns the decompressed bytes; throws before it allocates if there are more than `limit`.
    package static func decode(_ input: [UInt8], limit: Int) throws(DecompressionError) -> [UInt8] {
        try input.span.bytes.withUnsafeBytes { (bytes) throws(DecompressionError) in
            try decode(bytes, limit: limit)
        }
    }

    package static func decode(
        _ input: UnsafeRawBufferPointer,
        limit: Int
    ) throws(DecompressionError) -> [UInt8] {
        var block = Block(input: input)
        guard let length = block.announcedLength() else { throw .brokenSnappy }
        guard length <= limit else { throw .tooLarge(limit: limit) }
        guard length <= greatestRatio * input.count else { throw .brokenSnappy }
        var output = [UInt8](repeating: 0, count: length)
        guard output.withUnsafeMutableBytes({ block.fill($0) }) else { throw .brokenSnappy }
        return output
    }

    private struct Block {
        let input: UnsafeRawBufferPointer
        var offset: Int = 0
        var written: Int = 0

        /// Reads a varint of at most five bytes.
        mutating func announcedLength() -> Int? {
            var length = 0
            for shift in stride(from: 0, through: 28, by: 7) {
                guard let byte = number(bytes: 1) else { return nil }
                length |= (byte & 0x7F) << shift
                if byte < 0x80 { return length }
            }
            return nil
        }

        /// Returns whether the elements fill `output` exactly.
        mutating func fill(_ output: UnsafeMutableRawBufferPointer) -> Bool {
            while let tag = number(bytes: 1) {
                let size = tag >> 2
                let isValid =
                    switch tag & 3 {
                    case 0: literal(size < 60 ? size : number(bytes: size - 59), to: output)
                    case 1:
                        copy(
                            4 + size & 7,
                            number(bytes: 1).map { $0 + (tag >> 5) << 8 },
                            in: output
                        )
                    case 2: copy(size + 1, number(bytes: 2), in: output)
                    default: copy(size + 1, number(bytes: 4), in: output)
                    }
                guard isValid else { return false }
            }
            return written == output.count
        }

        /// Reads a little-endian number; `nil` at the end of the input.
        private mutating func number(bytes count: Int) -> Int? {
            guard count <= input.count - offset else { return nil }
            var number = 0
            for index in 0..<count { number |= Int(input[offset + index]) << (8 * index) }
            offset += count
            return number
        }

        private mutating func literal(
            _ countLessOne: Int?,
            to output: UnsafeMutableRawBufferPointer
        ) -> Bool {
            guard let countLessOne, countLessOne < min(input.count - offset, output.count - written)
            else { return false }
            let count = countLessOne + 1
            UnsafeMutableRawBufferPointer(rebasing: output[written..<written + count])
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: input[offset..<offset + count]))
            offset += count
            written += count
            return true
        }

        /// Copies byte by byte, because the source may overlap what is written.
        private mutating func copy(
            _ count: Int,
            _ distance: Int?,
            in output: UnsafeMutableRawBufferPointer
        ) -> Bool {
            guard let distance, distance > 0, distance <= written, count <= output.count - written
            else { return false }
            for index in written..<written + count { output[index] = output[index - distance] }
            written += count
            return true
        }
    }
}
