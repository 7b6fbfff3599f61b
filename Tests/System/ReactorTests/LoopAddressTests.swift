// SPDX-License-Identifier: Apache-2.0

import Reactor
import Synchronization
import TestSupport
import Testing

@Suite(.scoped) struct LoopAddressTests {
    private final class Named {
        let name: String

        init(_ name: String) { self.name = name }
    }

    @Test func `a job for an object that is gone does not reach the next in its slot`() throws {
        let remote = try LoopThread.start(name: "test") { _ in }
        defer { remote.post { $0.stop() } }
        let addresses = Watched<[LoopAddress]>([])
        remote.post { loop in
            let first = loop.admit(Named("first"))
            loop.dismiss(first)
            let second = loop.admit(Named("second"))
            loop.dismiss(first)
            addresses.update { $0 = [first, second] }
        }
        try eventually { addresses.value.count == 2 }
        let reached = Watched<[String?]>([])
        for address in addresses.value {
            #expect(address.objectOnThisThread == nil)
            address.post { object in
                let name = (object as? Named)?.name
                reached.update { $0.append(name) }
            }
        }
        try eventually { !reached.value.isEmpty }
        #expect(reached.value == ["second"])
    }

    @Test func `slots are used again, and keep their elements apart`() {
        var slots = Slots<String>()
        let (a, b) = (slots.insert("a"), slots.insert("b"))
        #expect(slots.remove(at: a) == "a" && slots.remove(at: a) == nil)
        #expect(slots.insert("c") == a && slots.insert("d") != b)
        #expect(slots.all.sorted() == ["b", "c", "d"] && slots.count == 3)
    }
}
