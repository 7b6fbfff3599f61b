// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// The file that a request's path names below a folder.
///
/// The path is decoded once. No name may begin with a dot, so none is `..`, and none leads upwards.
struct FolderPath: Equatable, Sendable {
    enum Refusal: Error, Equatable {
        /// A broken escape, or NUL.
        case malformed
        /// A hidden name, a slash within a name, or more than `limitBytes`.
        case absent
    }

    /// The most bytes of a decoded path.
    static let limitBytes: Int = 2_048
    static let slash = UInt8(ascii: "/")
    private static let dot = UInt8(ascii: ".")
    private static let unknown = UInt8(ascii: "?")
    private static let index = [UInt8]("index.html".utf8)
    private static let html = [UInt8](".html".utf8)
    private static let wellKnown = [UInt8](".well-known".utf8)

    /// The names with one slash between two of them; never empty.
    private(set) var bytes: [UInt8] = []
    /// Whether the path ends in a slash, for which `bytes` end in `index.html`.
    private(set) var isIndex: Bool = false
    /// Whether a name is `.well-known`, which programs ask for.
    private(set) var isWellKnown: Bool = false
    private var nameStart: Int = 0

    /// `path` is percent-encoded, and has no query.
    init(_ path: String) throws(Refusal) {
        guard path.utf8.first == Self.slash else { throw .malformed }
        var input = PercentDecoder(Array(path.utf8))
        bytes.reserveCapacity(min(path.utf8.count, Self.limitBytes) + Self.index.count)
        while let (byte, spelling) = input.next() {
            if byte == Self.slash, spelling == .plain {
                guard bytes.count > nameStart else { continue }
                try checkName()
                bytes.append(byte)
                nameStart = bytes.count
                continue
            }
            guard byte != 0, spelling != .malformed else { throw .malformed }
            guard byte != Self.slash, bytes.count < Self.limitBytes else { throw .absent }
            bytes.append(byte)
        }
        isIndex = bytes.count == nameStart
        if isIndex { bytes += Self.index } else { try checkName() }
    }

    private mutating func checkName() throws(Refusal) {
        guard bytes[nameStart] == Self.dot else { return }
        guard bytes[nameStart...].elementsEqual(Self.wellKnown) else { throw .absent }
        isWellKnown = true
    }

    /// The `index.html` of the folder that this path names.
    var index: FolderPath {
        var index: FolderPath = self
        index.bytes += [Self.slash] + Self.index
        (index.isIndex, index.nameStart) = (true, bytes.count + 1)
        return index
    }

    /// `about.html` for `about`; `nil` if the name has that suffix already, or would be hidden.
    var page: FolderPath? {
        guard bytes[nameStart] != Self.dot, !bytes.reversed().starts(with: Self.html.reversed())
        else { return nil }
        return adding(Self.html)
    }

    /// The name of a file with a further suffix.
    func adding(_ suffix: [UInt8]) -> FolderPath {
        var longer: FolderPath = self
        longer.bytes += suffix
        return longer
    }

    /// The beginning of the path for a message; any visitor may have chosen it.
    var text: String {
        let shown: [UInt8] = bytes.prefix(200).map { (32..<127).contains($0) ? $0 : Self.unknown }
        return String(decoding: shown, as: UTF8.self)
    }

    /// What follows the last dot of the last name; `nil` without a dot.
    var suffix: ArraySlice<UInt8>? {
        bytes[nameStart...].lastIndex(of: Self.dot).map { bytes[($0 + 1)...] }
    }

    /// Adds the last slash to a path; a browser cannot take the result for another host.
    static func withLastSlash(_ path: String) -> String {
        var result: [UInt8] = [slash]
        for name in path.utf8.split(separator: slash) {
            for byte in name {
                if byte == UInt8(ascii: "\\") { result += "%5C".utf8 } else { result.append(byte) }
            }
            result.append(slash)
        }
        return String(decoding: result, as: UTF8.self)
    }
}
