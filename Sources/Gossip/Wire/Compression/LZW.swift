// SPDX-License-Identifier: Apache-2.0

/// Decompresses LZW (protocol §5.4).
///
/// The string of a code always occurs in the output already: it is the string of an earlier code
/// and one more byte. The table therefore holds only where each string begins in the output.
enum LZWDecoder {
    /// The codes after a clear code that fill the table.
    private static let tableLimit = Int(LZWCode.last - LZWCode.firstFree) + 2
    /// Room for the output, in multiples of the input; also the step by which it grows.
    private static let growth: Int = 4

    /// Returns the decompressed bytes; throws if there are more than `limit`.
    static func decode(_ input: [UInt8], limit: Int) throws(DecompressionError) -> [UInt8] {
        var starts = [Int](repeating: 0, count: min(input.count, tableLimit))
        var room: Int = input.count
        // Beginning anew is rare, and cheaper than to let each byte ask for room.
        repeat {
            room = min(room * growth, limit)
            var output = [UInt8](repeating: 0, count: max(room, 0))
            var bytes: MutableSpan<UInt8> = output.mutableSpan
            var table: MutableSpan<Int> = starts.mutableSpan
            if let count = try decode(input.span, to: &bytes, starts: &table) {
                output.removeLast(output.count - count)
                return output
            }
        } while room < limit
        throw .tooLarge(limit: limit)
    }

    /// Returns the number of bytes; `nil` if they do not fit.
    private static func decode(
        _ input: Span<UInt8>,
        to output: inout MutableSpan<UInt8>,
        starts: inout MutableSpan<Int>
    ) throws(DecompressionError) -> Int? {
        var (read, written): (Int, Int) = (0, 0)
        var (bits, bitCount, width): (UInt32, UInt32, UInt32) = (0, 0, LZWCode.leastWidth)
        /// Codes since the last clear code, up to `tableLimit`.
        var codes: Int = 0
        while true {
            while bitCount < width {
                guard read < input.count else { throw .endCodeMissing }
                bits |= UInt32(input[read]) &<< bitCount
                (bitCount, read) = (bitCount &+ 8, read &+ 1)
            }
            let code: UInt32 = bits & (1 &<< width &- 1)
            (bits, bitCount) = (bits &>> width, bitCount &- width)
            if code == LZWCode.end { return written }
            if code == LZWCode.clear {
                (codes, width) = (0, LZWCode.leastWidth)
                continue
            }
            let defined: Int = codes
            if codes < tableLimit {
                starts[codes] = written
                codes &+= 1
                let isWidthFull: Bool = Int(LZWCode.end) &+ codes == 1 &<< width
                if isWidthFull, width < LZWCode.greatestWidth { width &+= 1 }
            }
            if code < LZWCode.clear {
                guard written < output.count else { return nil }
                output[written] = UInt8(truncatingIfNeeded: code)
                written &+= 1
                continue
            }
            let entry = Int(code &- LZWCode.firstFree)
            guard entry < defined else { throw .unknownCode(UInt16(truncatingIfNeeded: code)) }
            // The newest string ends with its own first byte, which this copy itself writes.
            for source in starts[entry]..<starts[entry &+ 1] &+ 1 {
                guard written < output.count else { return nil }
                output[written] = output[source]
                written &+= 1
            }
        }
    }
}

/// Compresses with LZW: 8-bit literals, and codes of 9 to 12 bits, least significant bit first
/// (protocol §5.4).
enum LZWEncoder {
    static func encode(_ input: [UInt8]) -> [UInt8] {
        // A byte takes at most 12 bits, and a clear code follows thousands of them.
        var output = [UInt8](repeating: 0, count: input.count / 2 * 3 + input.count / 1_024 + 16)
        // The pairs of this input fill the table at most by half.
        let pairs: Int = min(max(input.count, 32), Int(LZWCode.last - LZWCode.firstFree))
        let bits: Int = Int.bitWidth - (2 * pairs - 1).leadingZeroBitCount
        var entries = [UInt32](repeating: 0, count: 1 << bits)
        var bytes: MutableSpan<UInt8> = output.mutableSpan
        var table: MutableSpan<UInt32> = entries.mutableSpan
        let count: Int = encode(input.span, to: &bytes, table: &table)
        output.removeLast(output.count - count)
        return output
    }

