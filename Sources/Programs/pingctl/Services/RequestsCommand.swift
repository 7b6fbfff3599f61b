// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl requests`: GET /requests.
struct RequestsCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "requests",
        abstract: "Lists the failed and slow requests of all gateways.",
        discussion: """
            Each gateway keeps up to 1,000 such requests in memory, so you need no access log. A \
            flood of one error evicts only requests of the same kind. With both --failed and \
            --slower, a request is listed if it matches either. The oldest is listed first. The \
            exit code is 2 if a gateway did not respond.

            EXAMPLES
              pingctl requests --failed --slower 1s --since 1h
              pingctl requests --failed -o wide
              pingctl requests --slower 5s -o ndjson
            """
    )

    @Flag(help: "Show requests that returned 4xx or 5xx, were abandoned, or hit a redirect loop.")
    var failed: Bool = false

    @Option(
        help: ArgumentHelp(
            "Show requests whose time to first byte was at least this long; 500ms or more.",
            valueName: "duration"
        )
    )
    var slower: String?

    @Option(
        help: ArgumentHelp(
            "Only requests since this time: 30m or 1h ago, or a time such as 2026-11-22T22:00:00Z.",
            valueName: "time"
        )
    )
    var since: String?

    @Option(
        help: ArgumentHelp(
            "Show at most this many, up to 1000: the newest of each kind. (default: 100)",
            valueName: "number"
        )
    )
    var limit: Int?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let query = QueryText([
            "failed": failed ? "true" : nil, "slower": slower, "since": since,
            "limit": limit.map { "\($0)" },
        ])
        let answer = try node.ask("/requests" + query.text, for: RequestsBody.self)
        let body: RequestsBody = answer.body
        session.show(answer.bytes, listing: "requests") {
            Self.table(of: body.requests, for: session.console)
        }
        if format == .table, !body.complete {
            session.console.complain("some requests are left out: the oldest of each frequent kind")
        }
        guard !body.notKnown.isEmpty else { return .done }
        session.console.complain("the requests at \(body.notKnown.inWords) are not known")
        return .partly
    }

    private static func table(of requests: [LoggedRequestBody], for console: Console) -> String {
        var table = Table(
            header: [
                "TIME", "GATEWAY", "HOST", "METHOD", "PATH", "STATUS", "DURATION", "INSTANCE",
                "REQUEST-ID", "REASON",
            ],
            for: console,
            dispensable: [8, 1, 7],
            precious: [3, 2],
            tailColumns: 12
        )
        table.breaksTail = true
        return table.rendered(requests.map { $0.cells(for: console) })
    }
}

extension LoggedRequestBody {
    fileprivate func cells(for console: Console) -> [Table.Cell] {
        let colour: Table.Colour? = !failed ? nil : status ?? 500 >= 500 ? .red : .yellow
        let target: String = [member, instance].compactMap(\.self).joined(separator: "/")
        let cause: String = [error, reason].compactMap(\.self).joined(separator: ": ")
        let origin: String = failed && member != nil ? "from the application" : ""
        return [
            Table.Cell(time: at), Table.Cell(gateway),
            Table.Cell(host ?? service ?? "").inner(for: console),
            Table.Cell(method ?? "").inner(for: console),
            Table.Cell(path ?? "").inner(for: console),
            Table.Cell(status.map { "\($0)" } ?? "", colour: colour),
            Table.Cell(TrafficColumns.time(durationMs)), Table.Cell(target),
            Table.Cell(requestId ?? "").inner(for: console),
            Table.Cell((cause.isEmpty ? origin : cause) + (repeated ? " It was retried." : "")),
        ]
    }
}
