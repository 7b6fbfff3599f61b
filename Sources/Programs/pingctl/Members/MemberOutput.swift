// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// How `pingctl members` shows members.
enum MemberFormat: ExpressibleByArgument, Equatable {
    case standard(OutputStyle)
    case hosts
    /// The text of the template, which `MemberLines` reads.
    case template(String)
    /// The path of a file with the template.
    case templateFile(String)

    private static let templateMark = "template="

    init?(argument: String) {
        if let style = OutputStyle(argument: argument) {
            self = .standard(style)
        } else if argument.lowercased() == "hosts" {
            self = .hosts
        } else if argument.hasPrefix(Self.templateMark) {
            let text = String(argument.dropFirst(Self.templateMark.count))
            // A template may begin with @ too, and has a placeholder.
            let isFile = text.hasPrefix("@") && !text.contains("{{")
            self = isFile ? .templateFile(String(text.dropFirst())) : .template(text)
        } else {
            return nil
        }
    }

    static var allValueStrings: [String] {
        OutputStyle.allCases.map(\.rawValue) + ["hosts", templateMark + "TEXT"]
    }

    static var defaultCompletionKind: CompletionKind {
        .list(OutputStyle.allCases.map(\.rawValue) + ["hosts", templateMark])
    }

    var defaultValueDescription: String {
        switch self {
        case .standard(let style): style.rawValue
        case .hosts: "hosts"
        case .template(let text): Self.templateMark + text
        case .templateFile(let path): Self.templateMark + "@" + path
        }
    }

    /// The lines for other programs; `nil` for a format that people or scripts read.
    func lines() throws(PingctlError) -> MemberLines? {
        switch self {
        case .standard: return nil
        case .hosts: return .hosts
        case .templateFile(let path): return try MemberLines(file: path)
        case .template(let text):
            do {
                return try MemberLines(template: text)
            } catch {
                throw .invalidTemplate(source: "-o", reason: error.sentence)
            }
        }
    }
}

/// How `pingctl members` shows members, and where they go.
struct MemberOutput: ParsableArguments {
    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: ArgumentHelp(
            "Output format. table fits the terminal, wide shows all columns, and name shows only "
                + "names. json is the raw response, and ndjson has one line per item. hosts, "
                + "template=TEXT and template=@FILE generate configuration files for other "
                + "programs.",
            valueName: "format"
        )
    )
    var format = MemberFormat.standard(.table)

    @Option(help: OutputOptions.columnsHelp)
    var columns: [String] = []

    @Option(
        help: ArgumentHelp(
            "File to write, with -o hosts or -o template.",
            valueName: "file"
        ),
        completion: .file()
    )
    var file: String?

    /// The style of a table or JSON.
    var style: OutputStyle { if case .standard(let style) = format { style } else { .table } }

    func validate() throws {
        guard columns.isEmpty || [.standard(.table), .standard(.wide)].contains(format) else {
            throw ValidationError(
                "--columns is for tables; leave out -o \(format.defaultValueDescription)"
            )
        }
    }

    func validate(watches: Bool, hasCommand: Bool, namesMembers: Bool, nodes: Int) throws {
        if case .standard = format {
            guard file == nil, !hasCommand else {
                throw ValidationError(
                    "--file and a command after -- need -o hosts or -o template=TEXT"
                )
            }
            return
        }
        guard !namesMembers else {
            throw ValidationError("with -o hosts and -o template=TEXT, choose members with --name")
        }
        guard nodes < 2 else {
            throw ValidationError("-o hosts and -o template=TEXT ask one node; give one --url")
        }
        guard file != "", file != "-" else {
            throw ValidationError(
                "--file is the name of a file; for standard output, leave it out"
            )
        }
        guard !watches || file != nil || hasCommand else {
            throw ValidationError(
                "--watch needs --file, or a command after -- that reads the lines"
            )
        }
    }
}
