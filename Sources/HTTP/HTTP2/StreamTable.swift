// SPDX-License-Identifier: Apache-2.0

/// The open streams of one connection; they are few enough for a search without hashing.
@usableFromInline
package struct StreamTable<Stream> {
    @usableFromInline var entries: [(id: Int32, stream: Stream)] = []

    @inlinable package init() {}

    @inlinable package var all: [Stream] { entries.map(\.stream) }
    @inlinable package var isEmpty: Bool { entries.isEmpty }

    @inlinable package subscript(id: Int32) -> Stream? { index(of: id).map { entries[$0].stream } }

    @inlinable package func contains(_ id: Int32) -> Bool { index(of: id) != nil }

    /// Changes a stream in place; returns `nil` for an unknown ID.
    @inlinable @inline(__always) @discardableResult
    package mutating func change<Result>(_ id: Int32, _ body: (inout Stream) -> Result) -> Result? {
        guard let index = index(of: id) else { return nil }
        return body(&entries[index].stream)
    }

    /// `id` must be new.
    @inlinable package mutating func add(_ stream: Stream, as id: Int32) {
        entries.append((id, stream))
    }

    @inlinable package mutating func remove(_ id: Int32) -> Stream? {
        guard let index = index(of: id) else { return nil }
        return entries.remove(at: index).stream
    }

    @inlinable func index(of id: Int32) -> Int? { entries.indices.last { entries[$0].id == id } }
}
