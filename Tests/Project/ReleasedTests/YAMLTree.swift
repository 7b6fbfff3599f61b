// SPDX-License-Identifier: Apache-2.0

import CYAML
import Foundation

/// A YAML document as `JSONSerialization` would give it, but that each scalar is a text.
enum YAMLTree {
    struct Malformed: Error { let line: Int }

    static func read(_ file: Data) throws -> Any {
        var parser = yaml_parser_t()
        yaml_parser_initialize(&parser)
        defer { yaml_parser_delete(&parser) }
        var document = yaml_document_t()
        let isRead = file.withUnsafeBytes { bytes in
            yaml_parser_set_input_string(
                &parser,
                bytes.bindMemory(to: UInt8.self).baseAddress,
                bytes.count
            )
            return yaml_parser_load(&parser, &document) == 1
        }
        guard isRead else { throw Malformed(line: parser.problem_mark.line + 1) }
        defer { yaml_document_delete(&document) }
        return value(of: 1, in: &document)
    }

    /// Nodes are numbered from 1, which is the root.
    private static func value(of number: Int32, in document: inout yaml_document_t) -> Any {
        guard let node = yaml_document_get_node(&document, number)?.pointee else { return "" }
        switch node.type {
        case YAML_SEQUENCE_NODE:
            let items = node.data.sequence.items
            return UnsafeBufferPointer(start: items.start, count: items.top - items.start)
                .map { value(of: $0, in: &document) }
        case YAML_MAPPING_NODE:
            let pairs = node.data.mapping.pairs
            var members: [String: Any] = [:]
            for pair in UnsafeBufferPointer(start: pairs.start, count: pairs.top - pairs.start) {
                let name = value(of: pair.key, in: &document) as? String ?? ""
                members[name] = value(of: pair.value, in: &document)
            }
            return members
        default:
            let scalar = node.data.scalar
            let bytes = UnsafeBufferPointer(start: scalar.value, count: scalar.length)
            return String(decoding: bytes, as: UTF8.self)
        }
    }
}
