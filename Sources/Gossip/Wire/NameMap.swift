// SPDX-License-Identifier: Apache-2.0

/// Values by the names of members, in the order of these names.
///
/// Many threads keep the members of one moment, while the next moment differs in one member. An
/// array would be copied whole for each change, and each reader would have to walk it to find that
/// change. This map keeps its entries in pages, and its copies share each page that neither has
/// written to. Among 5,000 members, a change copies one page and a list of about a hundred, and
/// `changes(since:)` looks into that page alone.
@usableFromInline
package struct NameMap<Value: Sendable>: Sendable {
    /// An entry that differs between two maps; `nil` where a map lacks it.
    @usableFromInline package typealias Change = (name: MemberName, before: Value?, after: Value?)

    @usableFromInline typealias Entry = (name: MemberName, value: Value)

    /// A page with more entries is cut in two.
    @inlinable static var pageLimit: Int { 64 }

    /// No page is empty.
    @usableFromInline var pages: [[Entry]] = []
    @usableFromInline var entryCount: Int = 0

    @inlinable
    package init() {}

    @inlinable
    package init(_ values: [Value], by name: (Value) -> MemberName) {
        for value in values { self[name(value)] = value }
    }

    @inlinable package var count: Int { entryCount }
    @inlinable package var isEmpty: Bool { entryCount == 0 }

    @inlinable package var values: [Value] {
        var values: [Value] = []
        values.reserveCapacity(count)
        for page in pages { for entry in page { values.append(entry.value) } }
        return values
    }

    @inlinable
    package func first(where isWanted: (Value) -> Bool) -> Value? {
        for page in pages { for entry in page where isWanted(entry.value) { return entry.value } }
        return nil
    }

    @inlinable
    package subscript(name: MemberName) -> Value? {
        get {
            guard !isEmpty, case (let page, let index, true) = place(of: name) else { return nil }
            return pages[page][index].value
        }
        set {
            guard let newValue else { return remove(name) }
            guard !isEmpty else { return (pages, entryCount) = ([[(name, newValue)]], 1) }
            let (page, index, isFound) = place(of: name)
            guard !isFound else { return pages[page][index].value = newValue }
            pages[page].insert((name, newValue), at: index)
            entryCount += 1
            guard pages[page].count > Self.pageLimit else { return }
            let (full, half): ([Entry], Int) = (pages[page], Self.pageLimit / 2)
            pages.replaceSubrange(page...page, with: [Array(full[..<half]), Array(full[half...])])
        }
    }

    @inlinable
    mutating func remove(_ name: MemberName) {
        guard !isEmpty, case (let page, let index, true) = place(of: name) else { return }
        pages[page].remove(at: index)
        entryCount -= 1
        if pages[page].isEmpty { pages.remove(at: page) }
    }

    /// Where the name is, or belongs.
    @inlinable
    func place(of name: MemberName) -> (page: Int, index: Int, isFound: Bool) {
        var (page, end): (Int, Int) = (0, pages.count)
        while end - page > 1 {
            let middle: Int = (page + end) / 2
            if name.order(to: pages[middle][0].name) < 0 { end = middle } else { page = middle }
        }
        var (low, high): (Int, Int) = (0, pages[page].count)
        while low < high {
            let middle: Int = (low + high) / 2
            let order: Int = name.order(to: pages[page][middle].name)
            if order == 0 { return (page, middle, true) }
            if order < 0 { high = middle } else { low = middle + 1 }
        }
        return (page, low, false)
    }

    /// The entries that differ from those of any other map, in the order of their names.
    @inlinable
    package func changes(since former: NameMap, isSame: (Value, Value) -> Bool) -> [Change] {
        var changes: [Change] = []
        var (old, new): (Cursor, Cursor) = (Cursor(former.pages), Cursor(pages))
        while true {
            while old.skip(pageSharedWith: &new) {}
            guard !old.isAtEnd || !new.isAtEnd else { return changes }
            let order: Int = old.isAtEnd ? 1 : new.isAtEnd ? -1 : old.name.order(to: new.name)
            if order < 0 {
                changes.append((old.name, old.value, nil))
            } else if order > 0 {
                changes.append((new.name, nil, new.value))
            } else if !isSame(old.value, new.value) {
                changes.append((new.name, old.value, new.value))
            }
            if order <= 0 { old.advance() }
            if order >= 0 { new.advance() }
        }
    }

    @usableFromInline struct Cursor {
        @usableFromInline let pages: [[Entry]]
        @usableFromInline var page: Int = 0
        @usableFromInline var index: Int = 0

        @inlinable
        init(_ pages: [[Entry]]) { self.pages = pages }

        @inlinable var isAtEnd: Bool { page == pages.count }
        @inlinable var name: MemberName { pages[page][index].name }
        @inlinable var value: Value { pages[page][index].value }

        @inlinable
        mutating func advance() {
            index += 1
            if index == pages[page].count { (page, index) = (page + 1, 0) }
        }

        @inlinable
        mutating func skip(pageSharedWith other: inout Cursor) -> Bool {
            guard index == 0, other.index == 0, !isAtEnd, !other.isAtEnd else { return false }
            let (ours, theirs): ([Entry], [Entry]) = (pages[page], other.pages[other.page])
            guard ours.span.isIdentical(to: theirs.span) else { return false }
            (page, other.page) = (page + 1, other.page + 1)
            return true
        }
    }
}

extension NameMap where Value: Equatable {
    @inlinable
    package func changes(since former: NameMap) -> [Change] { changes(since: former, isSame: ==) }
}
