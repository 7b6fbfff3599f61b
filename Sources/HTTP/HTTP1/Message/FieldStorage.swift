// SPDX-License-Identifier: Apache-2.0

import TextForms

/// An ordered list of fields, whose names are compared without case (RFC 9110 §5).
///
/// One array holds all of it: the text, an `Entry` for each field, a `Summary`, and what a request
/// says beside its fields. So a head takes one allocation, however many fields it has, and passes
/// on as one reference. Only this file knows the layout:
///
///     | text | room for text | entries | room for entries | summary | request |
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
        let roles: FieldRoles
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
        fileprivate mutating func move(by count: UInt32) {
            nameStart &+= count
            valueStart &+= count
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
        fileprivate(set) var roles: FieldRoles = .none

        fileprivate var entryEnd: Int { entryStart &+ count &* entryBytes }

        @inline(__always)
        fileprivate mutating func add(_ token: FieldToken, _ further: FieldRoles) {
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
            let offset: Int = start &+ index &* entryBytes
            return storage.withUnsafeBytes {
                $0.loadUnaligned(fromByteOffset: offset, as: Entry.self)
            }
        }
    }

    /// Adds text and entries within the room that `edit` has made; more traps.
    struct Editor {
        fileprivate let bytes: UnsafeMutableBufferPointer<UInt8>
        fileprivate(set) var summary: Summary

        /// The text, and the room behind it.
        var text: Bytes { Bytes(start: bytes.baseAddress, count: summary.entryStart) }
        var hasRoomForEntry: Bool { summary.entryEnd &+ entryBytes <= bytes.count &- tailBytes }

        @inline(__always)
        mutating func add(_ entry: Entry) {
            precondition(hasRoomForEntry, "more fields than there is room for")
            UnsafeMutableRawBufferPointer(bytes)
                .storeBytes(of: entry, toByteOffset: summary.entryEnd, as: Entry.self)
            summary.add(entry.token, entry.roles)
        }

        /// Returns the range of what `body` writes.
        @inline(__always) @discardableResult
        mutating func write(_ body: (inout ShortText) -> Void) -> Range<Int> {
            let start: Int = summary.byteCount
            var room = ShortText(buffer: .init(rebasing: bytes[start..<summary.entryStart]))
            body(&room)
            summary.byteCount &+= room.written.count
            return Range(uncheckedBounds: (start, summary.byteCount))
        }

        /// Writes a field as its line has it, after a line end, so that it is sent with one copy.
        ///
        /// - Returns: the range of the line, which takes four bytes more than name and value.
        @inline(__always)
        mutating func write(line name: Bytes, _ value: Bytes) -> Range<Int> {
            let written: Range<Int> = write { room in
                room.put("\r\n")
                room.put(bytes: name)
                room.put(": ")
                room.put(bytes: value)
            }
            return Range(uncheckedBounds: (written.lowerBound &+ 2, written.upperBound))
        }

        mutating func removeEntries() {
            summary = Summary(byteCount: summary.byteCount, entryStart: summary.entryStart)
        }

        /// Adds entries of a text that now begins at `start`; they may lie in this editor's room.
        @inline(__always)
        mutating func add(
            _ entries: UnsafeBufferPointer<Entry>,
            movedBy start: Int,
            except roles: FieldRoles
        ) {
            var sum: Summary = summary
            let offset = UInt32(start)
            let end: Int = sum.entryEnd &+ entries.count &* entryBytes
            precondition(end <= bytes.count &- tailBytes, "more fields than there is room for")
            guard let first = entries.baseAddress, let base = bytes.baseAddress else { return }
            var next = UnsafeMutableRawPointer(base + sum.entryEnd)
            for index in 0..<entries.count where !first[index].roles.meets(roles) {
                sum.add(first[index].token, first[index].roles)
                next.copyMemory(from: first + index, byteCount: entryBytes)
                if offset > 0 { next.assumingMemoryBound(to: Entry.self).pointee.move(by: offset) }
                next += entryBytes
            }
            summary = sum
        }

        /// Closes the gaps of the entries that have one of the roles.
        @inline(__always)
        mutating func removeEntries(with roles: FieldRoles) {
            let room = UnsafeRawBufferPointer(bytes)[summary.entryStart..<summary.entryEnd]
            removeEntries()
            let all = UnsafeRawBufferPointer(rebasing: room).assumingMemoryBound(to: Entry.self)
            add(all, movedBy: 0, except: roles)
        }
    }

    package typealias Bytes = UnsafeBufferPointer<UInt8>

    private static let zeros = [UInt8](repeating: 0, count: 4_096)

    private(set) var storage: [UInt8] = []

    package init() {}

    @inline(__always) var summary: Summary {
        storage.withUnsafeBytes { bytes in
            guard !bytes.isEmpty else { return Summary() }
            return bytes.loadUnaligned(
                fromByteOffset: bytes.count &- tailBytes,
                as: Summary.self
            )
        }
    }

    /// Belongs to the `RequestHead` of these fields.
    @inline(__always) var request: RequestHead.Layout {
        get {
            storage.withUnsafeBytes { bytes in
                precondition(!bytes.isEmpty, "a request without a target")
                let offset: Int = bytes.count &- requestBytes
                return bytes.loadUnaligned(fromByteOffset: offset, as: RequestHead.Layout.self)
            }
        }
        set {
            reserve(0, fields: 0)
            storage.withUnsafeMutableBytes {
                $0.storeBytes(
                    of: newValue,
                    toByteOffset: $0.count &- requestBytes,
                    as: RequestHead.Layout.self
                )
            }
        }
    }

    @inline(__always) var entries: Entries {
        Entries(storage: storage, start: summary.entryStart, endIndex: summary.count)
    }

    /// Lends the text and the entries, for a loop that each request runs.
    @inline(__always)
    func withParts(_ body: (_ text: Bytes, UnsafeBufferPointer<Entry>) -> Void) {
        let summary: Summary = summary
        storage.withUnsafeBufferPointer { bytes in
            let entries = UnsafeRawBufferPointer(bytes)[summary.entryStart..<summary.entryEnd]
            UnsafeRawBufferPointer(rebasing: entries).withMemoryRebound(to: Entry.self) {
                body(bytes, $0)
            }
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
        let summary: Summary = summary
        return try storage.withUnsafeMutableBufferPointer { bytes throws(Failure) in
            var editor = Editor(bytes: bytes, summary: summary)
            defer { Self.store(editor.summary, in: UnsafeMutableRawBufferPointer(bytes)) }
            return try body(&editor)
        }
    }

    /// Whether there is a buffer, and it has the size of a usual head.
    package var isWorthKeeping: Bool { (1...Self.zeros.count).contains(storage.count) }

    /// Forgets fields and text, and keeps the buffer for the next ones.
    package mutating func removeAll() {
        guard isWorthKeeping else { return storage = [] }
        let empty = Summary(entryStart: summary.entryStart)
        storage.withUnsafeMutableBytes { Self.store(empty, in: $0) }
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
            total <= Self.zeros.count
            ? Array(Self.zeros.span.extracting(first: total)) : Array(repeating: 0, count: total)
        larger.withUnsafeMutableBytes { target in
            Self.store(next, in: target)
            guard !storage.isEmpty else { return }
            storage.withUnsafeBytes { source in
                func copy(_ part: Range<Int>, to start: Int) {
                    UnsafeMutableRawBufferPointer(rebasing: target[start...])
                        .copyMemory(from: .init(rebasing: source[part]))
                }
                copy(0..<former.byteCount, to: 0)
                copy(former.entryStart..<former.entryEnd, to: next.entryStart)
                copy(source.count - requestBytes..<source.count, to: total - requestBytes)
            }
        }
        storage = larger
    }

    @inline(__always)
    private static func store(_ summary: Summary, in bytes: UnsafeMutableRawBufferPointer) {
        bytes.storeBytes(of: summary, toByteOffset: bytes.count &- tailBytes, as: Summary.self)
    }
}

private var entryBytes: Int { MemoryLayout<HeaderFields.Entry>.stride }
private var requestBytes: Int { MemoryLayout<RequestHead.Layout>.stride }
private var tailBytes: Int { MemoryLayout<HeaderFields.Summary>.stride &+ requestBytes }
