// SPDX-License-Identifier: Apache-2.0

package import Wire

/// Chooses the members that answer a query (docs/internals/serf-protocol.md §13.2).
package enum QueryFilter: Equatable, Sendable {
    case names([MemberName])
    /// Matches if the expression is found anywhere in the value of the tag.
    case tag(String, expression: String)

    /// The characters that have a meaning in an expression.
    private static let special = Set(#"\.+*?()|[]{}^$"#.unicodeScalars)

    /// Matches if the tag has this value.
    package static func tag(_ tag: String, is value: String) -> QueryFilter {
        var expression = "^"
        for scalar in value.unicodeScalars {
            if special.contains(scalar) { expression += "\\" }
            expression.unicodeScalars.append(scalar)
        }
        return .tag(tag, expression: expression + "$")
    }

    private static let namesType: UInt8 = 0
    private static let tagType: UInt8 = 1

    /// Reads a filter; `nil` if it cannot be read, so that it matches nobody.
    package init?(_ bytes: [UInt8]) {
        switch bytes.first {
        case Self.namesType:
            let names = bytes.span.bytes.withUnsafeBytes { buffer -> [MemberName]? in
                var reader = MessagePackReader(buffer, at: 1)
                return try? reader.list { (reader) throws(DecodeError) in try reader.name() }
            }
            guard let names else { return nil }
            self = .names(names)
        case Self.tagType:
            guard let tag = try? TagFilter(bytes, at: 1) else { return nil }
            self = .tag(tag.tag, expression: tag.expression)
        default: return nil
        }
    }

    package var encoded: [UInt8] {
        var writer = MessagePackWriter()
        switch self {
        case .names(let names):
            writer.raw([Self.namesType])
            writer.array(names.count)
            for name in names { writer.string(name.text) }
        case .tag(let tag, let expression):
            writer.raw([Self.tagType])
            TagFilter(expression: expression, tag: tag).write(to: &writer)
        }
        return writer.bytes
    }
}

/// A filter that is ready to be applied to many members.
enum CompiledFilter {
    case names([MemberName])
    /// An expression that is not valid matches no member.
    case tag(String, TagExpression?)

    init(_ filter: QueryFilter, within budget: inout WorkBudget) throws(DropReason) {
        switch filter {
        case .names(let names): self = .names(names)
        case .tag(let tag, let text): self = .tag(tag, try TagExpression(text, within: &budget))
        }
    }

    /// Whether a member with this name and these tags is asked; a tag that is not set is empty.
    func matches(
        _ name: MemberName,
        _ tags: [String: String],
        within budget: inout WorkBudget
    ) throws(DropReason) -> Bool {
        switch self {
        case .names(let names): names.contains(name)
        case .tag(let tag, let expression):
            try expression?.isFound(in: tags[tag] ?? "", within: &budget) ?? false
        }
    }
}

/// The body of a filter by tag.
private struct TagFilter: Structure {
    var expression = ""
    var tag = ""

    init() {}

    init(expression: String, tag: String) {
        self.expression = expression
        self.tag = tag
    }

    mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Expr": expression = try reader.prose()
        case "Tag": tag = try reader.prose()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 2)
        writer.field("Expr", expression)
        writer.field("Tag", tag)
    }
}
