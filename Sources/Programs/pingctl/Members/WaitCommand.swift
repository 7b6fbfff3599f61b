// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl wait`: GET /members until the cluster is as a script needs it.
struct WaitCommand: GatewayCommand {
    static let configuration = CommandConfiguration(
        name: "wait",
        abstract: "Waits until members are alive, as the node sees them.",
        discussion: """
            Prints nothing when they are alive. If --timeout ends first, pingctl names the missing \
            members, and the exit code is 1. It also waits for a node that does not respond yet.

            EXAMPLES
              pingctl wait --members 5 --timeout 60s
              pingctl wait --member web2 --member web3
            """
    )

    /// The longest time for which a node is asked to hold a request.
    private static let pollTimeout = Duration.seconds(30)

    @Option(
        help: ArgumentHelp(
            "How many members must be alive, the node itself included.",
            valueName: "number"
        )
    )
    var members: Int?

    @Option(
        help: ArgumentHelp("Name of a member that must be alive; repeatable.", valueName: "name"),
        completion: MemberNames.completion
    )
    var member: [String] = []

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard members != nil || !member.isEmpty else {
            throw ValidationError("name what to wait for, with --members 5 or --member NAME")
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
        while true {
            var request = client.request("/members" + query.text)
            request.timeout =
                max(ContinuousClock.now.duration(to: deadline), .zero)
                + GatewayClient.grace
            guard let answer = try polling.next(request, for: MembersBody.self, isStoppable: false)
            else { return .no }
            guard let missing = missing(in: answer.body) else { return .done }
            let rest = ContinuousClock.now.duration(to: deadline)
            guard rest >= .milliseconds(1) else {
                session.console.complain(
                    "\(missing) after \(connection.timeout.text); see pingctl status"
                )
                return .no
            }
            if answer.body.version == version { polling.slowDown() }
            version = answer.body.version
            query = QueryText([
                "state": "alive", "after": "\(answer.body.version)",
                "wait": min(rest, Self.pollTimeout).text,
            ])
        }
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
        let isSearching = list.complete == false && list.counts.alive > 1
        return isSearching ? "the node is still looking for members" : nil
    }
}
