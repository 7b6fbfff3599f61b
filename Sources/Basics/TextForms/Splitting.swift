// SPDX-License-Identifier: Apache-2.0

/// Splits text at the bytes of ASCII separators: headers, targets, settings and files.
///
/// The functions of `String` compare whole characters. They miss the line feed of CRLF, and a
/// separator beside U+0600 or a combining mark.
extension StringProtocol {
    /// The parts between the separators, also the empty ones.
    ///
    /// The last of `count` parts has the rest of the text.
    @specialized(where Self == String)
    package func parts(separatedBy separator: Unicode.Scalar, atMost count: Int = .max) -> [String]
    {
        utf8.split(
            separator: UInt8(ascii: separator),
            maxSplits: count - 1,
            omittingEmptySubsequences: false
        )
        .map { String(decoding: $0, as: UTF8.self) }
    }

    /// The text up to the first separator; all of it if it has no separator.
    @specialized(where Self == String)
    package func part(before separator: Unicode.Scalar) -> String {
        String(decoding: utf8.prefix { $0 != UInt8(ascii: separator) }, as: UTF8.self)
    }

    /// The lines without their LF or CRLF; the last one is empty if the text ends with a line.
    package var textLines: [String] {
        var lines = parts(separatedBy: "\n")
        for index in lines.indices.dropLast() where lines[index].unicodeScalars.last == "\r" {
            lines[index].unicodeScalars.removeLast()
        }
        return lines
    }
}

// MARK: Trimming

extension BidirectionalCollection {
    /// Removes the elements that match from both ends.
    @inlinable
    package func trimmed(where matches: (Element) -> Bool) -> SubSequence {
        var rest = drop(while: matches)
        while let last = rest.last, matches(last) { rest.removeLast() }
        return rest
    }
}

extension StringProtocol {
    /// The text without Unicode's white space at its ends, for what people type.
    package var trimmed: String { String(trimmed(where: \.isWhitespace)) }

    /// The text with a full stop, unless it ends like a sentence, as another program's words may.
    package var asSentence: String { last.map(".?!".contains) == true ? String(self) : "\(self)." }

    /// The text without spaces and tabs at its ends, for headers (OWS, RFC 9110 §5.6.3).
    package var withoutOuterSpace: String {
        String(decoding: Array(utf8).trimmed { $0 == 0x20 || $0 == 0x09 }, as: UTF8.self)
    }
}

extension [UInt8] {
    /// Compares this secret in constant time: the duration reveals only the candidate's length.
    package func equalsInConstantTime(_ candidate: ArraySlice<UInt8>) -> Bool {
        var difference: UInt8 = candidate.count == count ? 0 : 1
        for index in indices {
            let other: Int = candidate.startIndex + index
            difference |= self[index] ^ (other < candidate.endIndex ? candidate[other] : 0)
        }
        return difference == 0
    }
}

extension String {
    /// Compares byte by byte; `==` would take names that only look alike for the same.
    package func hasSameBytes(as other: String) -> Bool {
        var ours = self
        var theirs = other
        return ours.withUTF8 { ours in
            theirs.withUTF8 { ours.count == $0.count && ours.elementsEqual($0) }
        }
    }
}

extension [UInt8] {
    /// The bytes without ASCII's white space at their ends, for the content of files.
    package var trimmed: ArraySlice<UInt8> { trimmed { $0 == 0x20 || 0x09...0x0D ~= $0 } }
}
