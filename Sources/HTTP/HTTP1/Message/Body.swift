// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Reads the body of one message, by its length or by its chunks (RFC 9112 §6, §7.1).
///
/// `ServerConnection` and `ResponseReader` read bodies with it.
struct BodyDecoder: Equatable, Sendable {
    private enum State: Equatable, Sendable {
        case data(remaining: Int)
        case chunkSize, chunkEnd
        case chunk(remaining: Int)
        case trailers
        case done
    }

    /// Each byte of content earns this much overhead, so that a body may come byte by byte.
    private static let shortestChunkLine: Int = 3

    private var state: State
    private var scanner = LineScanner()
    /// Bytes of all chunks.
    private var total = 0
    /// Bytes of all chunk-size lines.
    private var overhead = 0
    private var trailerFields = 0
    private var trailerBytes = 0
    /// The content since the last `takeBody()`.
    private(set) var body: [UInt8] = []
    private let drops: Bool
    /// The fields behind the last chunk, if they are kept.
    private(set) var trailers = HeaderFields()
    private let keepsTrailers: Bool

    /// With `drops`, the content is skipped instead of kept.
    init(_ length: BodyLength, drops: Bool = false, keepsTrailers: Bool = false) {
        self.drops = drops
        self.keepsTrailers = keepsTrailers
        state =
            switch length {
            case .none: .done
            case .bytes(let count): .data(remaining: count)
            case .chunked: .chunkSize
            }
    }

    /// Reads a body that ends with its connection.
    static var untilClose: BodyDecoder { BodyDecoder(.bytes(.max)) }

    var isComplete: Bool { state == .done }

    /// How many of the next bytes are content, without framing between them.
    var contentAhead: Int {
        switch state {
        case .data(let remaining), .chunk(let remaining): remaining
        case .chunkSize, .chunkEnd, .trailers, .done: 0
        }
    }

    /// Counts `count` bytes of `contentAhead` that were read elsewhere.
    mutating func pass(_ count: Int) {
        switch state {
        case .data(.max): break
        case .data(let remaining):
            state = count < remaining ? .data(remaining: remaining - count) : .done
        case .chunk(let remaining):
            state = count < remaining ? .chunk(remaining: remaining - count) : .chunkEnd
        case .chunkSize, .chunkEnd, .trailers, .done: break
        }
    }

    mutating func takeBody() -> [UInt8] {
        defer { body = [] }
        return body
    }

    /// Continues to read.
    ///
    /// - Returns: how many of `bytes` were consumed; hand in the rest again, with more behind it.
    mutating func advance(
        _ bytes: borrowing Span<UInt8>,
        _ limits: HTTPLimits
    ) throws(HTTPFault) -> Int {
        var consumed = 0
        while true {
            let rest = bytes.extracting(consumed..<bytes.count)
            // `nil` if the step needs more bytes.
            let step: Int?
            switch state {
            case .data, .chunk: step = readContent(rest)
            case .chunkSize: step = try readChunkSize(rest, limits)
            case .chunkEnd: step = try readChunkEnd(rest, limits)
            case .trailers: step = try readTrailer(rest, limits)
            case .done: return consumed
            }
            guard let step else { return consumed }
            consumed += step
        }
    }

    private mutating func readContent(_ bytes: borrowing Span<UInt8>) -> Int? {
        guard !bytes.isEmpty else { return nil }
        let count = min(contentAhead, bytes.count)
        if !drops { body.append(contentsOf: bytes.extracting(first: count)) }
        pass(count)
        return count
    }

