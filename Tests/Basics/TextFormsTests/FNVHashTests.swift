// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct FNVHashTests {
    @Test(
        arguments: [
            ("", 0xCBF2_9CE4_8422_2325), ("a", 0xAF63_DC4C_8601_EC8C),
            ("foobar", 0x8594_4171_F739_67E8),
        ] as [(String, UInt64)]
    )
    func `the published vectors hold`(text: String, value: UInt64) {
        var hash = FNVHash()
        hash.add(text.utf8)
        #expect(hash.value == value)
    }

    @Test func `a digest has the low half of the value`() {
        #expect(UInt32(FNVHash.digest(of: "foobar".utf8), radix: 36) == 0xF739_67E8)
    }

    @Test func `a terminated text ends with a zero byte`() {
        var (terminated, plain) = (FNVHash(), FNVHash())
        terminated.add(terminated: "ab")
        plain.add("ab\0".utf8)
        #expect(terminated.value == plain.value)
    }
}
