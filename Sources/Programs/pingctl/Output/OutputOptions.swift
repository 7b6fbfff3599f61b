// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// How an answer is shown.
struct OutputOptions: ParsableArguments {
    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: ArgumentHelp(
            "Output format. table fits the terminal, wide shows all columns, and name shows only "
                + "names. json is the raw response, and ndjson has one line per item.",
            valueName: "format"
        )
    )
    var style = OutputStyle.table

    static var columnsHelp: ArgumentHelp {
        ArgumentHelp(
            "Columns of the table to show, such as NAME,STATE; repeatable.",
            valueName: "names"
        )
    }

    @Option(help: OutputOptions.columnsHelp)
    var columns: [String] = []

    func validate() throws {
        guard columns.isEmpty || [.table, .wide].contains(style) else {
            throw ValidationError("--columns is for tables; leave out -o \(style.rawValue)")
        }
    }

    var format: OutputFormat { style.format }
    var layout: TableLayout { TableLayout(style, columns: columns) }
}

/// What `-o` can be.
enum OutputStyle: String, CaseIterable, ExpressibleByArgument {
    case table
    /// A table with all columns, whatever the width of the terminal.
    case wide
    /// The names in a table, a line each.
    case name
    case json
    case ndjson

    init?(argument: String) { self.init(rawValue: argument.lowercased()) }

    var format: OutputFormat {
        switch self {
        case .table, .wide, .name: .table
        case .json: .json
        case .ndjson: .ndjson
        }
    }
}

/// How an answer is shown.
enum OutputFormat: String, CaseIterable, ExpressibleByArgument {
    /// Aligned, for people.
    case table
    /// The server's bytes.
    case json
    /// One line of JSON per member or recipient.
    case ndjson
}

/// Which columns of a table are shown, and how wide they may be.
struct TableLayout: Equatable {
    /// Whether all columns are shown in full.
    var isWide = false
    /// Whether only the names are shown.
    var showsNames = false
    /// Headers in capitals, in the order that was asked for; empty: all.
    var columns: [String] = []

    init() {}

    init(_ style: OutputStyle, columns: [String] = []) {
        isWide = style == .wide
        showsNames = style == .name
        self.columns = columns.flatMap { $0.split(separator: ",") }.map { $0.uppercased() }
    }

    /// The columns to show under a header; `nil`: all of them.
    func choice(of header: [String]) -> [Int]? {
        // A table without a header is a list of facts.
        guard header.contains(where: { !$0.isEmpty }) else { return nil }
        if showsNames {
            return [["NAME", "ID", "MEMBER"].compactMap { header.firstIndex(of: $0) }.first ?? 0]
        }
        let chosen = columns.compactMap { header.firstIndex(of: $0) }
        return chosen.isEmpty ? nil : chosen
    }

    /// A sentence about columns that a table does not have; `nil` if it has all.
    func complaint(about header: [String]) -> String? {
        let unknown = columns.filter { !header.contains($0) }
        guard !unknown.isEmpty, header.contains(where: { !$0.isEmpty }) else { return nil }
        return "unknown column \(unknown.joined(separator: ", ")); use "
            + header.joined(separator: ", ")
    }
}
