// SPDX-License-Identifier: Apache-2.0

/// The open streams of one connection; they are few enough for a search without hashing.
@usableFromInline
package struct StreamTable<Stream: AnyObject> {
    @usableFromInline var ids: [Int32] = []
    @usableFromInline var streams: [Stream] = []

    @inlinable package init() {}

    /// In any order.
    @inlinable package var all: [Stream] { streams }
    @inlinable package var isEmpty: Bool { ids.isEmpty }

    @inlinable package subscript(id: Int32) -> Stream? { ids.lastIndex(of: id).map { streams[$0] } }

    /// `id` must be new.
    @inlinable package mutating func add(_ stream: Stream, as id: Int32) {
        ids.append(id)
        streams.append(stream)
    }

    @inlinable package mutating func remove(_ id: Int32) -> Stream? {
        guard let index = ids.firstIndex(of: id) else { return nil }
        ids.swapAt(index, ids.count - 1)
        streams.swapAt(index, streams.count - 1)
        ids.removeLast()
        return streams.removeLast()
    }
}
