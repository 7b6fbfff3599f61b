// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// The width of lines, and the form of Markdown pages.
@Suite(.scoped) struct PageTests {
    @Test func `no line passes column 100`() {
        let files = SourceTree.sources + SourceTree.tests + SourceTree.scripts
        #expect(SourceTree.sources.count > 50, "the rules do not see the sources")
        for file in files {
            for (number, line) in file.lines.enumerated() where line.count > 100 {
                Issue.record("\(file.path):\(number + 1) has \(line.count) columns")
            }
        }
    }

    @Test func `a Markdown page has exactly one title`() {
        for page in SourceTree.pages {
            var isCode = false
            var titles = 0
            for line in page.lines {
                if line.hasPrefix("```") { isCode.toggle() }
                if !isCode && line.hasPrefix("# ") { titles += 1 }
            }
            #expect(titles == 1, "\(page.path)")
            #expect(!isCode, "\(page.path): a code block is not closed")
        }
        #expect(SourceTree.pages.count >= 4, "the rules do not see the pages")
    }
}
