// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Finds what is lost, full or stuck in the journal of one node: its inbox, consumers and outbox.
struct StorageRules {
    /// How long a loss stays an error, once its consumer knows of it.
    private static let lossMemory: Duration = .seconds(3_600)
    /// How long messages may wait for a reader that is away, in an inbox that has room.
    private static let idleTime: Duration = .seconds(3_600)
    /// The same at a node that has seen no reader since its start.
    private static let firstReaderTime: Duration = .seconds(60)
    /// How long messages may wait for a member that is away; it may only be restarting.
    private static let restartTime: Duration = .seconds(60)
    /// Members that get a finding of their own about the outbox.
    private static let shownRecipients: Int = 5

    private let stored: StorageFacts
    private let node: NodeFacts

    init(_ stored: StorageFacts, _ node: NodeFacts) {
        self.stored = stored
        self.node = node
    }

    var all: [FindingBody] {
        let takeover = TakeoverRules(stored: stored, node: node.name).findings
        let inbox = [losses, fullInbox, consumers, stuck, unread, deadLetters].flatMap { $0 }
        return journal + damaged + takeover + inbox + outbox + expired
    }

    private var journal: [FindingBody] {
        let lost = node.counts.unstoredMessages
        let losses: [String] =
            lost > 0 ? ["\(lost) messages were lost \(NodeRules.recently(node))."] : []
        if stored.lacksRoom { return [fullDisk(losses)] }
        guard let trouble = stored.trouble else { return [] }
        return [
            FindingBody(
                .journalFailing,
                of: node.name,
                "\(node.name) cannot store messages or jobs: \(trouble).",
                advice: "Free or repair the disk of its data directory, or purge a backlog.",
                evidence: losses
            )
        ]
    }

    private func fullDisk(_ losses: [String]) -> FindingBody {
        FindingBody(
            .journalFailing,
            of: node.name,
            "The disk of \(node.name) is full or nearly full, so it rejects new messages and jobs; "
                + "small ones may still fit.",
            advice: "Free some space or inodes on the disk of its data directory, or purge a "
                + "backlog.",
            evidence: losses + [
                "df may show free space: pingd keeps a reserve for reading and purging, up to "
                    + "4 MiB and 512 bytes for each job."
            ]
        )
    }

    private var damaged: [FindingBody] {
        guard stored.damaged > 0 else { return [] }
        return [
            FindingBody(
                .messagesDamaged,
                of: node.name,
                "\(node.name) has found \(Self.text(stored.damaged, "damaged message")) or "
                    + "\(stored.damaged == 1 ? "row" : "rows"), and has given none to a reader.",
                advice: "Check its disk and memory. The log names what is damaged; have the "
                    + "senders of messages repeat them."
            )
        ]
    }

    // MARK: The inbox

    private var losses: [FindingBody] {
        var findings: [FindingBody] = stored.consumers.compactMap { consumer in
            guard let loss = consumer.loss, loss.age < Self.lossMemory else { return nil }
            return FindingBody(
                .messagesLost,
                of: node.name,
                about: consumer.name,
                "The consumer \(consumer.name) of \(node.name) has lost "
                    + "\(Self.text(loss.messages)).",
                advice: "Keep the consumer running, or \(deleting(consumer.name)). Send as durable "
                    + "what must not be lost, or raise inbox-bytes and inbox-messages."
            )
        }
        if let loss = stored.unreadLoss, loss.age < Self.lossMemory {
            findings.append(
                FindingBody(
                    .messagesLost,
                    of: node.name,
                    "\(node.name) has deleted \(Self.text(loss.messages)) that no reader had "
                        + "fetched.",
                    advice: "Start their reader, or send them only to members that have one."
                )
            )
        }
        return findings
    }

    /// Whether the inbox will soon be full, so that a reader that is away matters at once.
    private var isFilling: Bool { stored.isFull || stored.isNearlyFull }

    private var fullInbox: [FindingBody] {
        guard stored.isFull else { return [] }
        return [
            FindingBody(
                .inboxFull,
                of: node.name,
                "The inbox of \(node.name) is full: \(stored.backlog) messages wait for "
                    + "their reader, and further durable ones wait at their senders.",
                advice: "Start more readers. To see which consumer is behind, type on "
                    + "\(node.name): pingctl consumers."
                    + (stored.deadLetters > 0 ? " Dead letters take room too." : "")
            )
        ]
    }

    private var consumers: [FindingBody] {
        stored.consumers.compactMap { consumer in
            let messages = consumer.messages
            let holdsMuch = isFilling && messages > stored.backlog / 2
            guard let idle = consumer.idle, holdsMuch || isLong(idle) else { return nil }
            return FindingBody(
                .consumerBehind,
                of: node.name,
                about: consumer.name,
                "The consumer \(consumer.name) of \(node.name) is \(Self.text(messages)) behind"
                    + (holdsMuch ? ", and they fill the inbox." : "."),
                advice: "Start more programs that read as this consumer, or "
                    + "\(deleting(consumer.name)). "
                    + rule(after: idle),
                evidence: ["Its last request was at least \(roughly(idle)) ago."]
            )
        }
    }

    private var stuck: [FindingBody] {
        stored.stuck.map { name, isAbsent, count in
            FindingBody(
                .consumerStuck,
                of: node.name,
                about: name,
                "The consumer \(name) of \(node.name) "
                    + (isAbsent
                        ? "is away, with \(Self.text(count)) waiting."
                        : "keeps failing at \(Self.text(count))."),
                advice: isAbsent
                    ? "Start its program again, or \(deleting(name))."
                    : "Read the log of its program; if that is only slow, give it a longer lease."
            )
        }
    }

