// SPDX-License-Identifier: Apache-2.0

/// Decompresses LZW (protocol §5.4).
///
/// The string of a code always occurs in the output already: it is the string of an earlier code
/// and one more byte. The table therefore holds ranges of the output instead of strings.
struct LZWDecoder {
    /// The range of a string in the output.
    private struct Stretch {
        var start: Int
        var count: Int
    }

    private var output: [UInt8] = []
    private let limit: Int

    /// The strings of the codes from 258 on.
    private var entries: [Stretch] = []
    private var lastCode = LZWCode.end
    private var width = LZWCode.leastWidth
    /// The string of the last code; `nil` after a clear code, and while the table is full.
    private var previous: Stretch?

    /// Returns the decompressed bytes; throws if there are more than `limit`.
    static func decode(_ input: [UInt8], limit: Int) throws(DecompressionError) -> [UInt8] {
        var decoder = LZWDecoder(limit: limit)
        try decoder.decode(input)
        return decoder.output
    }

    private init(limit: Int) {
        self.limit = limit
    }

    private mutating func decode(_ input: [UInt8]) throws(DecompressionError) {
        output.reserveCapacity(min(2 * input.count, limit))
        var bits: UInt32 = 0
        var count: UInt32 = 0
        var index = 0
        while true {
            while count < width {
                guard index < input.count else { throw .endCodeMissing }
                bits |= UInt32(input[index]) << count
                count += 8
                index += 1
            }
            let code = bits & ((1 << width) - 1)
            bits >>= width
            count -= width
            switch code {
            case LZWCode.clear: reset()
            case LZWCode.end: return
            default: try decode(code)
            }
        }
    }

    private mutating func reset() {
        entries.removeAll(keepingCapacity: true)
        lastCode = LZWCode.end
        width = LZWCode.leastWidth
        previous = nil
    }

    private mutating func decode(_ code: UInt32) throws(DecompressionError) {
        let start = output.count
        try append(code)
        if let previous { entries.append(extended(previous)) }
        previous = Stretch(start: start, count: output.count - start)
        advance()
    }

    private mutating func append(_ code: UInt32) throws(DecompressionError) {
        guard code >= LZWCode.clear else {
            guard output.count < limit else { throw .tooLarge(limit: limit) }
            return output.append(UInt8(truncatingIfNeeded: code))
        }
        let index = Int(code - LZWCode.firstFree)
        if index < entries.count {
            try copy(entries[index])
        } else if index == entries.count, let previous {
            // The code that is about to be defined: the previous string and its own first byte. The
            // copy itself appends that byte to the previous string in the output.
            try copy(extended(previous))
        } else {
            throw .unknownCode(UInt16(truncatingIfNeeded: code))
        }
    }

    /// The string with the next byte of the output.
    private func extended(_ string: Stretch) -> Stretch {
        Stretch(start: string.start, count: string.count + 1)
    }

    private mutating func copy(_ string: Stretch) throws(DecompressionError) {
        guard string.count <= limit - output.count else { throw .tooLarge(limit: limit) }
        var index = string.start
        let end = string.start + string.count
        while index < end {
            output.append(output[index])
            index += 1
        }
    }

    private mutating func advance() {
        lastCode += 1
        guard lastCode == 1 << width else { return }
        if width < LZWCode.greatestWidth {
            width += 1
        } else {
            lastCode = LZWCode.last
            previous = nil
        }
    }
}

/// Compresses with LZW: 8-bit literals, and codes of 9 to 12 bits, least significant bit first
/// (protocol §5.4).
struct LZWEncoder {
    private var output: [UInt8] = []
    private var pendingBits: UInt32 = 0
    private var pendingCount: UInt32 = 0

    private var table: LZWTable
    /// The last code that was assigned.
    private var lastCode = LZWCode.end
    private var width: UInt32 = LZWCode.leastWidth

    static func encode(_ input: [UInt8]) -> [UInt8] {
        var encoder = LZWEncoder(inputCount: input.count)
        input.withUnsafeBufferPointer { encoder.encode($0) }
        return encoder.output
    }

    private init(inputCount: Int) {
        table = LZWTable(inputCount: inputCount)
        output.reserveCapacity(inputCount / 2 + 16)
    }

    private mutating func encode(_ input: UnsafeBufferPointer<UInt8>) {
        emit(LZWCode.clear)
        if let first = input.first {
            var code = UInt32(first)
            var index = 1
            while index < input.count {
                code = extend(code, by: input[index])
                index += 1
            }
            emit(code)
            _ = advance()
        }
        emit(LZWCode.end)
        if pendingCount > 0 { output.append(UInt8(truncatingIfNeeded: pendingBits)) }
    }

    /// Returns the code for the match and this byte; if there is none, writes the match and returns
    /// the code of the byte.
    private mutating func extend(_ code: UInt32, by byte: UInt8) -> UInt32 {
        let pair = code << 8 | UInt32(byte)
        let slot = table.slot(of: pair)
        if let longer = table.code(at: slot) { return longer }
        emit(code)
        if advance() { table.record(lastCode, for: pair, at: slot) }
        return UInt32(byte)
    }

    /// Assigns the next code; `false`: the table was full and has been cleared.
    private mutating func advance() -> Bool {
        lastCode += 1
        if lastCode == 1 << width { width += 1 }
        guard lastCode == LZWCode.last else { return true }
        emit(LZWCode.clear)
        table.clear()
        lastCode = LZWCode.end
        width = LZWCode.leastWidth
        return false
    }

    private mutating func emit(_ code: UInt32) {
        pendingBits |= code << pendingCount
        pendingCount += width
        while pendingCount >= 8 {
            output.append(UInt8(truncatingIfNeeded: pendingBits))
            pendingBits >>= 8
            pendingCount -= 8
        }
    }
}

/// Finds the code for a known string and one more byte; a hash table with open addressing.
struct LZWTable {
    /// A pair in the upper 20 bits, its code in the lower 12; 0 is free, because no pair has code
    /// 0.
    private var entries: [UInt32]
    private let shift: UInt32
    private let mask: Int

    /// A table that the pairs of an input of this length fill at most by half.
    init(inputCount: Int) {
        let pairs = min(inputCount, Int(LZWCode.last - LZWCode.firstFree))
        var bits: UInt32 = 6
        while 1 << bits < 2 * pairs { bits += 1 }
        entries = [UInt32](repeating: 0, count: 1 << Int(bits))
        shift = 32 - bits
        mask = (1 << Int(bits)) - 1
    }

    /// The slot that holds the pair, or the free slot for it.
    func slot(of pair: UInt32) -> Int {
        var slot = Int((pair &* 0x9E37_79B1) >> shift)
        while entries[slot] != 0, entries[slot] >> 12 != pair { slot = (slot + 1) & mask }
        return slot
    }

    /// The code in a slot; `nil` if the slot is free.
    func code(at slot: Int) -> UInt32? {
        let entry = entries[slot]
        return entry == 0 ? nil : entry & 0xFFF
    }

    mutating func record(_ code: UInt32, for pair: UInt32, at slot: Int) {
        entries[slot] = pair << 12 | code
    }

    mutating func clear() {
        for slot in entries.indices { entries[slot] = 0 }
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
