// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct PaddingTests {
    @Test func `a short text is filled up, and a long one stays whole`() {
        #expect("é".leftAligned(width: 3) == "é  " && "é".rightAligned(width: 3) == "  é")
        #expect("long".leftAligned(width: 3) == "long" && "long".rightAligned(width: 3) == "long")
    }

    @Test func `hexadecimal keeps its leading zeros`() {
        #expect(UInt64(0xAB).hexadecimal(digits: 16) == "00000000000000ab")
        #expect(UInt32(0x1F600).hexadecimal(digits: 4) == "1f600")
        #expect(([0, 0x0F, 0xF0] as [UInt8]).hexadecimal == "000ff0")
    }
}
