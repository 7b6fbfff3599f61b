// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Comments cite sections of the protocols' pages, and whoever looks there finds them.
@Suite(.scoped) struct CitationTests {
    private struct Citation: Equatable {
        let page: String
        let section: String
    }

    private static let memberlist = "docs/internals/memberlist-protocol.md"
    private static let lanes = "docs/internals/lane-protocol.md"
    private static let serf = "docs/internals/serf-protocol.md"
    private static let transports = "docs/internals/other-transports.md"

    @Test func `every section of a protocol that is cited exists`() throws {
        let sections = [
            Self.memberlist: try Self.sections(of: Self.memberlist),
            Self.lanes: try Self.sections(of: Self.lanes),
            Self.serf: try Self.sections(of: Self.serf),
            Self.transports: try Self.sections(of: Self.transports),
        ]
        var seen = 0
        for file in SourceTree.sources + SourceTree.tests + SourceTree.scripts {
            for (index, line) in file.lines.enumerated() where line.has("§") {
                for citation in Self.citations(in: line) {
                    seen += 1
                    let exists = sections[citation.page]?.contains(citation.section) == true
                    #expect(
                        exists,
                        "\(file.path):\(index + 1): \(citation.page) has no §\(citation.section)"
                    )
                }
            }
        }
        #expect(seen > 100, "the rules do not see the citations")
    }

    @Test func `each section of a list is cited`() {
        let line =
            "(protocol §5.7, §12), see docs/internals/lane-protocol.md §4 to §6. RFC 9112 §99 "
            + "docs/internals/serf-protocol.md §13.2"
        let expected = [
            Citation(page: Self.memberlist, section: "5.7"),
            Citation(page: Self.memberlist, section: "12"),
            Citation(page: Self.lanes, section: "4"),
            Citation(page: Self.lanes, section: "6"),
            Citation(page: Self.serf, section: "13.2"),
        ]
        #expect(Self.citations(in: line[...]) == expected)
    }

    /// The sections that a line cites, such as `protocol §5.2` and
    /// `docs/internals/lane-protocol.md §2`.
    private static func citations(in line: Substring) -> [Citation] {
        let pattern =
            #/((?:\w+-)?protocol|spec|transports)(?:\.md)? (§[0-9.]+(?:(?:,| and| to) §[0-9.]+)*)/#
        var citations: [Citation] = []
        for match in line.matches(of: pattern) {
            let page =
                switch match.1 {
                case "lane-protocol": lanes
                case "serf-protocol": serf
                case "transports": transports
                default: memberlist
                }
            for number in match.2.matches(of: #/([0-9]+(?:\.[0-9]+)?)/#) {
                citations.append(Citation(page: page, section: String(number.1)))
            }
        }
        return citations
    }

    /// The numbers that the headings of a page begin with.
    private static func sections(of path: String) throws -> Set<String> {
        let page = try #require(SourceTree.file(path), "there is no \(path)")
        var sections: Set<String> = []
        for line in page.lines where line.hasPrefix("## ") || line.hasPrefix("### ") {
            guard let number = line.split(separator: " ").dropFirst().first else { continue }
            sections.insert(String(number.hasSuffix(".") ? number.dropLast() : number))
        }
        return sections
    }
}
