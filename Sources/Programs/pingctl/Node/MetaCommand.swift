// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Findings
import GatewayAPI
import JSONText
import ServiceRouting
import Terminal
import TextForms

/// `pingctl meta`: this node's tags.
struct MetaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "meta",
        abstract: "Shows or changes the node's tags, which all members see.",
        discussion: """
            A node's tags are limited to 512 bytes in total, and pingd uses some of that itself. \
            Changes last until pingd stops: at each start, the tags are reset to those of pingd \
            --meta.

            EXAMPLES
              pingctl meta
              pingctl meta set zone=1a role=web
              pingctl meta unset role
            """,
        subcommands: [GetMetaCommand.self, SetMetaCommand.self, UnsetMetaCommand.self],
        defaultSubcommand: GetMetaCommand.self
    )
}

/// `pingctl meta get`: GET /meta.
struct GetMetaCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "get",
        abstract: "Shows the node's tags, and how much space is left for more.",
        discussion: """
            EXAMPLES
              pingctl meta get
              pingctl meta get -o json
            """
    )

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        session.show(try node.ask("/meta", for: MetaBody.self))
        return .done
    }
}

/// `pingctl meta set`: PATCH or PUT /meta.
struct SetMetaCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "set",
        abstract: "Sets tags of the node, and announces them to the cluster.",
        discussion: """
            Other tags are kept, unless you pass --replace. --timeout limits the wait for the \
            announcement, and is at most 60s. If it expires, the announcement continues, and the \
            exit code is 2.

            EXAMPLES
              pingctl meta set zone=1a role=web
              pingctl meta set --json weight=3 'ports=[80,443]'
              pingctl meta set --replace zone=1b
            """
    )

    @Argument(help: ArgumentHelp("The name of a tag, and its value.", valueName: "key=value"))
    var tags: [String]

    @Flag(help: "Read the values as JSON. (default: as text)")
    var json = false

    @Flag(help: "Remove all other tags.")
    var replace = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        for tag in tags {
            guard let (_, value) = TagText.parts(tag) else { throw TagText.error(tag) }
            // Pasted into the request as it is: it must not end early and go on with other tags.
            guard !json || JSONElements.isValue(value) else {
                throw ValidationError("--json needs a JSON value in \"\(tag)\"")
            }
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let body = JSONWriter.object { writer in
            for case let (key, value)? in tags.map(TagText.parts) {
                writer.key(key)
                if json { writer.raw(Array(value.utf8)[...]) } else { writer.string(value) }
            }
        }
        return try session.changeMeta(of: node, replace ? "PUT" : "PATCH", body)
    }
}

/// `pingctl meta unset`: PATCH /meta with nulls.
struct UnsetMetaCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "unset",
        abstract: "Removes tags from the node, and announces it to the cluster.",
        discussion: """
            Removing a tag that the node does not have is not an error. --timeout works as with \
            meta set.

            EXAMPLES
              pingctl meta unset zone role
            """
    )

    @Argument(help: ArgumentHelp("The name of a tag.", valueName: "key"))
    var keys: [String]

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let body = JSONWriter.object { json in
            for key in keys {
                json.key(key)
                json.null()
            }
        }
        return try session.changeMeta(of: node, "PATCH", body)
    }
}

extension CommandContext {
    /// Sends the tags (PUT) or a merge patch of them (PATCH, RFC 7396), and shows the result.
    fileprivate func changeMeta(
        of node: NodeClient,
        _ method: String,
        _ body: [UInt8]
    ) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask(
            "/meta" + QueryText(["timeout": node.timeout.text]).text,
            method: method,
            uploading: .json(body),
            for: MetaBody.self,
            waiting: NodeClient.grace
        )
        show(answer)
        guard answer.body.told != false else {
            console.complain(
                "the tags are changed, but not all members know it after \(node.timeout.text); the "
                    + "announcement continues"
            )
            return .partly
        }
        return .done
    }

    /// Shows the node's tags, one a line, and the room for more.
    fileprivate func show(_ answer: NodeClient.DecodedReply<MetaBody>) {
        show(answer.bytes) {
            let meta = answer.body
            var rows: [[Table.Cell]] = []
            if case .object(let fields) = meta.meta {
                rows = fields.map { ["\($0.key)", "\($0.value.plainText)"] }
            }
            let own = meta.reserved > 0 ? " (\(meta.reserved) by pingd itself)" : ""
            return (rows.isEmpty ? "" : console.table(["TAG", "VALUE"], rows) + "\n")
                + "\(meta.bytes) of \(meta.limit) bytes used\(own)\n"
        }
    }
}

/// A tag on the command line: `KEY=VALUE`.
enum TagText {
    /// The key ends at the first equals sign, and is not empty.
    static func parts(_ text: String) -> (key: String, value: String)? {
        let parts = text.parts(separatedBy: "=", atMost: 2)
        return parts.count == 2 && !parts[0].isEmpty ? (parts[0], parts[1]) : nil
    }

    static func error(_ text: String) -> ValidationError {
        ValidationError("write a tag as KEY=VALUE, not \"\(text)\"")
    }
}
