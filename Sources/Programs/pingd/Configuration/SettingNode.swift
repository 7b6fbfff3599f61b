// SPDX-License-Identifier: Apache-2.0

import JSONText
import TextForms
import YAMLText

/// What was given for a setting, as a tree like that of the file; each part knows its origin.
///
/// `--publish a.test=web` and `publish: {a.test: web}` are the same node: one child with the key
/// `a.test`, which has the item `web`.
struct SettingNode: Sendable {
    typealias Item = (text: String, origin: Origin)

    /// The key under which the parent has this node, as it was first written.
    var key: String = ""
    let origin: Origin
    /// A scalar has one item, and a list any number.
    var items: [Item] = []
    /// The entries of a map, in their order.
    private(set) var children: [SettingNode] = []
    /// The index of each child, by the canonical form of its key.
    private var indices: [String: Int] = [:]
    /// Whether another file, or a flag beside a file, has given a part.
    private(set) var isMixed: Bool = false

    init(_ text: String? = nil, at origin: Origin = .standard) {
        self.origin = origin
        items = text.map { [($0, origin)] } ?? []
    }

    var isEmpty: Bool { items.isEmpty && children.isEmpty }
    var texts: [String] { items.map(\.text) }
    var text: String { items.last?.text ?? "" }

    /// Returns the index of a child, which is added if it is new.
    mutating func index(of key: String, _ canonical: String, at origin: Origin) -> Int {
        if let known = indices[canonical] { return known }
        indices[canonical] = children.count
        children.append(SettingNode(at: origin))
        children[children.count - 1].key = key
        return children.count - 1
    }

    subscript(index: Int) -> SettingNode {
        get { children[index] }
        _modify { yield &children[index] }
    }

    /// Adds the keys that only `other` has; where both have items, this node keeps its own.
    ///
    /// - `differ`: gets the keys and the two origins of items that are not the same.
    mutating func merge(
        _ other: SettingNode,
        below path: [String] = [],
        differ: ([String], Origin, Origin) throws(StartFailure) -> Void = { _, _, _ in }
    ) throws(StartFailure) {
        isMixed = isMixed || other.isMixed || origin != other.origin
        if items.isEmpty {
            items = other.items
        } else if let theirs = other.items.first, other.texts != texts {
            try differ(path, items[0].origin, theirs.origin)
        }
        for (canonical, place) in other.indices.sorted(by: { $0.value < $1.value }) {
            let child: SettingNode = other[place]
            let own: Int = index(of: child.key, canonical, at: child.origin)
            try self[own].merge(child, below: path + [child.key], differ: differ)
        }
    }

    // MARK: Reading

    /// Reads each item; an error gets the item's origin.
    func forEach(_ read: (String) throws(SettingError) -> Void) throws(SettingError) {
        for item in items {
            do { try read(item.text.trimmed) } catch { throw error.at(item.origin) }
        }
    }

    /// Reads each item of each key; the key is empty for an item without one.
    func pairs<Element>(_ read: (_ key: String, _ value: String) throws(SettingError) -> Element)
        throws(SettingError) -> [Element]
    {
        var all: [Element] = []
        for child in [self] + children {
            try child.forEach { text throws(SettingError) in
                all.append(try read(child.key.trimmed, text))
            }
        }
        return all
    }

    /// The same for a map whose keys have one value each.
    func dictionary<Key, Value>(_ read: (String, String) throws(SettingError) -> (Key, Value))
        throws(SettingError) -> [Key: Value]
    {
        var all: [Key: Value] = [:]
        _ = try pairs { key, text throws(SettingError) in
            let (name, value): (Key, Value) = try read(key, text)
            guard all.updateValue(value, forKey: name) == nil else { throw .twice(key.quoted) }
        }
        return all
    }

    // MARK: Writing

    /// The node on one line of YAML; `isSecret` gets the keys that lead to an item.
    func yaml(isList: Bool, below path: [String] = [], isSecret: ([String]) -> Bool) -> String {
        var parts: [String] = texts.map {
            isSecret(path) && !$0.isEmpty
                ? "(hidden)" : Self.scalar(path.count > 1 ? $0.trimmed : $0)
        }
        let entries: [String] = children.map {
            Self.scalar($0.key.trimmed) + ": "
                + $0.yaml(isList: false, below: path + [$0.key], isSecret: isSecret)
        }
        if !entries.isEmpty { parts.append("{\(entries.joined(separator: ", "))}") }
        return parts.count == 1 && (!isList || items.isEmpty)
            ? parts[0] : "[\(parts.joined(separator: ", "))]"
    }

    /// Quotes what YAML could take for more than a word.
    private static func scalar(_ text: String) -> String {
        let isWord: Bool = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "/._-=:".contains($0))
        }
        guard
            !isWord || [":", "-"].contains(text.first) || text.last == ":" || YAMLNode.isVoid(text)
        else { return text }
        var json = JSONWriter()
        json.string(text)
        return PrintableText.escaping(String(decoding: json.bytes, as: UTF8.self))
    }
}
