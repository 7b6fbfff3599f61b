// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct SpellingTests {
    @Test(arguments: [
        ("send", "send", 0), ("sen", "send", 1), ("sends", "send", 1), ("sand", "send", 1),
        ("sned", "send", 2), ("", "ab", 2), ("ab", "", 2), ("kitten", "sitting", 3),
    ])
    func `a word is found from its distance on`(typed: String, known: String, edits: Int) {
        #expect(Spelling.nearest(to: typed, among: [known], atMost: edits) == known)
        #expect(Spelling.nearest(to: typed, among: [known], atMost: edits - 1) == nil)
    }

    @Test func `of the nearest words the first wins`() {
        #expect(Spelling.nearest(to: "web", among: ["web12", "web2", "web1"], atMost: 2) == "web2")
    }

    @Test func `the caller says what a letter is`() {
        #expect(Spelling.nearest(to: "sénd", among: ["send"], atMost: 1) == "send")
        #expect(Spelling.nearest(to: "sénd", among: ["send"], atMost: 1) { Array($0.utf8) } == nil)
        #expect(Spelling.nearest(to: "Send", among: ["send"], atMost: 0) == nil)
    }
}
