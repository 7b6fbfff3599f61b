// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Generators of clients understand `openapi.yaml`.
///
/// `scripts/soak --clients` has real ones make clients. This finds the forms that break them, in
/// a second and without them.
@Suite(.scoped) struct GeneratedClientTests {
    @Test func `openapi.yaml has no form that generators of clients break on`() throws {
        let file = Released.root.appending(path: "openapi.yaml")
        let forms = DescriptionForms(try YAMLTree.read(Data(contentsOf: file)))
        #expect(forms.schemas > 200)
        for flaw in forms.flaws.sorted() { Issue.record("openapi.yaml: \(flaw)") }
    }

    @Test(arguments: [
        ("tags: [a, b]", "has 2 tags, not one"),
        ("parameters: [{ name: p, schema: { enum: [a] } }]", "has no type"),
        ("parameters: [{ name: p, schema: { type: object } }]", "is neither a scalar nor a list"),
        ("parameters: [{ name: p, schema: { oneOf: [] } }]", "is neither a scalar nor a list"),
        (
            "parameters: [{ name: p, description: Only with q., schema: "
                + "{ type: boolean, default: true } }]",
            "goes only with something else, and has a default"
        ),
        (
            "parameters: [{ name: p, schema: { type: integer, format: uint64 } }]",
            "has the format uint64"
        ),
        ("requestBody: { content: { '*/*': { schema: {} } } }", "is of the type */*"),
        (
            "requestBody: { content: { application/json: { schema: { type: object, "
                + "properties: { node: { type: string, enum: [a] } } } } } }",
            "gets a class with the name of a schema"
        ),
        (
            "requestBody: { content: { application/json: "
                + "{ schema: { allOf: [{ type: string }] } } } }",
            "joins what is no object"
        ),
    ])
    func `each of those forms is found`(form: String, flaw: String) throws {
        let tags = form.hasPrefix("tags") ? "" : "tags: [a], "
        let schemas = "components: { schemas: { Node: { type: object } } }"
        let text = "{ paths: { /a: { get: { \(tags)\(form) } } }, \(schemas) }"
        let flaws = DescriptionForms(try YAMLTree.read(Data(text.utf8))).flaws
        #expect(flaws.count == 1 && flaws.allSatisfy { $0.hasSuffix(flaw) }, "\(flaws)")
    }
}

/// Looks for what is good OpenAPI, but makes generators fail or their clients send what is refused.
struct DescriptionForms {
    private(set) var flaws: Set<String> = []
    /// The values of named enumerations.
    private var constants: Set<String> = []
    /// How many schemas were looked at.
    private(set) var schemas = 0
    private let components: [String: Any]
    private let schemaNames: Set<String>

    init(_ description: Any) {
        let root = description as? [String: Any] ?? [:]
        components = root["components"] as? [String: Any] ?? [:]
        schemaNames = Set((components["schemas"] as? [String: Any] ?? [:]).keys)
        for (path, item) in root["paths"] as? [String: [String: Any]] ?? [:] {
            for (method, operation) in item {
                guard let operation = operation as? [String: Any] else { continue }
                check(operation, at: "\(method) \(path)")
            }
        }
        for (name, parameter) in components["parameters"] as? [String: Any] ?? [:] {
            checkParameter(parameter, at: name)
        }
        for (name, schema) in components["schemas"] as? [String: Any] ?? [:] {
            checkSchema(schema, at: name)
            // Go has them all in one scope.
            let values = (schema as? [String: Any])?["enum"] as? [String] ?? []
            for value in values where !constants.insert(value).inserted {
                flaws.insert("\(name) has the value \(value), as another enumeration has")
            }
        }
    }

    private mutating func check(_ operation: [String: Any], at place: String) {
        let tags = (operation["tags"] as? [Any] ?? []).count
        // Each tag is a class of the client; Go's have the operation's types twice then.
        if tags != 1 { flaws.insert("\(place) has \(tags) tags, not one") }
        for parameter in operation["parameters"] as? [Any] ?? [] {
            checkParameter(parameter, at: place)
        }
        let body = operation["requestBody"] as? [String: Any] ?? [:]
        for (type, content) in body["content"] as? [String: [String: Any]] ?? [:] {
            if type.hasSuffix("json") || type == "application/octet-stream" {
                checkSchema(content["schema"], at: "\(place) \(type)")
            } else {
                flaws.insert("\(place): its body is of the type \(type)")
            }
        }
        for (status, response) in operation["responses"] as? [String: [String: Any]] ?? [:] {
            for content in (response["content"] as? [String: [String: Any]] ?? [:]).values {
                checkSchema(content["schema"], at: "\(place) \(status)")
            }
        }
    }

    private mutating func checkParameter(_ parameter: Any, at place: String) {
        guard let parameter = parameter as? [String: Any], parameter["$ref"] == nil else { return }
        let place = "\(place) \(parameter["name"] ?? "")"
        let schema = resolved(parameter["schema"])
        // Clients write the text of an object or of a choice, and send every default.
        let isChoice = schema["oneOf"] != nil || schema["anyOf"] != nil
        if isChoice || schema["type"] as? String == "object" {
            flaws.insert("\(place) is neither a scalar nor a list")
            return
        }
        let words = (parameter["description"] as? String ?? "").lowercased()
        if schema["default"] != nil, words.contains("only ") {
            flaws.insert("\(place) goes only with something else, and has a default")
        }
        checkSchema(parameter["schema"], at: place)
    }

    private mutating func checkSchema(_ schema: Any?, at place: String) {
        guard let schema = schema as? [String: Any], schema["$ref"] == nil else { return }
        schemas += 1
        let parts = ["allOf", "anyOf", "oneOf"].flatMap { schema[$0] as? [Any] ?? [] }
        let words: Set = ["description", "summary", "example", "examples"]
        // Without any keyword it is any value.
        if schema["type"] == nil, parts.isEmpty, !words.isSuperset(of: schema.keys) {
            flaws.insert("\(place) has no type")
        }
        let joined = schema["allOf"] as? [Any] ?? []
        if joined.contains(where: { resolved($0)["type"] as? String != "object" }) {
            flaws.insert("\(place) joins what is no object")
        }
        // Whatever they do not know becomes 32 bits.
        if let format = schema["format"] as? String, format.hasPrefix("uint") {
            flaws.insert("\(place) has the format \(format)")
        }
        for part in parts { checkSchema(part, at: place) }
        for (name, property) in schema["properties"] as? [String: Any] ?? [:] {
            checkSchema(property, at: "\(place).\(name)")
            let hasClass = ["enum", "properties"].contains {
                (property as? [String: Any])?[$0] != nil
            }
            if hasClass, schemaNames.contains(name.capitalized) {
                flaws.insert("\(place).\(name) gets a class with the name of a schema")
            }
        }
        checkSchema(schema["items"], at: "\(place)[]")
        checkSchema(schema["additionalProperties"], at: "\(place).*")
    }

    private func resolved(_ value: Any?) -> [String: Any] {
        guard let value = value as? [String: Any] else { return [:] }
        guard let reference = value["$ref"] as? String else { return value }
        let names = reference.split(separator: "/").dropFirst(2).map(String.init)
        return resolved(names.reduce(components as Any?) { ($0 as? [String: Any])?[$1] })
    }
}
