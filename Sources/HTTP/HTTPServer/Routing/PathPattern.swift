// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// The pattern of a route's path, such as `/members/{name}`.
struct PathPattern: Equatable, Sendable {
    private enum Segment: Equatable, Sendable {
        case literal(String)
        case parameter(String)
        /// Matches the rest of the path, percent-encoded.
        case rest(String)
    }

    private let segments: [Segment]
    private let hasRest: Bool

    /// Parses `text`, which must begin with a slash.
    init(_ text: String) {
        precondition(text.utf8.first == UInt8(ascii: "/"), "\(text) is no path")
        segments = Self.parts(of: text).map(\.raw).map { segment in
            guard segment.first == "{", segment.last == "}" else {
                return .literal(segment)
            }
            let name = segment.dropFirst().dropLast()
            return name.hasSuffix("...")
                ? .rest(String(name.dropLast(3))) : .parameter(String(name))
        }
        if case .rest = segments.last { hasRest = true } else { hasRest = false }
    }

    var isLiteral: Bool {
        segments.allSatisfy { segment in
            if case .literal = segment { true } else { false }
        }
    }

    /// The first segment; `nil` if it is a parameter.
    fileprivate var firstLiteral: String? {
        if case .literal(let literal) = segments.first { literal } else { nil }
    }

    /// A segment of a request's path.
    struct Part {
        /// The percent-encoded segment.
        let raw: String
        /// The decoded segment; `nil` if it is malformed.
        let text: String?
    }

    /// Splits a path, which must begin with a slash.
    static func parts(of path: String) -> [Part] {
        var path: String = path
        return path.withUTF8 { bytes in
            bytes.dropFirst().split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
                .map {
                    let raw = String(decoding: UnsafeBufferPointer(rebasing: $0), as: UTF8.self)
                    let isPlain: Bool = !$0.contains(UInt8(ascii: "%"))
                    return Part(
                        raw: raw,
                        text: isPlain ? raw : PercentDecoding.decode(raw[...].utf8)
                    )
                }
        }
    }

    /// The decoded parameters; `nil` if the path does not match.
    func match(_ path: [Part]) -> [String: String]? {
        guard path.count == segments.count || (hasRest && path.count > segments.count) else {
            return nil
        }
        // Literals come first, so that a pattern that does not match allocates nothing.
        for case (let index, .literal(let literal)) in segments.enumerated() {
            guard path[index].text == literal else { return nil }
        }
        var parameters: [String: String] = [:]
        for (index, segment) in segments.enumerated() {
            switch segment {
            case .literal: break
            case .parameter(let name):
                guard let text = path[index].text, !text.isEmpty else { return nil }
                parameters[name] = text
            case .rest(let name):
                parameters[name] = path[index...].map(\.raw).joined(separator: "/")
            }
        }
        return parameters
    }
}

/// Finds patterns by the first segment of a path, so that a router tries only a few.
struct PatternIndex: Sendable {
    /// The positions of the patterns that accept each first segment, in ascending order.
    private var byFirstSegment: [String: [Int]] = [:]
    /// The positions of the patterns that begin with a parameter.
    private var forAnySegment: [Int] = []

    init(_ patterns: [PathPattern]) {
        for (position, pattern) in patterns.enumerated() {
            if let literal = pattern.firstLiteral {
                byFirstSegment[literal, default: forAnySegment].append(position)
            } else {
                forAnySegment.append(position)
                byFirstSegment = byFirstSegment.mapValues { $0 + [position] }
            }
        }
    }

    /// The positions of the patterns to try, in ascending order.
    func candidates(for path: [PathPattern.Part]) -> [Int] {
        path.first?.text.flatMap { byFirstSegment[$0] } ?? forAnySegment
    }
}

/// Strict percent-decoding (RFC 3986 §2.1).
enum PercentDecoding {
    /// Decodes `raw`; `nil` if a percent sign has no two hexadecimal digits behind it, or the
    /// decoded bytes are not UTF-8.
    static func decode(_ raw: Substring.UTF8View, plusIsSpace: Bool = false) -> String? {
        guard raw.contains(where: { $0 == percent || (plusIsSpace && $0 == plus) }) else {
            return String(Substring(raw))
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(raw.count)
        var decoder = PercentDecoder(Array(raw))
        while let (byte, spelling) = decoder.next() {
            guard spelling != .malformed else { return nil }
            let isSpace = plusIsSpace && byte == plus && spelling == .plain
            bytes.append(isSpace ? UInt8(ascii: " ") : byte)
        }
        return String(validating: bytes, as: UTF8.self)
    }

    private static let percent = UInt8(ascii: "%")
    private static let plus = UInt8(ascii: "+")
}

/// The parameters of a query, in order and percent-decoded, where `+` stands for a space.
package struct Query: Equatable, Sendable {
    package private(set) var pairs: [Pair]

    /// A name and its value, which is empty without an equals sign.
    package struct Pair: Equatable, Sendable {
        package let name: String
        package let value: String
    }

    package init(_ pairs: [Pair] = []) { self.pairs = pairs }

    /// Parses a query without its question mark; `nil` if `PercentDecoding` refuses a part of it.
    package init?(parsing raw: String) {
        pairs = []
        for part in raw.utf8.split(separator: UInt8(ascii: "&")) {
            let sides = part.split(
                separator: UInt8(ascii: "="),
                maxSplits: 1,
                omittingEmptySubsequences: false
            )
            let value = sides.count == 2 ? sides[1] : Substring().utf8
            guard let name = PercentDecoding.decode(sides[0], plusIsSpace: true),
                let value = PercentDecoding.decode(value, plusIsSpace: true)
            else { return nil }
            pairs.append(Pair(name: name, value: value))
        }
    }

    package var isEmpty: Bool { pairs.isEmpty }

    /// The value of the first parameter called `name`.
    package func first(_ name: String) -> String? {
        pairs.first { $0.name == name }?.value
    }

    /// The values of all parameters called `name`, in order.
    package func all(_ name: String) -> [String] {
        pairs.lazy.filter { $0.name == name }.map(\.value)
    }

    /// The names in order, with repetitions.
    package var names: [String] { pairs.map(\.name) }
}
