// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import TestSupport
import Testing

@testable import pingctl

@Suite(.scoped) struct TableTests {
    @Test(arguments: [
        ("node1", 5), ("", 0), ("näh", 3), ("na\u{308}h", 3), ("節点", 4), ("ｎ", 2), ("노드", 4),
        ("🚀", 2), ("👩‍👩‍👧", 2), ("❤\u{FE0F}", 2), ("🇩🇪", 2), ("\u{200B}", 0),
    ])
    func `a text takes as many columns as a terminal gives it`(text: String, columns: Int) {
        #expect(DisplayWidth.columns(of: text) == columns)
    }

    @Test func `columns stay aligned under names of every script`() {
        var table = Table(header: ["NAME", "STATE"], isColoured: false)
        let rows = ["node1", "節点1", "🚀"].map { [Table.Cell($0), Table.Cell("alive")] }
        #expect(
            table.rendered(rows) == """
                NAME   STATE
                node1  alive
                節点1  alive
                🚀     alive

                """
        )
    }

    @Test func `colour changes no column and ends with its cell`() {
        var table = Table(header: ["STATE", "X"], isColoured: true)
        let rows = [[Table.Cell("dead", colour: .red), Table.Cell("y")]]
        #expect(table.rendered(rows) == "STATE  X\n\u{1B}[31mdead\u{1B}[0m   y\n")
    }

    @Test func `a cell with nothing in it is a dash`() {
        var table = Table(header: ["A", "B"], isColoured: false)
        #expect(table.rendered([[Table.Cell(""), Table.Cell("b")]]) == "A  B\n-  b\n")
    }

    @Test func `rows that come later keep the width of the first ones`() {
        var table = Table(header: ["A", "B"], isColoured: false)
        _ = table.rendered([[Table.Cell("longer"), Table.Cell("b")]])
        #expect(table.continued([[Table.Cell("x"), Table.Cell("y")]]) == "x       y\n")
    }

    @Test func `a narrow terminal gets fewer columns, and a last one that is cut`() {
        var table = Table(
            header: ["A", "B", "C", "TAIL"],
            isColoured: false,
            dispensable: [1, 0],
            tailColumns: 6
        )
        let row = ["aaaa", "bbbb", "cccc", "節点 and more"].map { Table.Cell($0) }
        func shown(_ columns: Int?) -> String {
            table.terminalColumns = columns
            return table.rendered([row])
        }
        let whole = "A     B     C     TAIL\naaaa  bbbb  cccc  節点 and more\n"
        #expect(shown(nil) == whole)
        #expect(shown(31) == whole)
        #expect(shown(30) == "A     B     C     TAIL\naaaa  bbbb  cccc  節点 and mo…\n")
        #expect(shown(24) == "A     B     C     TAIL\naaaa  bbbb  cccc  節点 …\n")
        #expect(shown(23) == "A     C     TAIL\naaaa  cccc  節点 and m…\n")
        #expect(shown(17) == "C     TAIL\ncccc  節点 and m…\n")
        // Nothing is left to cut: the terminal breaks the line.
        #expect(shown(5) == "C     TAIL\ncccc  節点 and more\n")
    }

    @Test func `one long name wraps its own row, and takes no column from the others`() {
        var table = Table(
            header: ["NAME", "ADDRESS", "TAGS"],
            isColoured: false,
            dispensable: [1]
        )
        table.terminalColumns = 40
        let long = "ip-10-0-12-34.eu-central-1.internal"
        let rows = ["web1", long, "web2"].map { name in
            [Table.Cell(name), Table.Cell("10.0.0.1:7946"), Table.Cell("zone=1a")]
        }
        #expect(
            table.rendered(rows) == """
                NAME  ADDRESS        TAGS
                web1  10.0.0.1:7946  zone=1a
                \(long)
                      10.0.0.1:7946  zone=1a
                web2  10.0.0.1:7946  zone=1a

                """
        )
        // A file or a pipe gets one line for each row.
        table.terminalColumns = nil
        #expect(table.rendered(rows).split(separator: "\n").count == 4)
    }

    @Test func `times are short where there is no room, before a column is left out`() {
        var table = Table(header: ["TIME", "NAME", "X"], isColoured: false, dispensable: [0])
        let row = [Table.Cell(time: "2026-11-22T22:00:01.250Z"), Table.Cell("web1"), "x"]
        table.terminalColumns = 30
        #expect(table.rendered([row]).hasSuffix("\n11-22 22:00:01Z  web1  x\n"))
        table.terminalColumns = 80
        #expect(table.rendered([row]).hasSuffix("\n2026-11-22T22:00:01.250Z  web1  x\n"))
        #expect(Table.Cell(time: "soon").short == nil)
    }

    @Test func `columns are shown in the order that was asked for`() {
        let header = ["NAME", "STATE", "META"]
        #expect(TableLayout(.table, columns: ["state,name"]).choice(of: header) == [1, 0])
        #expect(TableLayout(.name).choice(of: header) == [0])
        #expect(TableLayout(.name).choice(of: ["TIME", "MEMBER"]) == [1])
        #expect(TableLayout(.wide).choice(of: header) == nil)
        let unknown = TableLayout(.table, columns: ["foo"])
        #expect(unknown.choice(of: header) == nil)
        #expect(
            unknown.complaint(about: header)
                == "unknown column FOO; use NAME, STATE, META"
        )
    }

    @Test(arguments: [
        ("\u{1B}[2J", #"\u{1b}[2J"#), ("a\nb", #"a\nb"#), ("\t\r", #"\t\r"#),
        ("\u{9B}31m", #"\u{9b}31m"#), ("\u{7F}", #"\u{7f}"#), ("a\u{202E}b", #"a\u{202e}b"#),
        ("\u{2028}", #"\u{2028}"#), ("web1\u{200B}", #"web1\u{200b}"#),
        ("plain näh 節点", "plain näh 節点"),
        ("👩‍👩‍👧", "👩‍👩‍👧"),
    ])
    func `a name cannot drive the terminal`(name: String, shown: String) {
        #expect(PrintableText.escaping(name) == shown)
    }

    @Test func `an answer beyond the limit is not taken`() {
        let collector = AnswerCollector(limitBytes: 3)
        let isTaken = [[1, 2], [3], [4]].map { (piece: [UInt8]) in
            piece.withUnsafeBytes { collector.append($0) }
        }
        #expect(isTaken == [true, true, false])
        #expect(collector.bytes == [1, 2, 3])
        #expect(collector.isOverflowing)
    }
}
