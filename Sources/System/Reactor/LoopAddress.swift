// SPDX-License-Identifier: Apache-2.0

/// Reaches an object on a loop from any thread, until the loop has dismissed the object.
///
/// So an object can stay on one thread without a lock, and still hear from other threads.
package struct LoopAddress: Sendable {
    package let remote: LoopRemote
    fileprivate let slot: Int
    /// Tells the object from later ones in its slot.
    fileprivate let serial: UInt64

    /// The object, if its loop runs on the calling thread.
    package var objectOnThisThread: AnyObject? {
        guard let loop = EventLoop.current, loop.remote === remote else { return nil }
        return loop.addresses[self]
    }

    /// Runs `job` with the object on its loop; see `LoopRemote.post` for `bytes`.
    package func post(moving bytes: Int = 0, _ job: @escaping @Sendable (AnyObject) -> Void) {
        remote.post(moving: bytes) { loop in loop.addresses[self].map(job) }
    }

    /// Runs `job` with the object at once on its own thread, and posts it from any other.
    ///
    /// The caller must not be running on behalf of the object.
    package func deliver(moving bytes: Int = 0, _ job: @escaping @Sendable (AnyObject) -> Void) {
        if let object = objectOnThisThread { job(object) } else { post(moving: bytes, job) }
    }
}

/// The objects of one loop that have an address.
struct AddressTable {
    private var slots = Slots<(serial: UInt64, object: AnyObject)>()
    private var lastSerial: UInt64 = 0

    subscript(address: LoopAddress) -> AnyObject? {
        guard let entry = slots[address.slot], entry.serial == address.serial else { return nil }
        return entry.object
    }

    mutating func add(_ object: AnyObject, on remote: LoopRemote) -> LoopAddress {
        lastSerial += 1
        let slot: Int = slots.insert((lastSerial, object))
        return LoopAddress(remote: remote, slot: slot, serial: lastSerial)
    }

    mutating func remove(_ address: LoopAddress) -> AnyObject? {
        self[address] == nil ? nil : slots.remove(at: address.slot)?.object
    }
}

extension EventLoop {
    /// Gives an object an address, and retains the object until `dismiss`.
    package func admit(_ object: AnyObject) -> LoopAddress { addresses.add(object, on: remote) }

    /// Releases the object of an address, whose jobs are dropped from now on.
    package func dismiss(_ address: LoopAddress) {
        // The object's `deinit` may dismiss another one, so it runs after the access.
        withExtendedLifetime(addresses.remove(address)) {}
    }
}
