// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import TestSupport
import Testing
import Wire

@testable import Memberlist

@Suite(.scoped) struct NameOrderTests {
    @Test func `the order is right after members came, went and changed their slots`() {
        let endpoint = Endpoint(address: AddressBytes(127, 0, 0, 1), port: 1)
        var order = NameOrder()
        var random = SplitMix64(seed: 1)
        for _ in 0..<100 {
            let names = (0..<30).shuffled(using: &random).prefix(random.index(below: 30))
                .map { MemberName("node\($0)") }
            let members = names.map { name in
                Membership.Member(
                    Announcement(Alive(incarnation: 1, node: name, endpoint: endpoint)),
                    incarnation: 1,
                    state: .alive,
                    since: .origin
                )
            }
            #expect(order.slots(of: members).map { names[$0] } == names.sorted())
        }
    }
}
