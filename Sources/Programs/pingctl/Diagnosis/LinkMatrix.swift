// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// The links that the doctor has tested: a row for each tester, and a column for each target.
struct LinkMatrix {
    /// Members up to which cells have room for words and times.
    private static let roomy: Int = 8
    /// Members up to which a matrix is shown; of more, the failing links are listed.
    private static let largest: Int = 64
    /// A short word and a letter for each state of a link.
    private static let signs: [String: (word: String, letter: String)] = [
        "process-ended": ("refused", "R"), "unresponsive": ("hangs", "H"),
        "udp-blocked": ("no-udp", "U"), "tcp-blocked": ("no-tcp", "T"),
        "one-way": ("one-way", "O"), "unreachable": ("silent", "X"), "lossy-link": ("loss", "L"),
        "slow-link": ("slow", "S"), "mtu-black-hole": ("mtu", "M"), "flapping": ("flaps", "F"),
        "unknown": ("unknown", "?"),
    ]

    private let links: [LinkBody]
    private let names: [String]

    init(_ links: [LinkBody]) {
        self.links = links
        names = Set(links.flatMap { [$0.from, $0.to] }).sorted()
    }

    /// The matrix and its legend, below an empty line.
    func text(for console: Console) -> String {
        guard !links.isEmpty else { return "\nNo link was tested.\n" }
        guard names.count <= Self.largest else { return "\n" + list(for: console) }
        let isRoomy = names.count <= Self.roomy
        let byTester = Dictionary(grouping: links, by: \.from)
        let rows: [[Table.Cell]] = names.enumerated().map { index, name in
            let own = Dictionary((byTester[name] ?? []).map { ($0.to, $0) }) { first, _ in first }
            let label = [Table.Cell("\(index + 1)"), Table.Cell(name)]
            guard isRoomy else {
                let letters = names.map { $0 == name ? "\\" : Self.letter(of: own[$0]) }
                let isWell = own.values.allSatisfy { $0.state == "ok" }
                return label + [Table.Cell(letters.joined(), colour: isWell ? nil : .red)]
            }
            return label + names.map { $0 == name ? .blank : Self.cell(of: own[$0]) }
        }
        let numbers = names.indices.map { "\($0 + 1)" }
        let targets = isRoomy ? numbers.map { "TO " + $0 } : [String(numbers.compactMap(\.last))]
        var table = Table(header: ["#", "FROM"] + targets, isColoured: console.isColoured)
        var legend = Paragraphs(for: console)
        legend.add(self.legend(isRoomy: isRoomy))
        return "\n" + table.rendered(rows) + legend.text
    }

    private func legend(isRoomy: Bool) -> String {
        let meanings = Set(links.map(\.state)).subtracting(["ok"]).sorted().map { state in
            let sign = Self.signs[state] ?? (word: state, letter: "!")
            return ", \(isRoomy ? sign.word : sign.letter): \(state)"
        }
        let start = isRoomy ? "Numbers: round trips in ms" : "A column for each member. Dot: works"
        return start + ", -: not tested" + meanings.joined() + "."
    }

    private static func letter(of link: LinkBody?) -> String {
        guard let link else { return "-" }
        return link.state == "ok" ? "." : signs[link.state]?.letter ?? "!"
    }

    private static func cell(of link: LinkBody?) -> Table.Cell {
        guard let link else { return Table.Cell("", colour: .dim) }
        let time = link.roundTripMilliseconds.map { milliseconds in
            milliseconds < 10
                ? "\((milliseconds * 10).rounded() / 10)" : "\(Int(min(milliseconds, 1e9)))"
        }
        switch link.state {
        case "ok": return Table.Cell(time ?? "ok", colour: .green)
        case "slow-link": return Table.Cell("slow:\(time ?? "?")", colour: .red)
        case "lossy-link" where link.smallPings.lost > 0 && link.smallPings.sent > 0:
            let share = Double(link.smallPings.lost) / Double(link.smallPings.sent)
            return Table.Cell("loss:\(Int((min(share, 1) * 100).rounded()))%", colour: .red)
        default:
            let word = signs[link.state]?.word ?? link.state
            return Table.Cell(word, colour: link.state == "unknown" ? .yellow : .red)
        }
    }

    private func list(for console: Console) -> String {
        let failing = links.filter { $0.state != "ok" }
        let count = "\(links.count - failing.count) of \(links.count) tested links work.\n"
        guard !failing.isEmpty else { return count }
        var table = Table(header: ["FROM", "TO", "STATE"], isColoured: console.isColoured)
        let rows = failing.map { [Table.Cell($0.from), Table.Cell($0.to), Table.Cell($0.state)] }
        return table.rendered(rows) + count
    }
}
