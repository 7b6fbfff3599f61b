// SPDX-License-Identifier: Apache-2.0

import Messaging
import Serf
import TestSupport
import Testing

@Suite(.scoped) struct MemberEndingTests {
    @Test(arguments: [
        (#"{"pingd":{"v":1},"pingd.end":"stop"}"#, true),
        (#"{"pingd.found":"0","pingd.end":"leave"}"#, false),
        // A pingd node whose tag has not arrived.
        (#"{"pingd":{"v":1},"pingd.found":"0"}"#, true), (#"{"pingd.jobs":"h-1"}"#, true),
        // Programs that embed the library, and others.
        (#"{"pingd":{"v":1}}"#, false), (#"{"a":{"pingd.end":"stop"}}"#, false),
        (#"{"note":"pingd.end"}"#, false), ("pingd.end=stop", false), ("", false),
    ])
    func `only a pingd node that was not retired is expected back`(metadata: String, isStop: Bool) {
        #expect(MemberEnding.isStop(leavingWith: Array(metadata.utf8)) == isStop)
    }

    @Test func `full tags count as a stop only at a member with lanes`() {
        let filling = #""a":"\#(String(repeating: "7", count: 480))""#
        #expect(MemberEnding.isStop(leavingWith: Array(#"{\#(filling),"pingd":{"v":1}}"#.utf8)))
        #expect(!MemberEnding.isStop(leavingWith: Array(#"{\#(filling),"other":{"v":1}}"#.utf8)))
    }

    @Test func `the tags of a Serf cluster say the same`() {
        #expect(MemberEnding.isStop(leavingWith: Tags.encoded(["pingd.end": "stop"])))
        #expect(!MemberEnding.isStop(leavingWith: Tags.encoded(["role": "consul"])))
        #expect(MemberEnding(announcedIn: Tags.encoded(["pingd.end": "leave"])) == .leave)
        #expect(MemberEnding(announcedIn: Tags.encoded(["pingd.found": "0"])) == nil)
    }
}
