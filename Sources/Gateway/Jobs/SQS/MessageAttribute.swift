// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import TextForms

/// A typed value beside the body of a message.
package struct MessageAttribute: Equatable, Sendable {
    package let name: String
    /// `String`, `Number` or `Binary`, and perhaps a dot and a label.
    package let type: String
    package let value: [UInt8]

    var isBinary: Bool { type.part(before: ".") == "Binary" }
    /// The bytes that count towards the size of a message.
    var size: Int { name.utf8.count + type.utf8.count + value.count }

    init(name: String, type: String = "String", value: [UInt8]) {
        self.name = name
        self.type = type
        self.value = value
    }

    /// Reads one value of `MessageAttributes`.
    init(name: String, from fields: consuming SQSParameters) throws(SQSError) {
        func refusal(_ rule: String) -> SQSError {
            .invalid("The message attribute \(name.excerpt) must \(rule).")
        }
        let lower: String = name.lowercased()
        guard QueueName.isValidAttribute(name), !name.parts(separatedBy: ".").contains(""),
            !lower.hasPrefix("aws."), !lower.hasPrefix("amazon.")
        else {
            throw refusal(
                "have a name of 1 to 256 letters, digits, hyphens, underscores and single inner "
                    + "dots, which does not begin with AWS. or Amazon."
            )
        }
        let type: String = try fields.text("DataType") ?? ""
        let base: String = type.part(before: ".")
        guard ["String", "Number", "Binary"].contains(base), type.utf8.count <= 256 else {
            throw refusal("have the DataType String, Number or Binary, with a label after a dot")
        }
        let text: [UInt8]? = try fields.bytes("StringValue")
        let binary: [UInt8]? = try fields.bytes("BinaryValue")
        let lists: Int =
            try fields.list("StringListValues").count + fields.list("BinaryListValues").count
        try fields.finish()
        let isBinary: Bool = base == "Binary"
        guard lists == 0, (isBinary ? text : binary)?.isEmpty != false,
            let value = isBinary ? binary.flatMap(Base64.decode(digits:)) : text, !value.isEmpty
        else {
            throw refusal("have one \(isBinary ? "BinaryValue" : "StringValue") that is not empty")
        }
        guard isBinary || value.isMessageText, Array(type.utf8).isMessageText else {
            throw refusal("have only characters that XML allows")
        }
        guard base != "Number" || Self.isNumber(value) else { throw refusal("be a number") }
        self.init(name: name, type: type, value: value)
    }

    private static func isNumber(_ text: [UInt8]) -> Bool {
        text.allSatisfy("0123456789+-.eE".utf8.contains)
            && Double(String(decoding: text, as: UTF8.self))?.isFinite == true
    }

    /// Whether one of a poll's `MessageAttributeNames` asks for this attribute.
    func isNamed(by pattern: String) -> Bool {
        if pattern == "All" || pattern == ".*" || pattern == "*" { return true }
        return pattern.hasSuffix(".*") ? name.hasPrefix(pattern.dropLast(2)) : name == pattern
    }
}

/// A job's attributes are texts, so one more of them lists the types that are not `String`.
extension [MessageAttribute] {
    /// No message attribute may begin with `AWS.`.
    private static let typesName: String = "AWS.DataTypes"
    static let traceName: String = "AWS.TraceHeader"

    /// Sorted by name; a job from the HTTP API may have any texts, which stay texts in doubt.
    init(ofJob attributes: [String: String]) {
        var types = attributes[Self.typesName].flatMap {
            try? SQSParameters(parsing: .init($0.utf8))
        }
        self = attributes.filter { $0.key != Self.typesName && $0.key != Self.traceName }
            .sorted(by: <).map { name, text in
                let plain = MessageAttribute(name: name, value: .init(text.utf8))
                guard let type = try? types?.text(name) else { return plain }
                let typed = MessageAttribute(name: name, type: type, value: plain.value)
                guard typed.isBinary else { return typed }
                return Base64.decode(text).map { .init(name: name, type: type, value: $0) } ?? plain
            }
    }

    var ofJob: [String: String] {
        var texts: [String: String] = [:]
        for attribute in self {
            texts[attribute.name] =
                attribute.isBinary
                ? Base64.encode(attribute.value) : String(decoding: attribute.value, as: UTF8.self)
        }
        guard contains(where: { $0.type != "String" }) else { return texts }
        var types = JSONWriter()
        types.openObject()
        for attribute in self where attribute.type != "String" {
            types.key(attribute.name)
            types.string(attribute.type)
        }
        types.closeObject()
        texts[Self.typesName] = String(decoding: types.bytes, as: UTF8.self)
        return texts
    }

    /// The bytes whose MD5 sum SDKs check: by name, each text after its length in four bytes.
    package var digestInput: [UInt8] {
        var bytes: [UInt8] = []
        func add(_ part: some Collection<UInt8>) {
            Swift.withUnsafeBytes(of: UInt32(part.count).bigEndian) { bytes += $0 }
            bytes += part
        }
        for attribute in sorted(by: { $0.name < $1.name }) {
            add(attribute.name.utf8)
            add(attribute.type.utf8)
            bytes.append(attribute.isBinary ? 2 : 1)
            add(attribute.value)
        }
        return bytes
    }
}

extension [UInt8] {
    /// Whether this UTF-8 has only the characters of XML 1.0, as SQS demands.
    var isMessageText: Bool {
        for index in indices {
            let byte: UInt8 = self[index]
            if byte < 0x20, byte != 0x09, byte != 0x0A, byte != 0x0D { return false }
            // U+FFFE and U+FFFF.
            if byte >= 0xBE, index >= 2, self[index - 1] == 0xBF, self[index - 2] == 0xEF {
                return false
            }
        }
        return true
    }
}
