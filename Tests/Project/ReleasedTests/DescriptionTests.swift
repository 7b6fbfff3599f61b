// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// A client that was written for the last release's `openapi.yaml` finds everything in today's.
///
/// `scripts/soak --api` asks a running node whether it behaves as that description says.
@Suite(.scoped) struct DescriptionTests {
    private static let records =
        FileManager.default.subpaths(atPath: Released.folder.path)?
        .filter { $0.hasPrefix("openapi") } ?? []
    private static let present = Result {
        let file = Released.root.appending(path: "openapi.yaml")
        return APIPromises(try YAMLTree.read(Data(contentsOf: file))).lines
    }

    @Test func `the description of the last release is found, and no other`() {
        #expect(Self.records.count == 1)
    }

    @Test(arguments: records)
    func `every path, parameter, status, property and value that was released is described`(
        record: String
    ) throws {
        let released = APIPromises(try YAMLTree.read(Released.data(record))).lines
        #expect(released.count > 1_000)
        for line in try Released.promised(released.subtracting(Self.present.get())).sorted() {
            Issue.record("openapi.yaml says no longer: \(line)")
        }
    }
}

/// What a description of an API promises to clients, a line for each promise.
///
/// The form does not count: a schema may stand where it is used or be referred to, and several may
/// be one. Bounds and patterns do not count either, since they may widen.
struct APIPromises {
    /// The schemas of what events tell, which no operation refers to.
    private static let eventData = [
        "MemberEvent", "Message", "Receipt", "Gap", "UserEvent", "ServiceEvent",
    ]

    private(set) var lines: Set<String> = []
    private let components: [String: Any]

    init(_ description: Any) {
        let root = description as? [String: Any] ?? [:]
        components = root["components"] as? [String: Any] ?? [:]
        for (path, item) in root["paths"] as? [String: [String: Any]] ?? [:] {
            let shared = item["parameters"] as? [Any] ?? []
            for (method, operation) in item {
                guard let operation = operation as? [String: Any] else { continue }
                addOperation(operation, shared, at: "\(method) \(path)")
            }
        }
        let schemas = components["schemas"] as? [String: Any] ?? [:]
        for name in Self.eventData { addSchema(schemas[name], at: name, isSent: false) }
    }

    private mutating func addOperation(
        _ operation: [String: Any],
        _ shared: [Any],
        at place: String
    ) {
        lines.insert("\(place): \(operation["operationId"] ?? "")")
        for parameter in shared + (operation["parameters"] as? [Any] ?? []) {
            let parameter = resolved(parameter)
            let name = "\(place) \(parameter["in"] ?? "") \(parameter["name"] ?? "")"
            lines.insert(name)
            if parameter["required"] == nil { lines.insert("\(name) may be left out") }
            addValues(of: parameter["schema"], at: name)
        }
        addContent(resolved(operation["requestBody"]), at: "\(place) body", isSent: true)
        for (status, response) in operation["responses"] as? [String: Any] ?? [:] {
            let response = resolved(response)
            lines.insert("\(place) \(status)")
            for name in (response["headers"] as? [String: Any] ?? [:]).keys {
                lines.insert("\(place) \(status) has \(name)")
            }
            addContent(response, at: "\(place) \(status)", isSent: false)
        }
    }

    private mutating func addContent(
        _ message: [String: Any],
        at place: String,
        isSent: Bool
    ) {
        for (type, content) in message["content"] as? [String: [String: Any]] ?? [:] {
            // Both mean bytes that are not looked at.
            let type = type == "*/*" ? "application/octet-stream" : type
            lines.insert("\(place) \(type)")
            addSchema(content["schema"], at: "\(place) \(type) ", isSent: isSent)
        }
    }

    /// Adds the values that a parameter takes, if they are listed.
    private mutating func addValues(of schema: Any?, at place: String) {
        let schema = resolved(schema)
        for value in schema["enum"] as? [String] ?? [] { lines.insert("\(place) may be \(value)") }
        if let items = schema["items"] { addValues(of: items, at: place) }
    }

    /// Adds what a schema says.
    ///
    /// What clients send may become optional, what they get may not.
    private mutating func addSchema(_ schema: Any?, at place: String, isSent: Bool) {
        let schema = resolved(schema)
        // What requests may hold is more than generators of clients understand.
        // `scripts/soak --api` sends it all.
        if !isSent, let type = schema["type"] {
            let types = (type as? [String] ?? ["\(type)"]).sorted().joined(separator: " or ")
            lines.insert("\(place) is \(types)")
        }
        // Generators of clients know no constant that is true.
        let isSwitch = schema["type"] as? String == "boolean"
        let constant = isSwitch ? nil : schema["const"].map { ["\($0)"] }
        for value in schema["enum"] as? [String] ?? constant ?? [] {
            lines.insert("\(place) may be \(value)")
        }
        for form in isSent ? ["allOf"] : ["allOf", "anyOf", "oneOf"] {
            for part in schema[form] as? [Any] ?? [] {
                addSchema(part, at: place, isSent: isSent)
            }
        }
        let required = schema["required"] as? [String] ?? []
        for (name, property) in schema["properties"] as? [String: Any] ?? [:] {
            let isRequired = required.contains(name)
            lines.insert("\(place).\(name)")
            if isSent, !isRequired { lines.insert("\(place).\(name) may be left out") }
            if !isSent, isRequired { lines.insert("\(place).\(name) is always there") }
            addSchema(property, at: "\(place).\(name)", isSent: isSent)
        }
        if let items = schema["items"] { addSchema(items, at: "\(place)[]", isSent: isSent) }
        if let others = schema["additionalProperties"] as? [String: Any] {
            addSchema(others, at: "\(place).*", isSent: isSent)
        }
    }

    /// Follows a reference; other members beside it count too.
    private func resolved(_ value: Any?) -> [String: Any] {
        guard let value = value as? [String: Any] else { return [:] }
        guard let reference = value["$ref"] as? String else { return value }
        let names = reference.split(separator: "/").dropFirst(2).map(String.init)
        let target = names.reduce(components as Any?) { ($0 as? [String: Any])?[$1] }
        return resolved(target).merging(value.filter { $0.key != "$ref" }) { $1 }
    }
}
