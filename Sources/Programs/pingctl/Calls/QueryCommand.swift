// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI
import JSONText
import Terminal
import TextForms

/// `pingctl query`: both sides of queries.
struct QueryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "query",
        abstract: "Sends a query to the applications on all members, or answers queries.",
        discussion: """
            If the first argument is not a subcommand, it is the name of the query to send. \
            Applications on the members' hosts answer it. In a Serf cluster, the event handlers of \
            Serf agents answer too.

            EXAMPLES
              pingctl query load
              pingctl query serve load -- cat /proc/loadavg
            """,
        subcommands: [AskQueryCommand.self, ServeQueryCommand.self],
        defaultSubcommand: AskQueryCommand.self
    )
}

/// `pingctl query ask`, or without the word: POST /queries/{name}.
struct AskQueryCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "ask",
        abstract: "Sends a query to members, and prints each answer as it arrives.",
        discussion: """
            Each line of an answer starts with the member's name. The query finishes when all \
            members have answered, or after --timeout (at most 60s). Members that did not answer \
            are listed on standard error, and the exit code is 2, or 1 if none answered. You can \
            omit the word ask unless the query has the same name as a subcommand.

            EXAMPLES
              pingctl query load
              pingctl query ask load --to web1 --to web2 --timeout 3s
              pingctl query flush users --meta role=cache -o ndjson
            """
    )

    @Argument(help: ArgumentHelp("Name of the query.", valueName: "name"))
    var name: String

    @OptionGroup
    var payload: PayloadOptions

    @Option(
        help: ArgumentHelp(
            "Name of a member to query; repeatable. (default: all members)",
            valueName: "name"
        ),
        completion: MemberNames.completion
    )
    var to: [String] = []

    @Option(
        name: [.customLong("meta"), .customLong("tag")],
        help: ArgumentHelp(
            "Query only members with this tag. Repeat it to require several tags.",
            valueName: "key=value"
        )
    )
    var meta: [String] = []

    @Option(
        help: ArgumentHelp(
            "Query only members with a healthy instance of this service.",
            valueName: "name"
        )
    )
    var service: String?

    @Option(
        help: ArgumentHelp(
            "In a Serf cluster, the number of other members that also relay each answer, 0 to 8.",
            valueName: "number"
        )
    )
    var relay: Int?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        // The path of the API by which queries are taken.
        guard name != "next" else {
            throw ValidationError("a query cannot have the name next; use another one")
        }
        for tag in meta where TagText.parts(tag) == nil { throw TagText.error(tag) }
        guard 0...8 ~= relay ?? 0 else { throw ValidationError("--relay must be 0 to 8") }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let upload = Upload.bytes(try payload.bytes())
        guard format == .json else {
            let request = node.request(target, uploading: upload, waiting: NodeClient.grace)
            var follower = AnswerFollower(node, session)
            return try follower.follow(request)
        }
        let answer = try node.ask(
            target,
            uploading: upload,
            for: QueryResultBody.self,
            waiting: NodeClient.grace
        )
        session.write(json: answer.bytes)
        var outcome = QueryOutcome()
        outcome.answers = answer.body.answers.count
        outcome.failures = answer.body.failed
        outcome.silent = answer.body.silent
        return outcome.conclude(session.console)
    }

    private var target: String {
        var query = QueryText(["timeout": connection.givenTimeout?.text, "service": service])
        for member in to { query.append("to", member) }
        for case let (key, value)? in meta.map(TagText.parts) { query.append("meta." + key, value) }
        if let relay { query.append("relay", "\(relay)") }
        return "/queries/" + PercentEncoding.encode(name) + query.text
    }
}