    /// Returns the number of bytes.
    ///
    /// `table` is a hash table with open addressing. An entry has a code and a byte in its upper 20
    /// bits, and the code of that pair in the lower 12; 0 is free, because no pair has code 0.
    private static func encode(
        _ input: Span<UInt8>,
        to output: inout MutableSpan<UInt8>,
        table: inout MutableSpan<UInt32>
    ) -> Int {
        let shift: Int = 32 - table.count.trailingZeroBitCount
        var writer = CodeWriter()
        writer.write(LZWCode.clear, to: &output)
        if !input.isEmpty {
            var match = UInt32(input[0])
            for index in 1..<input.count {
                let pair: UInt32 = match &<< 8 | UInt32(input[index])
                var slot = Int((pair &* 0x9E37_79B1) &>> shift)
                while table[slot] != 0, table[slot] &>> 12 != pair {
                    slot = (slot &+ 1) & (table.count &- 1)
                }
                if table[slot] != 0 {
                    match = table[slot] & 0xFFF
                    continue
                }
                if let code = writer.writeMatch(match, to: &output) {
                    table[slot] = pair &<< 12 | code
                } else {
                    table.update(repeating: 0)
                }
                match = pair & 0xFF
            }
            _ = writer.writeMatch(match, to: &output)
        }
        writer.write(LZWCode.end, to: &output)
        return (writer.bitCount + 7) / 8
    }
}

/// Packs codes into bytes that are zero, and assigns the next code.
private struct CodeWriter {
    private(set) var bitCount: Int = 0
    private var lastCode: UInt32 = LZWCode.end
    private var width: UInt32 = LZWCode.leastWidth

    @inline(__always)
    mutating func write(_ code: UInt32, to output: inout MutableSpan<UInt8>) {
        let (index, bits): (Int, UInt32) = (bitCount &>> 3, code &<< (bitCount & 7))
        output[index &+ 2] = UInt8(truncatingIfNeeded: bits &>> 16)
        output[index &+ 1] = UInt8(truncatingIfNeeded: bits &>> 8)
        output[index] |= UInt8(truncatingIfNeeded: bits)
        bitCount &+= Int(width)
    }

    /// Returns the code for the match and its next byte; `nil` if the table must be cleared.
    @inline(__always)
    mutating func writeMatch(_ code: UInt32, to output: inout MutableSpan<UInt8>) -> UInt32? {
        write(code, to: &output)
        lastCode &+= 1
        if lastCode == 1 &<< width { width &+= 1 }
        guard lastCode == LZWCode.last else { return lastCode }
        write(LZWCode.clear, to: &output)
        (lastCode, width) = (LZWCode.end, LZWCode.leastWidth)
        return nil
    }
}

/// The special codes, and the widths of codes in bits (protocol §5.4).
enum LZWCode {
    static let clear: UInt32 = 256
    static let end: UInt32 = 257
    static let firstFree: UInt32 = 258
    /// The largest code; instead of assigning it, the encoder clears the table.
    static let last: UInt32 = 4_095
    static let leastWidth: UInt32 = 9
    static let greatestWidth: UInt32 = 12
}

/// Why a compress message could not be decompressed; always the peer's fault (protocol §5.4).
package enum DecompressionError: Error, Hashable, Sendable {
    case malformed(DecodeError)
    case unknownAlgorithm(UInt8)
    /// The input ends before the end code.
    case endCodeMissing
    /// A code that is not defined yet.
    case unknownCode(UInt16)
    /// There are more decompressed bytes than allowed.
    case tooLarge(limit: Int)
    /// There are more decompressed bytes for each compressed one than an honest sender produces.
    case ratioExceeded(limit: Int)
    /// The bytes are not in snappy's block format.
    case brokenSnappy
}

extension DecompressionError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .malformed(let error): "the compress message is malformed: \(error)"
        case .unknownAlgorithm(let number): "compression algorithm \(number) is unknown"
        case .endCodeMissing: "the compressed bytes end before their end code"
        case .unknownCode(let code): "the compressed bytes use code \(code) before it exists"
        case .tooLarge(let limit): "the compressed bytes unfold to more than \(limit) bytes"
        case .ratioExceeded(let limit): "a compressed byte unfolds to more than \(limit) bytes"
        case .brokenSnappy: "the compressed bytes are not valid snappy"
        }
    }
}
