// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl rpc serve`: GET /rpc/next and POST /rpc/{id}/reply, with a command between them.
struct ServeMethodCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "serve",
        abstract: "Serves a method by running a command for each call.",
        discussion: """
            pingctl runs the command once for each call, with the call's payload on standard \
            input, and sends its standard output as the reply. If the command exits with a \
            non-zero code, the call fails, and the last line of its standard error becomes the \
            error message. A command that runs longer than --lease is killed. Its environment \
            contains PINGCTL_CALL_METHOD, PINGCTL_CALL_FROM, PINGCTL_CALL_ID, PINGCTL_CALL_ATTEMPT \
            and PINGCTL_CALL_DEADLINE.

            pingctl prints one line for each call. On Ctrl-C or SIGTERM, it finishes the calls in \
            progress and exits with 0. A second signal stops it immediately.

            EXAMPLES
              pingctl rpc serve upper -- tr a-z A-Z
              pingctl rpc serve resize --parallel 2 --lease 2m -- convert - -resize 50% -
              pingctl rpc serve add,multiply -- sh -c 'exec ./"$PINGCTL_CALL_METHOD"'
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Method to serve, or several separated by commas.",
            valueName: "method"
        )
    )
    var method: String

    @OptionGroup
    var serving: ServeOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try LeaseOptions.check(methods: ServeOptions.names(method)) }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try serving.serve(.calls, ServeOptions.names(method), of: node, session)
    }
}

/// `pingctl query serve`: GET /queries/next and POST /queries/{id}/answer, with a command between
/// them.
struct ServeQueryCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "serve",
        abstract: "Answers queries with a command, whose output is the answer.",
        discussion: """
            pingctl runs the command once for each query, with the query's payload on standard \
            input, and sends its standard output as the answer. In a Serf cluster, an answer is \
            limited to about 980 bytes. If the command exits with a non-zero code, there is no \
            answer; outside Serf clusters, the last line of its standard error is reported as the \
            reason. A command that runs longer than --lease is killed. Its environment contains \
            PINGCTL_QUERY_NAME, PINGCTL_QUERY_FROM, PINGCTL_QUERY_ID, PINGCTL_QUERY_ATTEMPT and \
            PINGCTL_QUERY_DEADLINE.

            pingctl prints one line for each query. On Ctrl-C or SIGTERM, it finishes the queries \
            in progress and exits with 0. A second signal stops it immediately.

            EXAMPLES
              pingctl query serve load -- cat /proc/loadavg
              pingctl query serve df,uptime -- sh -c 'exec "$PINGCTL_QUERY_NAME"'
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Query to answer, or several separated by commas.",
            valueName: "name"
        )
    )
    var name: String

    @OptionGroup
    var serving: ServeOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        for name in ServeOptions.names(name) where !(1...255 ~= name.utf8.count) {
            throw ValidationError("a query's name must be 1 to 255 bytes")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try serving.serve(.queries, ServeOptions.names(name), of: node, session)
    }
}

/// How a command answers calls or queries.
struct ServeOptions: ParsableArguments {
    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command")
    )
    var command: [String] = []

    @Option(
        help: ArgumentHelp(
            "Number of commands to run concurrently, 1 to 14.",
            valueName: "number"
        )
    )
    var parallel = 4

    @Option(help: ArgumentHelp("Exit after serving this many.", valueName: "number"))
    var count: Int?

    @OptionGroup(title: "Leases")
    var leasing: LeaseOptions

    @OptionGroup(title: "Following")
    var staying: FollowOptions

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError("write the command after --, as in: serve upper -- tr a-z A-Z")
        }
        guard 1...14 ~= parallel else { throw ValidationError("--parallel must be 1 to 14") }
        guard count ?? 1 > 0 else { throw ValidationError("--count must be at least 1") }
    }

    /// The names in an argument, which commas separate.
    static func names(_ list: String) -> [String] {
        list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    }

    /// Runs the command for each call or query, until `--count` is reached or a signal comes.
    fileprivate func serve(
        _ work: ServedWork,
        _ names: [String],
        of node: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        try CommandRun.check(command[0], path: session.environment["PATH"])
        CommandRun.prepare(node.pool, session.console)
        let answering = WorkerCommand(
            words: command,
            parallel: parallel,
            count: count,
            timeLimit: leasing.lease,
            // The largest reply that is offered to the node, which has a limit of its own.
            outputLimitBytes: MessageOptions.fileLimitBytes
        )
        let source = CallSource(work, names, self, node, session)
        // A failed call is the caller's concern.
        _ = try Worker(source, running: answering, session.console).run()
        return .done
    }
}

/// What a command answers.
enum ServedWork {
    /// Calls of a method, by programs beside other members.
    case calls
    /// Queries, which a member asks many others.
    case queries

    /// The word in JSON, and in the command's environment, for what is called or asked.
    var subject: String { self == .calls ? "method" : "name" }

    /// The beginning of the variables in the command's environment.
    var variables: String { self == .calls ? "PINGCTL_CALL_" : "PINGCTL_QUERY_" }
}

extension NodeClient {
    /// The call or query in an answer to `GET /rpc/next` or `GET /queries/next`; `nil` if none came
    /// in time.
    func work(_ work: ServedWork, in reply: HTTPReply) throws(PingctlError) -> TakenCallBody? {
        switch work {
        case .calls: return try call(in: reply)?.body
        case .queries:
            guard reply.status != 204 else { return nil }
            return TakenCallBody(try answer(to: reply, for: TakenQueryBody.self).body)
        }
    }

    /// The request that answers a call or a query.
    func replying(
        to id: String,
        _ work: ServedWork = .calls,
        with bytes: [UInt8],
        isFailure: Bool
    ) -> TransferRequest {
        let id = PercentEncoding.encode(id)
        let path = work == .calls ? "/rpc/\(id)/reply" : "/queries/\(id)/answer"
        return request(path + (isFailure ? "?status=failed" : ""), uploading: .bytes(bytes))
    }
}
