// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Findings
import GatewayAPI

/// `pingctl wait`: GET /members and GET /status until the cluster is as a script needs it.
struct WaitCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "wait",
        abstract: "Waits until members are alive, or until status finds no problems.",
        discussion: """
            pingctl prints nothing, and exits once all conditions are met. It also waits for a \
            node that is not responding yet. If --timeout expires first, it reports what is \
            missing and exits with 1.

            EXAMPLES
              pingctl wait --well --timeout 5m
              pingctl wait --members 5 --timeout 60s
              pingctl wait --member web2 --member web3
            """
    )

    /// The longest time for which a node is asked to hold a request.
    private static let pollTimeout = Duration.seconds(30)
    /// The time between two requests for the status, unless a member changes.
    private static let statusInterval = Duration.seconds(1)

    @Option(
        help: ArgumentHelp(
            "Number of members that must be alive, including the node itself.",
            valueName: "number"
        )
    )
    var members: Int?

    @Option(
        help: ArgumentHelp("Name of a member that must be alive; repeatable.", valueName: "name"),
        completion: MemberNames.completion
    )
    var member: [String] = []

    @Flag(
        help:
            """
            Wait until pingctl status finds no problems, for example before stopping the next host.
            """
    )
    var well: Bool = false

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard well || members != nil || !member.isEmpty else {
            throw ValidationError("name what to wait for: --well, --members 5 or --member NAME")
        }
        guard members ?? 1 > 0 else { throw ValidationError("--members must be at least 1") }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        let deadline = ContinuousClock.now + connection.timeout
        var reconnection = Reconnection(limit: connection.timeout, complain: { _ in })
        // A node that has never answered may be starting.
        reconnection.succeed()
        var polling = Polling(client, reconnection)
        var query = QueryText(["state": "alive"])
        var version: UInt64?
        func ask<Body: Decodable & Equatable & Sendable>(_ target: String, for type: Body.Type)
            throws(PingctlError)
            -> Body?
        {
            var request = client.request(target)
            request.timeout = max(deadline - .now, .zero) + NodeClient.grace
            return try polling.next(request, for: type, isStoppable: false)?.body
        }
        while true {
            guard let list = try ask("/members" + query.text, for: MembersBody.self) else {
                return .no
            }
            var lack: String? = missing(in: list)
            let waitsForMembers: Bool = lack != nil
            if well, lack == nil {
                guard let status = try ask("/status", for: StatusBody.self) else { return .no }
                lack = Self.trouble(in: status)
            }
            guard let lack else { return .done }
            let rest = deadline - .now
            guard rest >= .milliseconds(1) else {
                let words = waitsForMembers ? lack : "status is not well"
                let detail = waitsForMembers ? "" : " (\(lack))"
                session.console.complain(
                    "\(words) after \(connection.timeout.text)\(detail); see pingctl status"
                )
                return .no
            }
            if list.version == version { polling.slowDown() }
            version = list.version
            query = QueryText([
                "state": "alive", "after": "\(list.version)",
                "wait": min(rest, waitsForMembers ? Self.pollTimeout : Self.statusInterval).text,
            ])
        }
    }

    /// The first reason against "well"; `nil` if all is well.
    private static func trouble(in status: StatusBody) -> String? {
        guard status.verdict != .well else { return nil }
        let sentence: String? =
            status.findings.first { !$0.isNote }?.summary ?? status.unchecked.first
        return sentence.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 } ?? "not known"
    }

    /// The first condition that does not hold yet; `nil` if all hold.
    private func missing(in list: MembersBody) -> String? {
        if let members, list.counts.alive < members {
            return "\(list.counts.alive) of \(members) members are alive"
        }
        let alive = Set(list.members.map(\.name))
        let away = member.filter { !alive.contains($0) }
        guard away.isEmpty else { return "not alive: \(away.joined(separator: ", "))" }
        // What follows would be refused, if only for seconds.
        let isSearching = !list.complete && list.counts.alive > 1
        return isSearching ? "the node is still looking for members" : nil
    }
}
