// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText
import Terminal
import TextForms

/// `pingctl proxy`: any request to /proxy/{member}/{path}.
struct ProxyCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "proxy",
        abstract: "Sends an HTTP request to a member's application, and prints the response.",
        discussion: """
            The nodes relay the request to the application on the member's host (pingd \
            --upstream). The options are the same as curl's. An error response from the \
            application is printed like any other, unless you pass --fail. Errors from the nodes \
            go to standard error. --timeout limits the time until the response begins.

            EXAMPLES
              pingctl proxy web2 '/users?page=2'
              pingctl proxy web2 /users -H Content-Type:application/json -d '{"id":7}'
              pingctl proxy web2 /files/7 -X PUT -d @photo.jpg -i
              tar c notes | pingctl proxy web2 /backup -d @-
              pingctl proxy web2 /healthz --fail
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Name of the member whose application receives the request.",
            valueName: "member"
        ),
        completion: MemberNames.completion
    )
    var member: String

    @Argument(help: ArgumentHelp("Path and query of the request.", valueName: "path"))
    var path: String

    @Option(
        name: [.customShort("X"), .customLong("request")],
        help: ArgumentHelp("HTTP method. (default: GET; POST with --data)", valueName: "method")
    )
    var method: String?

    @Option(
        name: [.customShort("H"), .customLong("header")],
        help: ArgumentHelp("Request header, as \"Name: value\"; repeatable.", valueName: "field")
    )
    var fields: [String] = []

    @Option(
        name: [.customShort("d"), .customLong("data")],
        help: ArgumentHelp(
            "Request body: text, @FILE, or @- for standard input. Multiple values are joined with "
                + "&. It is sent as a form unless -H sets a Content-Type.",
            valueName: "data"
        )
    )
    var data: [String] = []

    @Flag(
        name: [.customShort("i"), .customLong("include")],
        help: "Print the status and the headers before the body."
    )
    var include = false

    @Flag(
        name: [.customShort("I"), .customLong("head")],
        help: "Send a HEAD request, and print the status and the headers."
    )
    var head = false

    @Flag(
        name: [.customShort("f"), .customLong("fail")],
        help: "If the status is 400 or higher, print nothing and exit with 1."
    )
    var fail = false

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard !member.isEmpty else { throw ValidationError("the member needs a name") }
        guard method.map({ $0.utf8.allSatisfy(Self.isTokenByte) && !$0.isEmpty }) ?? true else {
            throw ValidationError("--request needs a method, such as PUT")
        }
        guard !head || method ?? "HEAD" == "HEAD" && data.isEmpty else {
            throw ValidationError("--head sends a HEAD request; leave out --request and --data")
        }
        guard method != "HEAD" || data.isEmpty else {
            throw ValidationError("HEAD has no body; leave out --data")
        }
        for field in fields {
            let name = field.prefix { $0 != ":" && $0 != ";" }
            guard !name.isEmpty, name.utf8.allSatisfy(Self.isTokenByte), name != field,
                !field.utf8.contains(where: { $0 < 0x20 && $0 != 0x09 || $0 == 0x7F })
            else {
                throw ValidationError("a header field is written \"Name: value\", not \"\(field)\"")
            }
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        if client.token != nil, fields.contains(where: Self.isAuthorization) {
            throw .takenField("Authorization")
        }
        var request = client.request("/proxy/\(PercentEncoding.encode(member))\(target)")
        request.method = head ? "HEAD" : method
        request.fields = fields
        request.accepts = nil
        request.timeout = nil
        if !data.isEmpty {
            let parts: [[UInt8]] = try data.map(Self.body)
            request.upload = Upload(
                contentType: nil,
                bytes: Array(parts.joined(separator: "&".utf8))
            )
        }
        client.pool.output = session.console
        let transfer = try client.pool.start(request)
        defer { client.pool.cancel(transfer) }
        try awaitHead(transfer, client)
        guard isOfApplication(transfer, client) else { throw try refusal(transfer, client) }
        if fail, transfer.status >= 400 {
            session.console.complain("the application responded with status \(transfer.status)")
            return .no
        }
        try write(transfer, client, session.console)
        return .done
    }

    /// Waits for the beginning of the answer, at most as long as `--timeout` says.
    private func awaitHead(_ transfer: Transfer, _ client: NodeClient) throws(PingctlError) {
        let deadline = ContinuousClock.now + client.timeout
        while !transfer.head.isComplete {
            if case .failure(let error) = transfer.outcome { throw error }
            if deadline <= .now { throw transfer.timeoutError }
            try client.pool.turn(until: deadline)
        }
    }

    /// Tells the application's answer from a refusal of the node that was asked.
    ///
    /// A node that hands an answer on adds its name to `Via`. A reverse proxy before the node adds
    /// its own name to refusals too, so that the node's name decides.
    private func isOfApplication(_ transfer: Transfer, _ client: NodeClient) -> Bool {
        let hops = transfer.head.hops
        guard !hops.isEmpty, transfer.status >= 400,
            transfer.contentType == "application/problem+json",
            let node = try? client.ask("/self", for: SelfBody.self).body.name
        else { return !hops.isEmpty }
        return hops.contains(ViaName.token(of: node))
    }

    /// Writes the answer as it comes; a terminal gets it escaped.
    private func write(
        _ transfer: Transfer,
        _ client: NodeClient,
        _ console: Console
    ) throws(PingctlError) {
        var text = ForeignText()
        func write(_ bytes: [UInt8]) {
            if console.isTerminal { console.write(text.shown(bytes)) } else { console.write(bytes) }
        }
        if include || head || method == "HEAD" { write(transfer.head.bytes) }
        while transfer.outcome == nil {
            write(transfer.take())
            try client.pool.turn(until: nil)
        }
        // After a failure the last piece is still there, after a success it is in the reply.
        write(transfer.take())
        write(try client.pool.finish(transfer).body)
        if console.isTerminal { console.write(text.end()) }
    }

    /// Reads why the request did not reach the application.
    private func refusal(
        _ transfer: Transfer,
        _ client: NodeClient
    ) throws(PingctlError) -> PingctlError {
        let reply = try client.pool.finish(transfer)
        guard reply.body.isEmpty, reply.isJSON, reply.status >= 400 else {
            return client.refusal(reply)
        }
        // An answer to HEAD has no body to say why.
        return .problem(
            ProblemBody(
                title: "",
                status: reply.status,
                detail:
                    "the node rejected the request with status \(reply.status); a GET request "
                    + "shows why",
                code: "",
                retryable: false
            )
        )
    }

    /// Escapes stay as they are; what a request line cannot carry is escaped, and a fragment cut.
    private var target: String {
        let text = path.prefix { $0 != "#" }
        let visible = String(decoding: 0x21...0x7E, as: UTF8.self)
        return (text.hasPrefix("/") ? "" : "/")
            + PercentEncoding.encode(String(text), except: visible)
    }

    private static func body(_ data: String) throws(PingctlError) -> [UInt8] {
        guard data.hasPrefix("@") else { return Array(data.utf8) }
        return try InputFile.named(
            String(data.dropFirst()),
            limitBytes: MessageOptions.fileLimitBytes
        )
    }

    private static func isAuthorization(_ field: String) -> Bool {
        field.prefix { $0 != ":" && $0 != ";" }.lowercased() == "authorization"
    }

    /// RFC 9110 §5.6.2.
    private static func isTokenByte(_ byte: UInt8) -> Bool {
        byte.isLetterOrDigit || "!#$%&'*+-.^_`|~".utf8.contains(byte)
    }
}

/// Text of unknown origin that comes in pieces, escaped for a terminal line by line.
///
/// Tabs stay, and so does a carriage return that belongs to the end of a line.
struct ForeignText {
    /// The beginning of a character or of a line's end, whose rest is in the next piece.
    private var rest: [UInt8] = []

    /// Returns what can be shown by now.
    mutating func shown(_ piece: [UInt8]) -> String {
        let bytes = rest + piece
        let cut = bytes.count - Self.unfinished(bytes)
        rest = Array(bytes[cut...])
        return Self.harmless(String(decoding: bytes[..<cut], as: UTF8.self))
    }

    /// Returns the rest after the last piece.
    mutating func end() -> String {
        defer { rest = [] }
        return Self.harmless(String(decoding: rest, as: UTF8.self))
    }

    private static func harmless(_ text: String) -> String {
        text.reduce(into: "") { result, character in
            switch character {
            case "\t": result += "\t"
            // A carriage return and a line feed are one character.
            case "\n", "\r\n": result += "\n"
            default: result += PrintableText.escaping(String(character))
            }
        }
    }

    /// How many bytes at the end are no whole character yet (RFC 3629 §3).
    private static func unfinished(_ bytes: [UInt8]) -> Int {
        if bytes.last == UInt8(ascii: "\r") { return 1 }
        for length in 1...3 where length <= bytes.count {
            let byte = bytes[bytes.count - length]
            if byte & 0xC0 == 0x80 { continue }
            let wanted = byte >= 0xF0 ? 4 : byte >= 0xE0 ? 3 : byte >= 0xC0 ? 2 : 1
            return wanted > length ? length : 0
        }
        return 0
    }
}
