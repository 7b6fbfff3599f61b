// SPDX-License-Identifier: Apache-2.0

/// The keys of the objects that a `JSONReader` is within, to find a repeated one.
struct OpenKeys {
    /// Above this number, a hash table keeps a hostile object from costing quadratic time.
    private static let fewKeys: Int = 16

    private struct Entry {
        let key: JSONString
        /// The level of the key's object.
        let depth: Int
    }

    /// The first keys of each open object, those of the innermost last.
    private var few: [Entry] = []
    /// All keys of the open objects that have more, by their level.
    private var many: [Int: Set<[UInt8]>] = [:]

    mutating func removeAll() {
        if !few.isEmpty { self = OpenKeys() }
    }

    /// Forgets the keys of the innermost object.
    mutating func close(at depth: Int) {
        while !few.isEmpty, few[few.count - 1].depth == depth { few.removeLast() }
        if !many.isEmpty { many[depth] = nil }
    }

    /// Adds a key of the innermost object if its first bytes and its length show that it is new.
    @inline(__always)
    mutating func insert(ifUnlikeOthers key: JSONString, at depth: Int) -> Bool {
        var index: Int = few.count
        while index > 0, few[index - 1].depth == depth {
            index -= 1
            if few[index].key.head == key.head, few[index].key.count == key.count { return false }
        }
        guard few.count - index < Self.fewKeys else { return false }
        if few.capacity == 0 { few.reserveCapacity(Self.fewKeys) }
        few.append(Entry(key: key, depth: depth))
        return true
    }

    /// Adds any key of the innermost object; returns whether its bytes are new.
    mutating func insert(_ key: JSONString, at depth: Int, of reader: borrowing JSONReader) -> Bool
    {
        let start: Int = few.lastIndex { $0.depth != depth }.map { $0 + 1 } ?? 0
        guard few.count - start < Self.fewKeys else {
            if many[depth] == nil {
                many[depth] = Set(few[start...].map { reader.utf8(of: $0.key) })
            }
            return many[depth, default: []].insert(reader.utf8(of: key)).inserted
        }
        let isKnown: Bool = reader.withBytes(of: key) { bytes in
            few[start...].contains { reader.withBytes(of: $0.key) { $0.elementsEqual(bytes) } }
        }
        if !isKnown { few.append(Entry(key: key, depth: depth)) }
        return !isKnown
    }
}
