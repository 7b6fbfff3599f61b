// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct SplittingTests {
    @Test func `no letter hides a separator`() {
        #expect("a\u{600},\u{301}b,".parts(separatedBy: ",") == ["a\u{600}", "\u{301}b", ""])
        #expect("a\u{600};b".part(before: ";") == "a\u{600}")
        #expect("a\r\nb\n\u{301}\r".textLines == ["a", "b", "\u{301}\r"])
    }

    @Test func `the last part keeps the separators that are left`() {
        #expect("k=a=b".parts(separatedBy: "=", atMost: 2) == ["k", "a=b"])
        #expect("".parts(separatedBy: "=", atMost: 2) == [""])
    }

    @Test func `people, headers and files differ in what is white space`() {
        let text = " \t\n\u{A0}a b\u{A0}\r\n\t "
        #expect(text.trimmed == "a b")
        #expect(text.withoutOuterSpace == "\n\u{A0}a b\u{A0}\r\n")
        #expect(Array(text.utf8).trimmed.elementsEqual("\u{A0}a b\u{A0}".utf8))
    }

    @Test(arguments: ["", " ", " \t "])
    func `white space alone leaves nothing`(text: String) {
        #expect(text.trimmed == "" && text.withoutOuterSpace == "")
        #expect(Array(text.utf8).trimmed.isEmpty)
    }
}