    private mutating func readChunkSize(
        _ bytes: borrowing Span<UInt8>,
        _ limits: HTTPLimits
    ) throws(HTTPFault) -> Int? {
        switch scanner.next(in: bytes, limit: limits.chunkLineBytes, isLenient: limits.isLenient) {
        case .more: return nil
        case .tooLong: throw .badRequest(.chunkOverhead)
        case .flaw(let flaw): throw .badRequest(flaw)
        case .line(let line):
            let count: Int = endLine()
            overhead += count
            let excess: Int = overhead - limits.chunkOverheadBytes
            guard excess <= 0 || excess / Self.shortestChunkLine <= total else {
                throw .badRequest(.chunkOverhead)
            }
            let size = try Self.chunkSize(bytes, line, limits)
            guard size <= limits.bodyBytes - total else {
                throw .bodyTooLarge(limit: limits.bodyBytes)
            }
            total += size
            state = size == 0 ? .trailers : .chunk(remaining: size)
            return count
        }
    }

    /// Returns the bytes of the line that was found, with its end.
    private mutating func endLine() -> Int { exchange(&scanner, with: LineScanner()).lineStart }

    /// Parses hexadecimal digits, and ignores an extension behind them.
    private static func chunkSize(
        _ bytes: borrowing Span<UInt8>,
        _ line: Range<Int>,
        _ limits: HTTPLimits
    ) throws(HTTPFault) -> Int {
        var size = 0
        var index = line.lowerBound
        while index < line.upperBound, let digit = bytes[index].hexDigit {
            guard size <= Int.max >> 4 else { throw .badRequest(.chunkSize) }
            size = size << 4 | Int(digit)
            index += 1
        }
        var rest: Range<Int> = index..<line.upperBound
        if limits.isLenient { rest = bytes.trimmed(rest) }
        guard index > line.lowerBound, rest.isEmpty || bytes[rest.lowerBound] == UInt8(ascii: ";")
        else { throw .badRequest(.chunkSize) }
        return size
    }

    private mutating func readChunkEnd(_ bytes: borrowing Span<UInt8>, _ limits: HTTPLimits)
        throws(HTTPFault) -> Int?
    {
        switch scanner.next(in: bytes, limit: 0, isLenient: limits.isLenient) {
        case .more: return nil
        case .tooLong, .flaw: throw .badRequest(.chunkEnd)
        case .line:
            state = .chunkSize
            return endLine()
        }
    }

    /// Validates a trailer, which never becomes a field of the head.
    private mutating func readTrailer(
        _ bytes: borrowing Span<UInt8>,
        _ limits: HTTPLimits
    ) throws(HTTPFault) -> Int? {
        let room: Int = max(0, limits.fieldBytes - trailerBytes)
        switch scanner.next(in: bytes, limit: room, isLenient: limits.isLenient) {
        case .more: return nil
        case .tooLong: throw .fieldsTooLarge(limit: limits.fieldBytes)
        case .flaw(let flaw): throw .badRequest(flaw)
        case .line(let line):
            let count: Int = endLine()
            trailerBytes += count
            guard !line.isEmpty else {
                state = .done
                return count
            }
            guard trailerBytes <= limits.fieldBytes else {
                throw .fieldsTooLarge(limit: limits.fieldBytes)
            }
            trailerFields += 1
            guard trailerFields <= limits.fields else {
                throw .tooManyFields(limit: limits.fields)
            }
            let field = try FieldLine(bytes, line, colon: bytes.colon(in: line))
            guard keepsTrailers else { return count }
            trailers.append(
                name: bytes.extracting(field.name),
                value: bytes.extracting(field.value)
            )
            return count
        }
    }
}

/// How the end of a body is found (RFC 9112 §6.3).
package enum BodyLength: BitwiseCopyable, Hashable, Sendable {
    /// There is no content.
    case none
    /// `Content-Length`; a parser gives `none` for zero.
    case bytes(Int)
    /// `Transfer-Encoding: chunked`.
    case chunked

    /// The number of bytes, if known.
    package var count: Int? {
        switch self {
        case .none: 0
        case .bytes(let count): count
        case .chunked: nil
        }
    }
}

/// The next part of a request's body, read with `ServerConnection.nextPiece`.
package enum BodyPiece: Equatable, Sendable {
    case content([UInt8])
    case end(trailers: HeaderFields)
    /// The body is malformed or late: respond with the reason, unless a response has begun.
    case failed(HTTPFault)
}
