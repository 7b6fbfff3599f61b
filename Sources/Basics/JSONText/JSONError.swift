// SPDX-License-Identifier: Apache-2.0

/// Why a text is not valid JSON, and the offset of the fault.
package enum JSONError: Error, Equatable, Sendable {
    case unexpectedEnd
    case unexpectedByte(UInt8, at: Int)
    case controlCharacter(at: Int)
    case invalidEscape(at: Int)
    case loneSurrogate(at: Int)
    case invalidUTF8(at: Int)
    case invalidNumber(at: Int)
    case duplicateKey(String, at: Int)
    case tooDeep(limit: Int, at: Int)
    case trailingBytes(at: Int)
}

extension JSONError: CustomStringConvertible {
    /// The explanation for people, without a full stop.
    package var description: String {
        switch self {
        case .unexpectedEnd: "it ends too early"
        case .unexpectedByte(let byte, let offset):
            "there is an unexpected \(Self.shown(byte)) at byte \(offset)"
        case .controlCharacter(let offset):
            "there is an unescaped control character at byte \(offset)"
        case .invalidEscape(let offset): "there is an invalid escape at byte \(offset)"
        case .loneSurrogate(let offset):
            "there is half of a surrogate pair at byte \(offset)"
        case .invalidUTF8(let offset): "there is invalid UTF-8 in the string at byte \(offset)"
        case .invalidNumber(let offset): "there is an invalid number at byte \(offset)"
        case .duplicateKey(let key, let offset):
            "the key \"\(PrintableText.escaping(key))\" is repeated at byte \(offset)"
        case .tooDeep(let limit, let offset):
            "it is nested deeper than \(limit) levels at byte \(offset)"
        case .trailingBytes(let offset): "there is more text after the value, at byte \(offset)"
        }
    }

    private static func shown(_ byte: UInt8) -> String {
        guard byte > 0x20, byte < 0x7F else { return "byte 0x" + String(byte, radix: 16) }
        return "'" + String(UnicodeScalar(byte)) + "'"
    }
}

extension JSONError {
    /// The same error, with its offset counted from the byte at `origin`.
    package func relative(to origin: Int) -> JSONError {
        switch self {
        case .unexpectedEnd: .unexpectedEnd
        case .unexpectedByte(let byte, let offset): .unexpectedByte(byte, at: offset - origin)
        case .controlCharacter(let offset): .controlCharacter(at: offset - origin)
        case .invalidEscape(let offset): .invalidEscape(at: offset - origin)
        case .loneSurrogate(let offset): .loneSurrogate(at: offset - origin)
        case .invalidUTF8(let offset): .invalidUTF8(at: offset - origin)
        case .invalidNumber(let offset): .invalidNumber(at: offset - origin)
        case .duplicateKey(let key, let offset): .duplicateKey(key, at: offset - origin)
        case .tooDeep(let limit, let offset): .tooDeep(limit: limit, at: offset - origin)
        case .trailingBytes(let offset): .trailingBytes(at: offset - origin)
        }
    }
}
