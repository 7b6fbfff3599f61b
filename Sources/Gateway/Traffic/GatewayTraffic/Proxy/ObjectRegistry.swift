// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Hands out one object for each key, and forgets the objects at which nothing points any more.
///
/// A route looks its objects up here once, so that its requests need no search by name.
final class ObjectRegistry<Key: Hashable & Sendable, Object: AnyObject & Sendable>: Sendable {
    private struct State: Sendable {
        var objects: [Key: Object] = [:]
        /// Twice the number that the last sweep has left, so that sweeps cost a constant per key.
        var countOfNextSweep: Int = 0
    }

    private let state = Mutex(State())
    private let isIdle: @Sendable (Object) -> Bool

    /// An object stays until `isIdle`, which runs under the registry's lock.
    init(isIdle: @escaping @Sendable (Object) -> Bool = { _ in true }) { self.isIdle = isIdle }

    var all: [Object] { state.withLock { Array($0.objects.values) } }

    func object(for key: Key, orMake make: () -> Object) -> Object {
        state.withLock { state in
            if let known = state.objects[key] { return known }
            if state.objects.count >= state.countOfNextSweep { sweep(&state) }
            let object: Object = make()
            state.objects[key] = object
            return object
        }
    }

    private func sweep(_ state: inout State) {
        for key in Array(state.objects.keys) {
            guard var object = state.objects.removeValue(forKey: key) else { continue }
            if !isKnownUniquelyReferenced(&object) || !isIdle(object) {
                state.objects[key] = object
            }
        }
        state.countOfNextSweep = max(64, state.objects.count * 2)
    }
}