/// The payload of an event or a query: nothing, a text, or a file.
struct PayloadOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("Text to send as the payload.", valueName: "text"))
    var text: String?

    @Option(
        help: ArgumentHelp(
            "File to send instead of text; - is standard input.",
            valueName: "file"
        ),
        completion: .file()
    )
    var file: String?

    func validate() throws {
        guard text == nil || file == nil else {
            throw ValidationError("use either a text or --file, not both")
        }
    }

    func bytes() throws(PingctlError) -> [UInt8] {
        guard let file else { return Array((text ?? "").utf8) }
        return try InputFile.named(file, limitBytes: MessageOptions.fileLimitBytes)
    }
}

/// What has come of a query.
struct QueryOutcome {
    /// Names that one sentence lists.
    private static let shownNames = 10

    var answers = 0
    var failures: [QueryAnswerBody] = []
    var silent: [String] = []

    /// Says on standard error who has not answered.
    func conclude(_ console: Console) -> ExitStatus {
        for failure in failures {
            console.complain("\(failure.from) failed: \(failure.error ?? "no reason given")")
        }
        if !silent.isEmpty {
            let more = silent.count - Self.shownNames
            let names = silent.prefix(Self.shownNames).joined(separator: ", ")
            console.complain("no answer from \(names)" + (more > 0 ? " and \(more) more" : ""))
        }
        guard answers > 0 else {
            if failures.isEmpty {
                console.complain(
                    silent.isEmpty
                        ? "no member matches, so the query was not sent; see pingctl members"
                        : "an application there must serve the query, for example with pingctl "
                            + "query serve"
                )
            }
            return .no
        }
        return failures.isEmpty && silent.isEmpty ? .done : .partly
    }
}

/// Shows the answers to a query as they come.
private struct AnswerFollower {
    private static let contentType = "application/x-ndjson"

    private let node: NodeClient
    private let session: CommandContext
    /// The beginning of a line whose end has not come.
    private var rest: [UInt8] = []
    private var outcome = QueryOutcome()
    private var hasEnded = false

    init(_ node: NodeClient, _ session: CommandContext) {
        self.node = node
        self.session = session
        node.pool.output = session.console
    }

    mutating func follow(_ request: TransferRequest) throws(PingctlError) -> ExitStatus {
        var request = request
        request.accepts = Self.contentType
        let transfer = try node.pool.start(request)
        defer { node.pool.cancel(transfer) }
        while true {
            // The body of a refusal is left for its error.
            if transfer.heardAt != nil, transfer.contentType == Self.contentType {
                try read(transfer.take())
            }
            guard let result = transfer.outcome else {
                try node.pool.turn(until: nil)
                continue
            }
            let reply = try result.get()
            guard reply.status == 200, reply.contentType == Self.contentType else {
                throw node.refusal(reply)
            }
            try read(reply.body)
            guard hasEnded else { throw .transfer(.connectionLost, node.server) }
            return outcome.conclude(session.console)
        }
    }

    private mutating func read(_ bytes: [UInt8]) throws(PingctlError) {
        guard bytes.contains(0x0A) else { return rest += bytes }
        var lines = (rest + bytes).split(separator: 0x0A, omittingEmptySubsequences: false)
        rest = Array(lines.popLast() ?? [])
        for line in lines where !line.isEmpty {
            let data = Data(line)
            let decoder = JSONDecoder()
            if session.format == .ndjson { session.write(json: Array(line)) }
            if let answer = try? decoder.decode(QueryAnswerBody.self, from: data) {
                show(answer)
            } else if let end = try? decoder.decode(QueryEndBody.self, from: data) {
                outcome.silent = end.silent
                hasEnded = true
            } else {
                throw .foreignAnswer(status: 200, node.server)
            }
        }
    }

    private mutating func show(_ answer: QueryAnswerBody) {
        guard answer.error == nil else { return outcome.failures.append(answer) }
        outcome.answers += 1
        guard session.format == .table else { return }
        let name = PrintableText.escaping(answer.from)
        var lines = (answer.text ?? "base64 " + (answer.base64 ?? "")).textLines
        if lines.count > 1, lines.last == "" { lines.removeLast() }
        for line in lines {
            session.console.write(foreign: Array("\(name): \(line)\n".utf8))
        }
    }
}