    /// Only a durable message says that a reader is expected; others matter once room gets short.
    private var unread: [FindingBody] {
        guard stored.hasDurableBacklog || isFilling else { return [] }
        return stored.unread.compactMap { topic in
            let holdsMuch = isFilling && topic.messages > stored.backlog / 2
            let hasConsumer = stored.consumers.contains {
                $0.topics.isEmpty || topic.name.map($0.topics.contains) == true
            }
            let isDeserted: Bool =
                (stored.isFull || !stored.hasHadReader) && topic.idle >= Self.firstReaderTime
            guard !hasConsumer, holdsMuch || isDeserted || isLong(topic.idle) else { return nil }
            let subject = topic.name.map { " with the topic \($0)" } ?? ""
            return FindingBody(
                .messagesUnread,
                of: node.name,
                about: topic.name,
                "\(node.name) keeps \(Self.text(topic.messages))\(subject) for a reader.",
                advice: "Start their reader, or send them only to members that have one. "
                    + (stored.discardsAbandoned
                        ? rule(after: topic.idle)
                        : "A full inbox holds up durable messages, and deletes the oldest others.")
                    + discarding(topic.name),
                evidence: ["No reader has fetched one for \(roughly(topic.idle))."]
            )
        }
    }

    /// A consumer that is left behind would make the next messages owed again.
    private func discarding(_ topic: String?) -> String {
        let which: String = topic == nil ? "all unread messages" : "them"
        let option: String = topic.map { " " + ShellWord.option("--topic", $0) } ?? ""
        return " To discard \(which), type on \(node.name): pingctl consume trash "
            + "--drain\(option). Then type: pingctl consumers forget trash."
    }

    private func deleting(_ consumer: String) -> String {
        "delete it on \(node.name) with pingctl consumers forget \(ShellWord.quoted(consumer))"
    }

    private func isLong(_ idle: Duration) -> Bool {
        idle >= min(Self.idleTime, stored.readerTimeout / 2)
    }

    /// Says when the messages of a reader that has been away this long may be deleted.
    private func rule(after idle: Duration) -> String {
        let left = stored.readerTimeout - idle
        let time =
            left > .zero ? "After another \(roughly(left)) without a reader" : "From now on"
        let which = stored.discardsAbandoned ? "these messages" : "those that are not durable"
        return "\(time), a full inbox deletes \(which) (reader-timeout)."
    }

    private static func text(_ count: some BinaryInteger, _ noun: String = "message") -> String {
        "\(count) \(noun)\(count == 1 ? "" : "s")"
    }

    private var deadLetters: [FindingBody] {
        guard stored.deadLetters > 0 else { return [] }
        return [
            FindingBody(
                .deadLetters,
                of: node.name,
                "\(node.name) has \(Self.text(stored.deadLetters, "dead letter")): messages that a "
                    + "consumer never acknowledged"
                    + (stored.damaged > 0 ? ", or that are damaged." : "."),
                advice: "On \(node.name), read them and their consumer's name with pingctl "
                    + "consumers dead. Then give them back with pingctl consumers retry NAME, or "
                    + "delete them with pingctl consumers discard --consumer NAME."
            )
        ]
    }

    // MARK: The outbox

    private var outbox: [FindingBody] {
        let largest: [StorageFacts.Recipient] = stored.outbox.sorted { $0.messages > $1.messages }
        let findings: [FindingBody] = largest.compactMap { recipient in
            let isFilling: Bool = recipient.isFilling
            let reason: OutboxReason = recipient.reason
            let isStranded: Bool =
                [.memberAway, .unread].contains(reason) && recipient.age >= Self.restartTime
            guard isFilling || isStranded || reason == .inboxFull || reason == .notConfirmed else {
                return nil
            }
            return FindingBody(
                isFilling ? .outboxFilling : .outboxBlocked,
                of: node.name,
                about: recipient.name,
                "\(node.name) keeps \(Self.text(recipient.messages, "durable message")) for "
                    + "\(recipient.name), because \(reason.sentence).",
                advice: advice(reason, for: recipient.name),
                evidence: (isFilling
                    ? ["They fill more than half of that member's share of the outbox."] : [])
                    + ["The oldest has waited for \(roughly(recipient.age))."]
                    + (recipient.timeLeft.map { ["It expires in \(roughly($0))."] } ?? [])
            )
        }
        return firstFindings(of: findings, limit: Self.shownRecipients) { $0 }
    }

    private func advice(_ reason: OutboxReason, for member: String) -> String {
        switch reason {
        case .memberAway:
            "Bring the member back, or cancel them on \(node.name) with pingctl outbox cancel "
                + "\(ShellWord.quoted(member)). Those that follow their key need only another "
                + "candidate."
        case .unread: "Start their reader on \(member), or give that node a data-dir."
        case .sending: "Send less. See on \(node.name) whether they get fewer: pingctl outbox."
        case .inboxFull, .notConfirmed:
            "Ask that member why: pingctl status --local \(ShellWord.option("--node", member))."
        }
    }

    private var expired: [FindingBody] {
        let count = node.counts.expiredMessages
        guard count > 0 else { return [] }
        return [
            FindingBody(
                .messagesExpired,
                of: node.name,
                "\(Self.text(count, "durable message")) expired at \(node.name) "
                    + "\(NodeRules.recently(node)), before a recipient had confirmed "
                    + (count == 1 ? "it." : "them."),
                advice: "An expired message may still have arrived. See on \(node.name) what "
                    + "still waits: pingctl outbox. Give later messages a longer ttl."
            )
        ]
    }
}
