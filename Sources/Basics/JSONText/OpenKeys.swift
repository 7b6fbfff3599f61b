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
    ///
    /// Only the first `count` are open; the rest is room, since removing calls the runtime.
    private var few: [Entry] = []
    private var count: Int = 0
    /// All keys of the open objects that have more, by their level.
    private var many: [Int: Set<[UInt8]>] = [:]

    mutating func removeAll() {
        if count > 0 { self = OpenKeys() }
    }

    /// Forgets the keys of the innermost object.
    mutating func close(at depth: Int) {
        while count > 0, few[count - 1].depth == depth { count -= 1 }
        if !many.isEmpty { many[depth] = nil }
    }

    /// Adds a key of the innermost object if its first bytes and its length show that it is new.
    @inline(__always)
    mutating func insert(ifUnlikeOthers key: JSONString, at depth: Int) -> Bool {
        var index: Int = count
        while index > 0, few[index - 1].depth == depth {
            index -= 1
            if few[index].key.head == key.head, few[index].key.count == key.count { return false }
        }
        guard count - index < Self.fewKeys else { return false }
        add(Entry(key: key, depth: depth))
        return true
    }

    @inline(__always)
    private mutating func add(_ entry: Entry) {
        if few.capacity == 0 { few.reserveCapacity(Self.fewKeys) }
        if count < few.count { few[count] = entry } else { few.append(entry) }
        count += 1
    }

    /// Adds any key of the innermost object; returns whether its bytes are new.
    mutating func insert(_ key: JSONString, at depth: Int, of reader: borrowing JSONReader) -> Bool
    {
        let start: Int = few[..<count].lastIndex { $0.depth != depth }.map { $0 + 1 } ?? 0
        guard count - start < Self.fewKeys else {
            if many[depth] == nil {
                many[depth] = Set(few[start..<count].map { reader.utf8(of: $0.key) })
            }
            return many[depth, default: []].insert(reader.utf8(of: key)).inserted
        }
        let isKnown: Bool = reader.withBytes(of: key) { bytes in
            few[start..<count].contains { reader.withBytes(of: $0.key) { $0.elementsEqual(bytes) } }
        }
        if !isKnown { add(Entry(key: key, depth: depth)) }
        return !isKnown
    }
}
