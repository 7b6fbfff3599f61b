// SPDX-License-Identifier: Apache-2.0

/// A value that most requests leave as it begins; until it is set, it takes one word.
///
/// Each request moves and resets the state of its `Exchange`, at a cost that grows with its size.
@propertyWrapper
struct Rare<Value: Blank> {
    fileprivate final class Box {
        let value: Value

        init(_ value: Value) { self.value = value }
    }

    private var box: Box?

    init() {}

    var isSet: Bool { box != nil }

    var wrappedValue: Value {
        @inline(__always) get { box?.value ?? Value() }
        set { box = Box(newValue) }
    }
}

extension Rare: Sendable where Value: Sendable {}
extension Rare.Box: Sendable where Value: Sendable {}

/// Has a value that says nothing.
protocol Blank {
    init()
}

extension Optional: Blank {
    init() { self = .none }
}
