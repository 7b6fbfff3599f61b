// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Reactor

@Suite(.scoped) struct ResponseMemoryTests {
    @Test func `a window shrinks with the memory that is left, unless its client keeps up`() {
        let memory = ResponseMemory(limit: 64 << 20)
        var (slow, fast) = (ReadAhead(), ReadAhead())
        slow.noteTaken(500_000, at: .origin + .seconds(1))
        fast.noteTaken(8 << 20, at: .origin + .seconds(1))
        for (added, window) in [(0, 256 << 10), (8 << 20, 16 << 10), (24 << 20, 4 << 10)] {
            memory.add(added)
            #expect(slow.window(in: memory) == window && fast.window(in: memory) == 256 << 10)
        }
        fast.noteTaken(1, at: .origin + .seconds(100))
        #expect(fast.window(in: memory) == 4 << 10)
    }

    @Test func `each cgroup above the process may limit it, in both versions`() {
        let lines: [Substring] = ["0::/a/b.service", "5:cpu,cpuacct:/c", "4:memory:/d"]
        let wanted = ["", "/a", "/a/b.service", "/cpu,cpuacct", "/cpu,cpuacct/c"]
        #expect(Machine.groups(of: "cpu", in: lines) == wanted.map { "/sys/fs/cgroup" + $0 })
    }
}
