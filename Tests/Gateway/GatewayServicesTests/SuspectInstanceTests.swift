// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayTestSupport
@testable import Memberlist

@Suite(.scoped) struct SuspectInstanceTests {
    @Test(arguments: [(Member.State.alive, "b"), (.dead, "c")])
    func `a suspect gets requests only if no other member can`(state: Member.State, chosen: String)
        throws
    {
        let (node, meta) = (ScriptedNode(), #"{"pingd.svc":"api:hfit000000:80"}"#)
        let members = [
            Member("a"), Member("b", state, meta: meta), Member("c", .suspect, meta: meta),
        ]
        node.script.withLock {
            $0.snapshot = MemberSnapshot(version: 1, localName: "a", members: members)
        }
        let service = try Roster(node, history: MemberHistory()).servicesSoFar.service(named: "api")
        #expect(service.candidates.all.map(\.key.member) == [chosen])
    }
}
