// SPDX-License-Identifier: Apache-2.0

import Findings
import Foundation
import TestSupport
import Testing

@testable import GatewayHealth

/// Whoever gets a finding reads on a page what it means.
@Suite(.scoped) struct FindingPageTests {
    @Test func `the page of findings has a section for each code, with its meaning`() throws {
        let page = try String(
            contentsOf: Repository.file("docs/reference/findings.md"),
            encoding: .utf8
        )
        let sections = page.components(separatedBy: "\n### ").dropFirst()
        let codes = sections.map { $0.prefix { $0 != "\n" }.trimmingCharacters(in: ["`"]) }
        #expect(codes.sorted() == FindingCode.allCases.map(\.rawValue).sorted())
        for section in sections {
            #expect(section.split(separator: "\n").count > 1, "\(section.prefix(40))")
        }
    }
}
