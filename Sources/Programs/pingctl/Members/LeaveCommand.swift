// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl leave`: POST /leave.
struct LeaveCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "leave",
        abstract: "Makes the node leave the cluster, and stops it.",
        discussion: """
            The other members immediately list the node as left, instead of declaring it dead \
            later. The pingd process exits; to rejoin, start it again. pingctl prompts for \
            confirmation, so pass --yes in a script.

            Unread messages, dead letters and the outbox stay on the node's disk, and no other \
            member takes them over. pingctl first reports how many there are. Queued jobs are \
            handed over to other members; if some cannot be, the exit code is 2. pingctl also \
            lists the queues whose settings would be lost with their last holder.

            --timeout limits the time to hand over jobs and notify the other members. It is at \
            most 60s, and defaults to 30s if the cluster has jobs. If the members cannot be \
            notified in time, the node stops anyway, and the exit code is 2.

            EXAMPLES
              pingctl leave
              pingctl leave --dry-run
              pingctl leave --yes --url http://127.0.0.1:8947
            """
    )

    @OptionGroup
    var consent: ConsequenceOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard consent.yes || consent.dryRun || session.console.canAsk else { throw .unconfirmed }
        var (hasQueues, hadOwnJobs): (Bool, Bool) = (false, false)
        let before = try Consequences(asking: node, "/leave/preview", for: StrandedBody.self) {
            body,
            consequences in
            (hasQueues, hadOwnJobs) = (body.jobs != nil, body.jobs ?? 0 > 0)
            if let sentence = body.sentence { consequences.warn(sentence) }
            for sentence in body.holderSentences { consequences.warn(sentence) }
        }
        if consent.dryRun {
            return consent.stop(before: before, of: "this node", in: session) ?? .done
        }
        for sentence in before.sentences { session.console.complain(sentence) }
        guard try isMeant(node, session.console) else {
            session.console.complain("nothing was changed")
            return .no
        }
        let handOver: Duration? = hasQueues ? handOverTime(at: node) : nil
        let time = (handOver ?? connection.timeout).text
        let answer = try node.ask(
            "/leave" + QueryText(["timeout": time]).text,
            uploading: .nothing,
            for: LeaveBody.self,
            waiting: NodeClient.grace + (handOver ?? .zero) * 2
        )
        session.show(answer.bytes) { "left\n" }
        // Clients may have added or finished jobs since the warning, so its numbers may be old.
        if let sentence = answer.body.stranded?.sentence, !before.sentences.contains(sentence) {
            session.console.complain("now " + sentence)
        } else if hadOwnJobs, answer.body.stranded?.jobs == 0 {
            session.console.complain("other members have taken those jobs over")
        }
        for sentence in answer.body.stranded?.holderSentences ?? []
        where !before.sentences.contains(sentence) {
            session.console.complain("now " + sentence)
        }
        guard answer.body.told else {
            session.console.complain(
                "the node has left, but not all members know it after \(time); they will find it "
                    + "dead"
            )
            return .partly
        }
        let stranded: StrandedBody? = answer.body.stranded
        return stranded?.jobs ?? 0 > 0 || stranded?.jobsAtDrained != nil ? .partly : .done
    }

    /// The timeout of a leave that may have jobs to hand over; `nil` if the cluster has no queue.
    private func handOverTime(at node: NodeClient) -> Duration? {
        let all: QueuesBody? = try? node.ask("/queues", for: QueuesBody.self).body
        guard all?.queues.isEmpty != true else { return nil }
        return connection.givenTimeout ?? DrainQueuesCommand.usualTimeout
    }

    private func isMeant(_ client: NodeClient, _ console: Console) throws(PingctlError) -> Bool {
        if consent.yes { return true }
        let name: String
        do {
            name = try client.ask("/self", for: SelfBody.self).body.name
        } catch {
            // A token that may end the node need not be one that may read it.
            guard case .problem(let problem) = error, problem.status == 403 else { throw error }
            name = "the node at \(client.server)"
        }
        return console.confirm("\(name) will leave the cluster, and pingd will stop. Continue?")
    }
}

extension StrandedBody {
    private static let shownQueues: Int = 3

    /// What follows if this node is the last holder.
    fileprivate var holderSentences: [String] {
        let jobs: String? = jobsAtDrained.map {
            "no other holder can take \(quantity($0, "job")), and the other copy is at a drained "
                + "node; to hand all over, type there while this node runs: pingctl queues resume"
        }
        return [jobs, settingsSentence].compactMap { $0 }
    }

    /// `nil` if no settings are stranded.
    private var settingsSentence: String? {
        guard let names = queueSettings, !names.isEmpty else { return nil }
        let shown: String =
            names.prefix(Self.shownQueues).joined(separator: ", ")
            + (names.count > Self.shownQueues ? ", ..." : "")
        return "no other holder can take the settings of \(quantity(names.count, "queue")) "
            + "(\(shown)), so the defaults may apply; to keep the settings, resume a drained node, "
            + "or let another one with --data-dir join while this one runs"
    }

    /// `nil` if no messages and no jobs are stranded.
    fileprivate var sentence: String? {
        let parts = [
            (inbox, quantity(inbox) + " for its readers"),
            (deadLetters, quantity(deadLetters, "dead letter")),
            (outbox, quantity(outbox) + " for other members"),
            (jobs ?? 0, quantity(jobs ?? 0, "job")),
        ].filter { $0.0 > 0 }.map(\.1)
        guard !parts.isEmpty else { return nil }
        return "only this node's disk has \(parts.joined(separator: ", ")); keep its data "
            + "directory, and start the node again to finish them"
    }
}
