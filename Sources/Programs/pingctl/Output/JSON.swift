// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import JSONText
import TextForms

/// Cuts JSON into lines without decoding it, so that no digit of it changes.
enum JSONElements {
    /// The same JSON without the white space between its tokens.
    static func compact(_ json: [UInt8]) -> [UInt8] { JSONReader(json).compact(json.indices) }

    /// The elements of the array under `key` of the outermost object, compact; `nil` without one.
    static func elements(of key: String, in json: [UInt8]) -> [[UInt8]]? {
        var reader = JSONReader(json, dialect: .lenient, maximumDepth: 1_000)
        do {
            try reader.enterObject()
            while let name = try reader.nextKey() {
                guard name == key else {
                    try reader.skip()
                    continue
                }
                try reader.enterArray()
                var elements: [[UInt8]] = []
                while try reader.nextElement() {
                    let range = try reader.skip()
                    elements.append(reader.compact(range))
                }
                return elements
            }
        } catch {}
        return nil
    }

    /// The same elements as printable ndjson.
    static func lines(of key: String, in json: [UInt8]) -> [UInt8] {
        var lines: [UInt8] = []
        lines.reserveCapacity(json.count)
        for element in elements(of: key, in: json) ?? [] {
            lines += element
            lines.append(0x0A)
        }
        return printable(lines)
    }

    /// The same value, with `\u` escapes for control characters beyond ASCII and invisible ones.
    ///
    /// JSON has such characters only within strings, where the escape means the same.
    static func printable(_ json: [UInt8]) -> [UInt8] {
        guard json.contains(where: { $0 >= 0x7F }) else { return json }
        var text = ""
        for scalar in String(decoding: json, as: UTF8.self).unicodeScalars {
            guard scalar.value >= 0x7F, PrintableText.isUnsafe(scalar) else {
                text.unicodeScalars.append(scalar)
                continue
            }
            for unit in scalar.utf16 {
                text += "\\u" + unit.hexadecimal(digits: 4)
            }
        }
        return Array(text.utf8)
    }

    /// Whether the text is one JSON value, so that it may be pasted into a request as it is.
    static func isValue(_ text: String) -> Bool {
        (try? JSONDecoder().decode(JSONTree.self, from: Data(text.utf8))) != nil
    }
}

extension JSONTree {
    /// For people: strings without quotation marks, objects as `{key=value}`.
    var plainText: String {
        if case .object(let members) = self {
            let pairs: [String] = members.map { "\($0.key)=\($0.value.plainText)" }
            return "{" + pairs.joined(separator: ",") + "}"
        }
        guard let elements else { return text ?? "null" }
        return "[" + elements.map(\.plainText).joined(separator: ",") + "]"
    }
}

extension JSONWriter {
    /// The text of one object, whose members `write` adds.
    static func object(_ write: (inout JSONWriter) -> Void) -> [UInt8] {
        var json = JSONWriter()
        json.object(write)
        return json.bytes
    }

    mutating func object(_ write: (inout JSONWriter) -> Void) {
        openObject()
        write(&self)
        closeObject()
    }

    /// A member in milliseconds, to the microsecond.
    mutating func member(_ name: StaticString, _ time: Duration) {
        key(name)
        thousandths(UInt64(max(0, (time / .microseconds(1)).rounded())))
    }

    /// A member that is an array; `write` adds one value for each item.
    mutating func member<Item>(
        _ name: StaticString,
        _ items: [Item],
        _ write: (inout JSONWriter, Item) -> Void
    ) {
        key(name)
        openArray()
        for item in items { write(&self, item) }
        closeArray()
    }
}

/// Times as people compare them.
enum Milliseconds {
    /// With two places, as in `1.24`.
    static func text(_ duration: Duration) -> String {
        let hundredths = Int64((duration / .microseconds(10)).rounded())
        let rest = hundredths % 100
        return "\(hundredths / 100).\(rest < 10 ? "0" : "")\(rest)"
    }
}
