// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import JSONText
import MemberTraits
import TextForms

/// `pingctl members NAME`: one member in full, from GET /members/{name}.
enum MemberReport {
    /// Shows each member, as each of several nodes sees it.
    ///
    /// - Returns: 0, 1 if there is no such member, or 2 if that is so for some of the names.
    static func show(
        _ names: [String],
        _ clients: [NodeClient],
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        var shown = 0
        var missing = 0
        var status = ExitStatus.done
        for name in names {
            let target = "/members/" + PercentEncoding.encode(name)
            // Stands between two members.
            let gap = shown > 0 ? "\n" : ""
            do throws(PingctlError) {
                if clients.count > 1 {
                    let answers = try NodeClient.askEach(clients, target, for: MemberBody.self)
                    let part = try session.showEach(answers) { shown in
                        let blocks = shown.map { "\($0.node)\n" + text($0.body, session.console) }
                        return gap + blocks.joined(separator: "\n")
                    }
                    if part != .done { status = .partly }
                } else {
                    let answer = try clients[0].ask(target, for: MemberBody.self)
                    session.show(answer.bytes) { gap + text(answer.body, session.console) }
                }
                shown += 1
            } catch {
                guard error.exitStatus == .no else { throw error }
                session.console.complain(error.sentence)
                missing += 1
            }
        }
        return missing == 0 ? status : shown == 0 ? .no : .partly
    }

    static func text(_ member: MemberBody, _ console: Console) -> String {
        var table = Table(header: ["", ""], for: console, tailColumns: 20)
        table.breaksTail = true
        var text = table.rendered(facts(member))
        if let history = member.history, !history.isEmpty {
            text += "\nlatest changes, newest first\n"
            text += HistoryTable.rendered(history, showsEvidence: true, for: console)
        }
        return text
    }

    private static func facts(_ member: MemberBody) -> [[Table.Cell]] {
        let gossip = member.protocolVersions
        let delegate = member.delegateVersions
        let state = Table.Cell(member.state, colour: MemberColumns.colour(of: member.state))
        var facts: [[Table.Cell]] = [
            ["name", "\(member.name)"], ["state", state],
            ["since", "\(ElapsedTime.since(member.since))"],
        ]
        if let cause = member.cause { facts.append(["cause", "\(cause)"]) }
        facts += [
            ["address", "\(member.address)"],
            ["http", "\(member.tls == true ? "https://" : "")\(member.http ?? "")"],
            ["self", member.isSelf ? "yes" : "no"],
            ["incarnation", "\(member.incarnation)"],
            ["protocol", "\(gossip.current) (\(gossip.min)-\(gossip.max))"],
            ["delegate", "\(delegate.current) (\(delegate.min)-\(delegate.max))"],
        ]
        guard case .object(let tags) = member.meta else {
            facts.append(["metadata", "\(member.metaBase64)"])
            return facts
        }
        // What pingd adds for itself is shown as `http`.
        for tag in tags where !ReservedTag.contains(tag.key) {
            facts.append(["tag \(tag.key)", "\(tag.value.plainText)"])
        }
        return facts
    }
}
