// SPDX-License-Identifier: Apache-2.0

import Foundation
import Reactor
import Synchronization
import TestSupport
import Testing

@Suite(.scoped) struct HookTests {
    @Test func `a hook's last call takes no more stack than its first`() {
        let hook = Hook<Set<String>>()
        let depths = Mutex<Set<Int>>([])
        hook([])
        hook.set { _ in
            let depth = Thread.callStackReturnAddresses.count
            depths.withLock { _ = $0.insert(depth) }
        }
        for _ in 0..<100 { hook([]) }
        #expect(depths.withLock { $0.count == 1 && $0 != [0] })
    }
}
