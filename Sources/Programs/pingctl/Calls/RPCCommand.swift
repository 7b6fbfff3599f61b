// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl rpc`: both sides of calls.
struct RPCCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "rpc",
        abstract: "Calls a method of a member's application, or serves such calls.",
        discussion: """
            RPC lets an application on one host call an application on another. If the first \
            argument is not a subcommand, it is the name of the member to call.

            EXAMPLES
              pingctl rpc web2 echo --text hello
              pingctl rpc serve upper -- tr a-z A-Z
              pingctl rpc next upper -o json
            """,
        subcommands: [
            CallMethodCommand.self, ServeMethodCommand.self, NextCallCommand.self,
            ReplyCommand.self,
        ],
        defaultSubcommand: CallMethodCommand.self
    )
}

/// `pingctl rpc call`, or without the word: POST /rpc/{member}/{method}.
struct CallMethodCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "call",
        abstract: "Calls a method on a member, and prints the reply.",
        discussion: """
            Every node serves the methods ping, which has an empty reply, and echo. Applications \
            on the member's host can serve others; see pingctl rpc serve. --timeout limits the \
            call, and is at most 60s. You can omit the word call unless the member has the same \
            name as a subcommand.

            With --owner, --near, --service or --meta, write '*' instead of the member's name. The \
            call goes to the owner of the key, or otherwise to the nearest member.

            EXAMPLES
              pingctl rpc web2 echo --text hello
              pingctl rpc '*' get --near 1 --meta role=cache --text user-42
              pingctl rpc '*' get --owner user-42 --service cache
              pingctl rpc call next echo --text 'to a member called next'
              pingctl rpc web2 resize --file photo.jpg > small.jpg
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the member to call.", valueName: "member"),
        completion: MemberNames.completion
    )
    var member: String

    @Argument(help: ArgumentHelp("Name of the method.", valueName: "method"))
    var method: String

    @Option(
        help: ArgumentHelp(
            "Call the nearest member by round-trip time. The value must be 1.",
            valueName: "1"
        )
    )
    var near: Int?

    @Option(
        help: ArgumentHelp(
            "Call the member that owns this key; see pingctl owner.",
            valueName: "key"
        )
    )
    var owner: String?

    @OptionGroup
    var candidates: CandidateOptions

    @OptionGroup(title: "Content (nothing, or one kind)")
    var content: ContentOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard !member.isEmpty, !method.isEmpty else {
            throw ValidationError("the member and the method need a name")
        }
        guard near ?? 1 == 1 else {
            throw ValidationError("--near must be 1, because a call goes to one member")
        }
        guard near == nil || owner == nil else {
            throw ValidationError("use either --near or --owner, not both")
        }
        guard member == "*" || near == nil && owner == nil && candidates.isEmpty else {
            throw ValidationError(
                "--owner, --near, --service and --meta choose the member; write '*' in place of "
                    + member
            )
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        let path = "/rpc/\(PercentEncoding.encode(member))/\(PercentEncoding.encode(method))"
        var query = QueryText(["timeout": connection.timeout.text, "near": near.map { "\($0)" }])
        if let owner { query.append("owner", owner) }
        candidates.add(to: &query)
        let reply = try client.bytes(
            path + query.text,
            as: "application/octet-stream",
            uploading: .bytes(try content.bytes()),
            waiting: NodeClient.grace
        )
        session.console.write(foreign: reply)
        if session.console.isTerminal, let last = reply.last, last != UInt8(ascii: "\n") {
            session.console.write("\n")
        }
        return .done
    }
}

/// `pingctl rpc next`: GET /rpc/next.
struct NextCallCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "next",
        abstract: "Takes one pending call from the node, and shows it.",
        discussion: """
            Pass the call's id to pingctl rpc reply before --lease expires. If no call arrives \
            within --wait, the exit code is 1.

            EXAMPLES
              pingctl rpc next
              pingctl rpc next upper lower --wait 30s -o json
            """
    )

    @Argument(
        help: ArgumentHelp("Take only calls to these methods. (default: any)", valueName: "method")
    )
    var methods: [String] = []

    @Option(
        help: ArgumentHelp(
            "How long to wait for a call, at most 5m. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait = Duration.seconds(30)

    @OptionGroup(title: "Taking calls")
    var leasing: LeaseOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        try LeaseOptions.check(methods: methods)
        guard wait <= .seconds(300) else { throw ValidationError("--wait must be at most 5m") }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        node.pool.output = session.console
        let target = leasing.target(.calls, methods, waiting: wait)
        let reply = try node.pool.perform(node.request(target, waiting: wait))
        guard let answer = try node.call(in: reply) else {
            session.console.complain("no call came within \(wait.text)")
            return .no
        }
        session.show(answer.bytes) {
            let call = answer.body
            return session.console.table(
                ["ID", "METHOD", "FROM", "LEASE UNTIL", "BYTES", "BODY"],
                dispensable: [4, 3],
                tailColumns: 16,
                [
                    [
                        "\(call.id)", "\(call.method)", "\(call.from)", "\(call.leaseUntil ?? "")",
                        "\(call.bytes)", "\(call.text ?? "base64 " + call.base64)",
                    ]
                ]
            )
        }
        return .done
    }
}

extension NodeClient {
    /// The call in an answer to `GET /rpc/next`; `nil` if none came in time.
    func call(in reply: HTTPReply) throws(PingctlError) -> DecodedReply<TakenCallBody>? {
        reply.status == 204 ? nil : try answer(to: reply, for: TakenCallBody.self)
    }
}

/// `pingctl rpc reply`: POST /rpc/{id}/reply.
struct ReplyCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "reply",
        abstract: "Replies to a call that pingctl rpc next has taken.",
        discussion: """
            The exit code is 1 if the call already has a reply, its lease has expired, or the \
            caller has stopped waiting.

            EXAMPLES
              pingctl rpc reply 0f6b1c0e --text QUIET
              pingctl rpc reply 0f6b1c0e --failed --text 'there is no such picture'
            """
    )

    @Argument(help: ArgumentHelp("Id of the call.", valueName: "id"))
    var id: String

    @Flag(help: "Report that the call failed, with the content as the error message.")
    var failed = false

    @OptionGroup(title: "The reply (nothing, or one kind)")
    var content: ContentOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard !id.isEmpty else { throw ValidationError("the call's id is missing") }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        let bytes = try content.bytes()
        try client.order(client.replying(to: id, with: bytes, isFailure: failed))
        return .done
    }
}

/// How calls and queries are taken.
struct LeaseOptions: ParsableArguments {
    private static let longestLease: Duration = .seconds(300)

    @Option(
        help: ArgumentHelp(
            "Time allowed for each response, 1s to 5m. After that, another worker can take over. "
                + "(default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var lease = Duration.seconds(30)

    func validate() throws {
        guard lease >= .seconds(1), lease <= Self.longestLease else {
            throw ValidationError("--lease must be 1s to 5m")
        }
    }

    /// `GET /rpc/next` or `GET /queries/next`; without names, any is taken.
    ///
    /// - `margin`: is added to the lease, as far as the node allows.
    func target(
        _ work: ServedWork,
        _ names: [String],
        waiting: Duration,
        margin: Duration = .zero
    ) -> String {
        let lease: Duration = min(lease + margin, Self.longestLease)
        let names = names.isEmpty ? nil : names.joined(separator: ",")
        let parameter = work == .calls ? "methods" : "names"
        let query = QueryText([parameter: names, "wait": waiting.text, "lease": lease.text])
        return (work == .calls ? "/rpc/next" : "/queries/next") + query.text
    }

    /// A name with a comma would be two in the query.
    static func check(methods: [String]) throws {
        for method in methods where !(1...255 ~= method.utf8.count) || method.contains(",") {
            throw ValidationError("a method's name must be 1 to 255 bytes without a comma")
        }
    }
}
