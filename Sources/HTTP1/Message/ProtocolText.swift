// SPDX-License-Identifier: Apache-2.0

/// Splits the text of headers and targets at the bytes of ASCII separators.
///
/// `Gateway` uses these instead of the functions of `String`, which compare whole characters: there
/// a separator beside U+0600 or a combining mark is part of another character, and is not found.
extension StringProtocol {
    /// The parts between the separators, also the empty ones.
    package func parts(separatedBy separator: Unicode.Scalar) -> [String] {
        utf8.split(separator: UInt8(ascii: separator), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
    }

    /// The text up to the first separator; all of it if it has no separator.
    package func part(before separator: Unicode.Scalar) -> String {
        String(decoding: utf8.prefix { $0 != UInt8(ascii: separator) }, as: UTF8.self)
    }

    /// The text without spaces and tabs at its ends (OWS, RFC 9110 §5.6.3).
    package var withoutOuterSpace: String {
        var bytes: ArraySlice<UInt8> = Array(utf8).drop { $0 == ASCII.space || $0 == ASCII.tab }
        while bytes.last == ASCII.space || bytes.last == ASCII.tab { bytes.removeLast() }
        return String(decoding: bytes, as: UTF8.self)
    }
}
