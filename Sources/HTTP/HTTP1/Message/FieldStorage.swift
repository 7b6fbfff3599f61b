// SPDX-License-Identifier: Apache-2.0

import TextForms

/// An ordered list of fields, whose names are compared without case (RFC 9110 §5).
///
/// One array holds all of it: the text, an `Entry` for each field, a `Summary`, and what a head
/// says beside its fields. So a head takes one allocation, however many fields it has, and passes
/// on as one reference. Only this file knows the layout:
///
///     | text | room for text | entries | room for entries | summary | layout |
///
/// The text has the names and values, possibly with other bytes between them. Strings are created
/// on access.
package struct HeaderFields: Sendable {
    /// The ranges of one field in `storage`.
    struct Entry: BitwiseCopyable, Sendable {
        private var nameStart: UInt32
        private var nameCount: UInt32
        private var valueStart: UInt32
        private var valueCount: UInt32
        let roles: FieldCategories
        let token: FieldToken
        /// Whether the value is known to have no control character but the tab.
        let isClean: Bool
        /// Whether the storage has the field as it is written, after a line end.
        let isLine: Bool

        @inline(__always)
        init(_ field: FieldLine, isClean: Bool, isLine: Bool, in bytes: borrowing Span<UInt8>) {
            let (name, value): (Range<Int>, Range<Int>) = (field.name, field.value)
            nameStart = UInt32(truncatingIfNeeded: name.lowerBound)
            nameCount = UInt32(truncatingIfNeeded: name.upperBound &- name.lowerBound)
            valueStart = UInt32(truncatingIfNeeded: value.lowerBound)
            valueCount = UInt32(truncatingIfNeeded: value.upperBound &- value.lowerBound)
            token = field.token
            let namesFields: Bool = token == .connection && Self.saysMore(bytes.extracting(value))
            roles = namesFields ? field.meaning.roles | .namesFields : field.meaning.roles
            self.isClean = isClean
            self.isLine = isLine && isClean
        }

        @inline(never)
        private static func saysMore(_ connection: borrowing Span<UInt8>) -> Bool {
            !connection.holdsIgnoringCase("keep-alive", at: connection.indices)
                && !connection.holdsIgnoringCase("close", at: connection.indices)
        }

        /// Looks at a name and a value that lie in `bytes`.
        init(
            name: Range<Int>,
            value: Range<Int>,
            in bytes: borrowing Span<UInt8>
        ) {
            let field = FieldLine(
                name: name,
                value: value,
                meaning: FieldName(bytes.extracting(name))
            )
            self.init(field, isClean: bytes.isFieldValue(value), isLine: false, in: bytes)
        }

        /// For a text that has `count` more bytes before it.
        fileprivate func moved(by count: UInt32) -> Entry {
            var entry: Entry = self
            (entry.nameStart, entry.valueStart) = (nameStart &+ count, valueStart &+ count)
            return entry
        }

        var nameLength: Int { Int(nameCount) }

        var name: Range<Int> {
            Range(uncheckedBounds: (Int(nameStart), Int(nameStart) &+ Int(nameCount)))
        }

        var value: Range<Int> {
            Range(uncheckedBounds: (Int(valueStart), Int(valueStart) &+ Int(valueCount)))
        }
    }

    struct Summary: BitwiseCopyable {
        /// The `FieldToken.bit` of each entry.
        fileprivate(set) var tokens: UInt64 = 0
        /// Those that several entries have.
        fileprivate(set) var repeatedTokens: UInt64 = 0
        fileprivate(set) var count: Int = 0
        /// Where the room for text begins, and where it ends.
        fileprivate(set) var byteCount: Int = 0
        fileprivate var entryStart: Int = 0
        /// The roles of all entries together.
        fileprivate(set) var roles: FieldCategories = .none

        fileprivate var entryEnd: Int { entryStart &+ count &* entryBytes }

        @inline(__always)
        fileprivate mutating func add(_ token: FieldToken, _ further: FieldCategories) {
            count &+= 1
            repeatedTokens |= tokens & token.bit
            tokens |= token.bit
            roles |= further
        }
    }

    struct Entries: RandomAccessCollection {
        fileprivate let storage: [UInt8]
        fileprivate let start: Int
        let endIndex: Int

        var startIndex: Int { 0 }

        @inline(__always)
        subscript(index: Int) -> Entry {
            precondition(index >= 0 && index < endIndex, "there is no such field")
            return storage.span.load(Entry.self, at: start &+ index &* entryBytes)
        }
    }

    /// Adds text and entries within the room that `edit` has made; more traps.
    struct Editor {
        var text: ShortText
        fileprivate var entries: ShortText
        /// Its `byteCount` is that of the beginning.
        fileprivate(set) var summary: Summary

        var hasRoomForEntry: Bool { entries.room >= entryBytes }

        @inline(__always)
        mutating func add(_ entry: Entry) {
            entries.put(record: entry)
            summary.add(entry.token, entry.roles)
        }

        /// Returns the range of the copy.
        @inline(__always) @discardableResult
        mutating func write(_ bytes: borrowing Span<UInt8>) -> Range<Int> {
            let start: Int = text.length
            text.put(bytes)
            return Range(uncheckedBounds: (start, text.length))
        }

        /// Writes a field as its line has it, after a line end, so that it is sent with one copy.
        ///
        /// - Returns: the range of the line, which takes four bytes more than name and value.
        @inline(__always)
        mutating func write(line name: borrowing Span<UInt8>, _ value: borrowing Span<UInt8>)
            -> Range<Int>
        {
            text.put("\r\n")
            let start: Int = text.length
            text.put(name)
            text.put(": ")
            text.put(value)
            return Range(uncheckedBounds: (start, text.length))
        }

        mutating func removeEntries() {
            entries.rewind()
            summary = Summary(entryStart: summary.entryStart)
        }

        /// Takes the entries in `bytes` that have none of the roles, in place of its own.
        ///
        /// Few are left out, so it copies the runs between these. `sum` is that of all.
        @inline(__always)
        mutating func adopt(_ bytes: borrowing Span<UInt8>, _ sum: Summary, except: FieldCategories)
        {
            var (start, offset): (Int, Int) = (0, 0)
            var (roles, dropped): (FieldCategories, UInt64) = (.none, 0)
            entries.rewind()
            while offset <= bytes.count &- entryBytes {
                let entry: Entry = bytes.load(Entry.self, at: offset)
                if entry.roles.meets(except) {
                    entries.put(bytes.extracting(start..<offset))
                    // All entries of one token have the same roles of their name.
                    (start, dropped) = (offset &+ entryBytes, dropped | entry.token.bit)
                } else {
                    roles |= entry.roles
                }
                offset &+= entryBytes
            }
            entries.put(bytes.extracting(start...))
            (summary.count, summary.roles) = (entries.length / entryBytes, roles)
            summary.tokens = sum.tokens & ~dropped
            summary.repeatedTokens = sum.repeatedTokens & ~dropped
        }

        /// Closes the gaps of the entries that have one of the roles.
        @inline(__always)
        mutating func removeEntries(with roles: FieldCategories) {
            let former: ShortText = entries
            former.withBytes { adopt($0.extracting(first: former.length), summary, except: roles) }
        }
    }

    /// The most bytes that the buffer of a usual head has.
    private static var usualBytes: Int { 4_096 }
    private static let zeros = [UInt8](repeating: 0, count: usualBytes)

    private(set) var storage: [UInt8] = []

    package init() {}

    @inline(__always) var summary: Summary {
        storage.isEmpty
            ? Summary() : storage.span.load(Summary.self, at: storage.count &- tailBytes)
    }

    /// Belongs to the `Head` of these fields.
    @inline(__always) var layout: Head.Layout {
        get {
            storage.isEmpty
                ? .blank : storage.span.load(Head.Layout.self, at: storage.count &- layoutBytes)
        }
        set {
            reserve(0, fields: 0)
            storage.store(newValue, at: storage.count &- layoutBytes)
        }
    }

    @inline(__always) var entries: Entries {
        Entries(storage: storage, start: summary.entryStart, endIndex: summary.count)
    }

    /// Lends each entry with the text, for a loop that each request runs.
    @inline(__always)
    func forEachEntry(_ body: (Entry, borrowing Span<UInt8>) -> Void) {
        let summary: Summary = summary
        let bytes: Span<UInt8> = storage.span
        var offset: Int = summary.entryStart
        while offset < summary.entryEnd {
            body(bytes.load(Entry.self, at: offset), bytes)
            offset &+= entryBytes
        }
    }

    /// Copies the text and the fields of `other`.
    package mutating func append(contentsOf other: HeaderFields) {
        let sum: Summary = other.summary
        edit(bytes: sum.byteCount, fields: sum.count) { editor in
            let text: Span<UInt8> = other.storage.span.extracting(first: sum.byteCount)
            let start = UInt32(editor.write(text).lowerBound)
            other.forEachEntry { entry, _ in editor.add(entry.moved(by: start)) }
        }
    }

    /// Becomes a copy of `other` without the fields that have one of the roles, and with `room`.
    mutating func copy(
        _ other: HeaderFields,
        except unwanted: FieldCategories,
        room: (bytes: Int, fields: Int)
    ) {
        let sum: Summary = other.summary
        removeAll()
        edit(bytes: sum.byteCount &+ room.bytes, fields: sum.count &+ room.fields) { editor in
            let bytes: Span<UInt8> = other.storage.span
            editor.write(bytes.extracting(first: sum.byteCount))
            editor.adopt(bytes.extracting(sum.entryStart..<sum.entryEnd), sum, except: unwanted)
        }
    }

    /// Makes room for `count` more bytes of text and for more `fields`, and lends it to `body`.
    @inline(__always) @discardableResult
    mutating func edit<Result, Failure>(
        bytes count: Int,
        fields: Int,
        _ body: (inout Editor) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        reserve(count, fields: fields)
        let (summary, end): (Summary, Int) = (summary, storage.count &- tailBytes)
        return try ShortText.edit(
            &storage,
            (summary.byteCount, summary.entryStart),
            (summary.entryEnd, end)
        ) { text, entries, rest throws(Failure) in
            var editor = Editor(text: text, entries: entries, summary: summary)
            var tail: ShortText = rest
            defer {
                editor.summary.byteCount = editor.text.length
                tail.put(record: editor.summary)
            }
            return try body(&editor)
        }
    }

    /// Whether there is a buffer, and it has the size of a usual head.
    package var isWorthKeeping: Bool { !storage.isEmpty && storage.count <= Self.usualBytes }

    /// Forgets fields and text, and keeps the buffer for the next ones.
    package mutating func removeAll() {
        guard isWorthKeeping else { return storage = [] }
        storage.store(Summary(entryStart: summary.entryStart), at: storage.count - tailBytes)
    }

    /// Makes room for fields with `count` bytes, so that they are appended without further copies.
    @inline(__always)
    package mutating func reserve(_ count: Int, fields: Int = 8) {
        let now: Summary = summary
        guard
            count > now.entryStart &- now.byteCount
                || now.entryEnd &+ fields &* entryBytes > storage.count &- tailBytes
        else { return }
        grow(bytes: count, fields: fields)
    }

    /// A part that is too small grows by at least a half, so that all copying takes linear time.
    private mutating func grow(bytes count: Int, fields: Int) {
        func size(_ used: Int, _ more: Int, in present: Int) -> Int {
            used + more <= present ? present : used + Swift.max(more, used / 2)
        }
        let former: Summary = summary
        var next: Summary = former
        // Entries are aligned.
        next.entryStart = (size(former.byteCount, count, in: former.entryStart) + 7) & ~7
        let places: Int =
            Swift.max(0, storage.count - tailBytes - former.entryStart) / entryBytes
        let total: Int =
            next.entryStart + size(former.count, fields, in: places) * entryBytes + tailBytes
        // `Array(repeating:count:)` looks its type up at run time, which takes as long as all this.
        var larger: [UInt8] =
            total <= Self.usualBytes
            ? Array(Self.zeros.span.extracting(first: total)) : Array(repeating: 0, count: total)
        larger.store(next, at: total - tailBytes)
        if !storage.isEmpty {
            larger.store(layout, at: total - layoutBytes)
            ShortText.edit(&larger, (0, next.entryStart), (next.entryStart, total)) {
                first,
                second,
                _ in
                var (text, entries): (ShortText, ShortText) = (first, second)
                text.put(storage.span.extracting(first: former.byteCount))
                entries.put(storage.span.extracting(former.entryStart..<former.entryEnd))
            }
        }
        storage = larger
    }
}

/// The buffers of heads that have been served, for the next heads on the same loop.
///
/// A buffer that is still shared is copied before its first change, so its reader keeps its bytes.
package final class SpareFields {
    /// The memory of a larger crowd goes back to the system.
    private static let limit: Int = 256

    private var spares: [HeaderFields] = []

    package init() {}

    /// The result may have the fields of its last head, until `removeAll`.
    package func take() -> HeaderFields { spares.popLast() ?? HeaderFields() }

    package func keep(_ head: consuming Head) {
        if spares.count < Self.limit, head.fields.isWorthKeeping { spares.append(head.fields) }
    }
}

private var entryBytes: Int { MemoryLayout<HeaderFields.Entry>.stride }
private var layoutBytes: Int { MemoryLayout<Head.Layout>.stride }
private var tailBytes: Int { MemoryLayout<HeaderFields.Summary>.stride &+ layoutBytes }
