// SPDX-License-Identifier: Apache-2.0

/// The payloads of consecutive messages, as ranges of one buffer.
///
/// A small message would cost more for an array of its own than for all its way through a node.
package struct Payloads: Equatable, Sendable {
    package private(set) var bytes: [UInt8] = []
    package private(set) var count: Int = 0
    /// Where each payload but the first begins.
    private var starts: [Int] = []

    package init() {}

    package init(_ only: [UInt8]) { (bytes, count) = (only, 1) }

    package var indices: Range<Int> { 0..<count }

    package func range(at index: Int) -> Range<Int> {
        (index == 0 ? 0 : starts[index - 1])..<(index == count - 1 ? bytes.count : starts[index])
    }

    /// A copy of one payload; the only one needs no copy.
    package subscript(index: Int) -> [UInt8] { count == 1 ? bytes : Array(bytes[range(at: index)]) }

    package mutating func reserve(_ count: Int, bytes: Int) {
        if count > 1 { starts.reserveCapacity(count - 1) }
        self.bytes.reserveCapacity(bytes)
    }

    /// Adds what `write` appends to the bytes as the next payload.
    package mutating func append<Failure>(_ write: (inout [UInt8]) throws(Failure) -> Void)
        throws(Failure)
    {
        begin()
        try write(&bytes)
    }

    mutating func append(_ payload: UnsafeRawBufferPointer) {
        begin()
        bytes.append(contentsOf: payload.assumingMemoryBound(to: UInt8.self))
    }

    private mutating func begin() {
        if count > 0 { starts.append(bytes.count) }
        count += 1
    }

    /// Gives back spare room, which no limit of a reader would count.
    package mutating func shrink() {
        if bytes.capacity > bytes.count + bytes.count / 8 + 64 {
            bytes = bytes.withUnsafeBufferPointer(Array.init)
        }
    }
}
