// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// Path normalisation: a path as the most lenient server reads it.
///
/// Such a server decodes more than once, takes a backslash for a slash, drops parameters after a
/// semicolon, and skips empty segments.
struct LoosePath: Equatable, Sendable {
    /// How many layers of percent-encoding a path may have.
    private static let layers: Int = 4
    private static let dot = UInt8(ascii: ".")

    private var segments: [ArraySlice<UInt8>] = []

    /// False for most paths, which then need no second reading.
    static func mayDiffer(from path: String) -> Bool {
        var last: UInt8 = 0
        for byte in path.utf8 {
            switch Unicode.Scalar(byte) {
            case "%", "\\", ";": return true
            case "/", ".": if last == UInt8(ascii: "/") { return true }
            default: break
            }
            last = byte
        }
        return false
    }

    /// `nil` if the path could lead upwards; browsers resolve `..` before they ask.
    init?(_ path: String) {
        guard let bytes = Self.decodedFully(Array(path.utf8)) else { return nil }
        for segment in bytes.split(whereSeparator: { "/\\".utf8.contains($0) }) {
            let name: ArraySlice<UInt8> = segment.prefix { !";?#\0".utf8.contains($0) }
            // Some servers drop spaces and control characters.
            let visible: [UInt8] = name.filter { $0 > UInt8(ascii: " ") }
            guard visible != [Self.dot, Self.dot] else { return nil }
            if !visible.isEmpty, visible != [Self.dot] { segments.append(name) }
        }
    }

    var lowercased: LoosePath {
        var lower: LoosePath = self
        lower.segments = segments.map { $0.map { 0x41...0x5A ~= $0 ? $0 | 0x20 : $0 }[...] }
        return lower
    }

    var firstName: ArraySlice<UInt8>? { segments.first }

    func isBelow(_ prefix: LoosePath) -> Bool { segments.starts(with: prefix.segments) }

    /// Whether the path begins with the bytes of `prefix`, also within a segment.
    func begins(withTextOf prefix: String) -> Bool {
        let slash: [UInt8] = [UInt8(ascii: "/")]
        let wanted: [ArraySlice<UInt8>] = LoosePath(prefix)?.segments ?? []
        return segments.joined(separator: slash).starts(with: wanted.joined(separator: slash))
    }

    /// Whether the last segment of `prefix` goes on with a dot, as `/admin` does in `/admin.html`.
    func addsSuffix(to prefix: LoosePath) -> Bool {
        guard let last = prefix.segments.last, segments.count >= prefix.segments.count else {
            return false
        }
        let own: ArraySlice<UInt8> = segments[prefix.segments.count - 1]
        return own.starts(with: last) && own.dropFirst(last.count).first == Self.dot
            && segments.starts(with: prefix.segments.dropLast())
    }

    /// `/admin` for `/admin.html`.
    var withoutHTML: LoosePath? {
        let suffix = [UInt8](".html".utf8)
        guard let last = segments.last, last.count > suffix.count,
            last.suffix(suffix.count).elementsEqual(suffix)
        else { return nil }
        var page: LoosePath = self
        page.segments[segments.count - 1] = last.dropLast(suffix.count)
        return page
    }

    private static func decodedFully(_ path: [UInt8]) -> [UInt8]? {
        var bytes: [UInt8] = path
        for _ in 0...layers {
            let next: [UInt8] = decoded(bytes)
            if next.count == bytes.count { return hidesASCII(bytes) ? nil : bytes }
            bytes = next
        }
        return nil
    }

    /// Whether there is overlong UTF-8 or an escape like `%u002e`, which old servers decode.
    private static func hidesASCII(_ bytes: [UInt8]) -> Bool {
        bytes.indices.dropLast().contains { index in
            switch (bytes[index], bytes[index + 1]) {
            case (0xC0...0xC1, 0x80...0xBF), (0xE0, 0x80...0x81), (0xF0, 0x80): true
            case (0x25, 0x55), (0x25, 0x75): bytes[(index + 2)...].starts(with: "00".utf8)
            default: false
            }
        }
    }

    /// Decodes one layer; a percent sign without digits stays.
    private static func decoded(_ bytes: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count)
        var decoder = PercentDecoder(bytes)
        while let (byte, _) = decoder.next() { result.append(byte) }
        return result
    }
}
