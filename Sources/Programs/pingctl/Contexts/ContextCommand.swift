// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import Glibc
import JSONText

/// `pingctl context`: names for nodes.
struct ContextCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "context",
        abstract: "Saves a node's URL, token file and certificates under a name.",
        discussion: """
            pingctl uses the current context if neither --url nor PINGCTL_URL is set. Contexts are \
            saved in $XDG_CONFIG_HOME/pingctl/config.yaml (~/.config/pingctl), which only you can \
            read. Tokens stay in their own files.

            EXAMPLES
              pingctl context add prod --url https://web1.example --token-file prod.token
              pingctl context use prod
              pingctl context
              pingctl --context prod members
            """,
        subcommands: [
            ListContextsCommand.self, AddContextCommand.self, UseContextCommand.self,
            ShowContextCommand.self, RemoveContextCommand.self,
        ],
        defaultSubcommand: ListContextsCommand.self
    )
}

/// `pingctl context add`: asks no node.
struct AddContextCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "add",
        abstract: "Saves a node as a context, or updates the context.",
        discussion: """
            The first context becomes the current one. pingctl does not contact the node.

            EXAMPLES
              pingctl context add local --url unix:/run/pingd.sock
              pingctl context add prod --url https://web1.example --token-file prod.token
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Name of the context: letters, digits, dots, dashes, underscores.",
            valueName: "name"
        )
    )
    var name: String

    @Option(help: ArgumentHelp("URL of the node's HTTP API.", valueName: "url"))
    var url: String

    @Option(
        help: ArgumentHelp("File with the API token.", valueName: "file"),
        completion: .file()
    )
    var tokenFile: String?

    @Option(
        help: ArgumentHelp("File with the CA certificates to trust.", valueName: "file"),
        completion: .file()
    )
    var cacert: String?

    @Option(help: ConnectionOptions.certificateHelp, completion: .file())
    var clientCert: String?

    @Option(help: ConnectionOptions.keyHelp, completion: .file())
    var clientKey: String?

    @Flag(help: "Read a username and password from ~/.netrc.")
    var netrc = false

    func validate() throws {
        guard NodeContext.isName(name) else {
            throw ValidationError(
                "a context's name must be 1 to 64 letters, digits, dots, dashes and underscores"
            )
        }
        try ConnectionOptions.checkKey(clientKey, for: clientCert)
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard NodeURL(url) != nil else { throw .invalidURL(url, source: "--url") }
        let store = ContextStore(environment: session.environment)
        var file = try store.read()
        file.put(
            NodeContext(
                name: name,
                url: url,
                tokenFile: try tokenFile.map(Self.absolute),
                authorityFile: try cacert.map(Self.absolute),
                certificateFile: try clientCert.map(Self.absolute),
                keyFile: try clientKey.map(Self.absolute),
                usesNetrc: netrc
            )
        )
        if file.contexts.count == 1 { file.current = name }
        try store.write(file)
        session.console.write("context \(name): \(url)\(file.current == name ? ", in use" : "")\n")
        return .done
    }

    /// Makes a path that does not depend on the working directory.
    private static func absolute(_ path: String) throws(PingctlError) -> String {
        guard let resolved = realpath(path, nil) else {
            throw .unreadableFile(path: path, errno: errno)
        }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}

/// `pingctl context list`: asks no node.
struct ListContextsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Lists the contexts, and marks the current one with an asterisk.",
        discussion: """
            EXAMPLES
              pingctl context list
              pingctl context list -o ndjson
            """
    )

    @OptionGroup(title: "Output")
    var output: OutputOptions

    var format: OutputFormat { output.format }
    var layout: TableLayout { output.layout }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let file = try ContextStore(environment: session.environment).read()
        session.show(file.contexts, of: file)
        return .done
    }
}

/// `pingctl context remove`: asks no node.
struct RemoveContextCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "remove",
        abstract: "Removes a context, but not the files that it refers to.",
        discussion: """
            EXAMPLES
              pingctl context remove prod
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the context; see pingctl context list.", valueName: "name"),
        completion: ContextNames.completion
    )
    var name: String

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try ContextStore(environment: session.environment).update(name) { file in
            file.remove(name)
            if file.current == name { file.current = nil }
        }
        return .done
    }
}

/// `pingctl context show`: asks no node.
struct ShowContextCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "show",
        abstract: "Shows one context, or the current one.",
        discussion: """
            EXAMPLES
              pingctl context show
              pingctl context show prod -o json
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the context. (default: the current one)", valueName: "name"),
        completion: ContextNames.completion
    )
    var name: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    var format: OutputFormat { output.format }
    var layout: TableLayout { output.layout }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let file = try ContextStore(environment: session.environment).read()
        guard let context = try file.context(name) else {
            session.console.complain("no context is in use; see pingctl context use")
            return .no
        }
        session.show([context], of: file)
        return .done
    }
}

/// `pingctl context use`: asks no node.
struct UseContextCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "use",
        abstract: "Makes a context the current one.",
        discussion: """
            EXAMPLES
              pingctl context use prod
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the context; see pingctl context list.", valueName: "name"),
        completion: ContextNames.completion
    )
    var name: String

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try ContextStore(environment: session.environment).update(name) { $0.current = name }
        return .done
    }
}

extension CommandContext {
    /// Shows some or all contexts of a file.
    fileprivate func show(_ contexts: [NodeContext], of file: ContextFile) {
        let json = JSONWriter.object { json in
            json.member("contexts", contexts) { json, context in
                json.object { json in
                    json.member("name", context.name)
                    json.member("inUse", context.name == file.current)
                    json.member("url", context.url)
                    if let path = context.tokenFile { json.member("tokenFile", path) }
                    if let path = context.authorityFile { json.member("cacert", path) }
                    if let path = context.certificateFile { json.member("clientCert", path) }
                    if let path = context.keyFile { json.member("clientKey", path) }
                    json.member("netrc", context.usesNetrc)
                }
            }
        }
        show(json, listing: "contexts") {
            console.table(
                ["NAME", "IN USE", "URL", "NETRC", "TOKEN FILE", "CA FILE", "CERTIFICATE"],
                dispensable: [3],
                contexts.map { context in
                    [
                        "\(context.name)",
                        Table.Cell(context.name == file.current ? "*" : "", colour: .green),
                        "\(context.url)", context.usesNetrc ? "yes" : "",
                        "\(context.tokenFile ?? "")", "\(context.authorityFile ?? "")",
                        "\(context.certificateFile ?? "")",
                    ]
                }
            )
        }
    }
}

/// Names of contexts, for a shell that completes them.
enum ContextNames {
    static var completion: CompletionKind { .custom { _, _, _ in names() } }

    /// Empty if the file is missing or unreadable; completion has no way to show an error.
    private static func names() -> [String] {
        let store = ContextStore(environment: ProcessInfo.processInfo.environment)
        return (try? store.read())?.contexts.map(\.name) ?? []
    }
}
