// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText

/// `pingctl rtt`: GET /probes, or GET /rtt for two members.
struct RoundTripCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "rtt",
        abstract: "Shows the round-trip times between the node and its members.",
        discussion: """
            Without a name, this shows the times from the node to all members; with one name, the \
            time to that member. The times come from the latest probes, so they may be a few \
            seconds old. If no time is known, the exit code is 1.

            With two names, it shows the time between those members. In a Serf cluster, this is \
            the estimate that serf rtt prints. In other clusters, the node queries both members \
            for their latest probes. If that fails, pingctl queries the first member's API, at the \
            address in its tags. It sends your token only to nodes that you specify with --url.

            EXAMPLES
              pingctl rtt
              pingctl rtt web2
              pingctl rtt web2 web3
            """
    )

    @Argument(
        help: ArgumentHelp(
            "The member to measure; or, with a second name, the first of two.",
            valueName: "a"
        ),
        completion: MemberNames.completion
    )
    var first: String?

    @Argument(
        help: ArgumentHelp("The second of two members.", valueName: "b"),
        completion: MemberNames.completion
    )
    var second: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard first == nil || first != second else {
            throw ValidationError("name two different members")
        }
        guard second == nil || connection.node == nil else {
            throw ValidationError("--node already names the first member; name only the other one")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let clients = try connection.clients(
            environment: session.environment,
            acceptsNodeOption: true
        )
        let client = NodeClient.firstAnswering(clients)
        let known = try client.ask("/members", for: MembersBody.self).body
        guard session.knows([first, second].compactMap { $0 }, in: known) else { return .no }
        if let first, let second, let trip = try client.roundTrip(first, second, in: known) {
            let probe = ProbeBody(number: 0, name: second, at: trip.at, rttMs: trip.rttMs)
            show([probe], from: first, isEstimated: trip.estimated, session)
            return .done
        }
        let from = second == nil ? known.localName : first ?? known.localName
        let to = second ?? (first == known.localName ? nil : first)
        let asked =
            from == known.localName ? client : try Self.client(of: from, in: known, clients)
        var probes = try asked.ask("/probes", for: ProbesBody.self).body.probes
        if let to { probes.removeAll { $0.name != to } }
        show(probes.sorted { $0.name < $1.name }, from: from, session)
        if !probes.contains(where: { $0.rttMs != nil }) {
            let other = to ?? "any other member"
            session.console.complain(
                "\(from) has no time for \(other) yet; see pingctl reachability"
            )
            return .no
        }
        return .done
    }

    /// The API of a member: one that `--url` names, or the one in its metadata, which gets no
    /// token.
    private static func client(
        of name: String,
        in known: MembersBody,
        _ clients: [NodeClient]
    ) throws(PingctlError) -> NodeClient {
        for client in clients.dropFirst() {
            if let own = try? client.ask("/self", for: SelfBody.self), own.body.name == name {
                return client
            }
        }
        let member = known.members.first { $0.name == name }
        let scheme = member?.tls == true ? "https://" : "http://"
        guard let address = member?.http, let server = NodeURL(scheme + address),
            case .web = server
        else { throw .noAPI(member: name) }
        var client = clients[0]
        client.server = server
        client.token = nil
        client.trust.usesNetrc = false
        do throws(PingctlError) {
            let own = try client.ask("/self", for: SelfBody.self).body
            guard own.name == name else { throw .strangerAnswers(member: name, server) }
            return client
        } catch {
            if case .problem(let problem) = error, problem.status == 401 {
                throw .wantsToken(member: name, server)
            }
            throw error
        }
    }

    private func show(
        _ probes: [ProbeBody],
        from: String,
        isEstimated: Bool = false,
        _ session: CommandContext
    ) {
        let json = JSONWriter.object { json in
            json.member("roundTrips", probes) { json, probe in
                json.object { json in
                    json.member("from", from)
                    json.member("to", probe.name)
                    if let time = probe.roundTrip { json.member("rttMs", time) }
                    json.member("at", probe.at)
                    if isEstimated { json.member("estimated", true) }
                }
            }
        }
        session.show(json, listing: "roundTrips") {
            session.console.table(
                ["FROM", "TO", "MS", "MEASURED"],
                dispensable: [3],
                probes.map { probe in
                    let time = probe.roundTrip.map(Milliseconds.text)
                    let cell = Table.Cell(time ?? "", colour: time == nil ? .yellow : nil)
                    let measured: Table.Cell = isEstimated ? "estimated" : .init(time: probe.at)
                    return ["\(from)", "\(probe.name)", cell, measured]
                }
            )
        }
    }
}

extension NodeClient {
    /// Asks for the round trip between two members.
    ///
    /// `nil` if the first one's own API may know more: the node is older than the question, or
    /// cannot ask an older member.
    fileprivate func roundTrip(
        _ from: String,
        _ to: String,
        in known: MembersBody
    ) throws(PingctlError) -> RoundTripBody? {
        do throws(PingctlError) {
            let query = QueryText(["from": from, "to": to])
            return try ask("/rtt" + query.text, for: RoundTripBody.self).body
        } catch {
            let hasAPI = known.members.contains { $0.name == from && $0.http != nil }
            guard case .problem(let problem) = error, problem.status == 404, hasAPI else {
                throw error
            }
            return nil
        }
    }
}

extension CommandContext {
    /// Whether all names are members'; complains of each that is not.
    func knows(_ names: [String], in known: MembersBody) -> Bool {
        let unknown = names.filter { name in !known.members.contains { $0.name == name } }
        for name in unknown {
            console.complain("no member is called \"\(name)\"; see pingctl members")
        }
        return unknown.isEmpty
    }
}
