// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// A start with a journal that another member has written, or that is a copy of an earlier time.
package struct TakeoverFacts: Sendable {
    package enum Source: Sendable {
        case member(String, isAlive: Bool)
        case backup
        case copy
        /// The journal is new, because the former one was deleted.
        case deletion
    }

    let source: Source
    /// The journal's last change before, in milliseconds since 1970.
    let written: Int64
    /// The unfinished messages that have come with the journal.
    let inbox: Int
    let outbox: Int

    package init(from source: Source, written: Int64, inbox: Int, outbox: Int) {
        self.source = source
        self.written = written
        self.inbox = inbox
        self.outbox = outbox
    }

    fileprivate var inboxText: String { counted(inbox, "message", "messages") + " of the inbox" }
    fileprivate var outboxText: String { counted(outbox, "message", "messages") + " of the outbox" }
}

/// Reports a clone, a renamed node and a restored journal, with what may be repeated or missing.
struct TakeoverRules {
    let stored: StorageFacts
    /// The name of the node.
    let node: String

    var findings: [FindingBody] {
        guard let takeover = stored.takeover else { return stored.isOutdated ? [outdated] : [] }
        return switch takeover.source {
        case .member(let former, isAlive: true): [clone(of: former, takeover)]
        case .member(let former, isAlive: false): [renamed(from: former, takeover)]
        case .backup: [restored(from: "a backup", takeover)]
        case .copy: [restored(from: "a copy of its data", takeover)]
        case .deletion: [deleted]
        }
    }

    private func clone(of former: String, _ takeover: TakeoverFacts) -> FindingBody {
        FindingBody(
            .journalOfOtherMember,
            of: node,
            about: former,
            "\(node) runs on a data directory that has had the name \(former), which is alive too. "
                + "If it is a copy, both may hand out \(takeover.inboxText), and send "
                + "\(takeover.outboxText).",
            advice: "If it is a copy, let its readers finish what only \(node) has received, and "
                + "start it with an empty one. Otherwise this warning ends after an hour."
        )
    }

    private func renamed(from former: String, _ takeover: TakeoverFacts) -> FindingBody {
        FindingBody(
            .journalOfOtherMember,
            of: node,
            about: former,
            "\(node) runs on the data directory of \(former). If it was renamed, it misses the "
                + "messages for \(former); if it is a clone, it may repeat \(takeover.inboxText) "
                + "and \(takeover.outboxText).",
            advice: "If it is the same machine, start it with "
                + "\(ShellWord.option("--name", former)); if it is a clone, with an empty "
                + "directory."
        )
    }

    private func restored(from source: String, _ takeover: TakeoverFacts) -> FindingBody {
        let time = Timestamp.rfc3339(unixMilliseconds: takeover.written)
        return FindingBody(
            .journalRestored,
            of: node,
            "\(node) runs on \(source) of \(time): messages that it confirmed later are missing, "
                + "as are jobs that no other member has. Readers may repeat \(takeover.inboxText), "
                + "and finished jobs may run again.",
            advice: "If the node ran after that time, have its senders repeat what they sent "
                + "since, and look for work that is done twice.",
            evidence: stored.isOutdated ? [Self.proof] : []
        )
    }

    private var deleted: FindingBody {
        FindingBody(
            .journalRestored,
            of: node,
            "\(node) has started with an empty journal, because its previous one is gone: its "
                + "messages are missing, as are jobs that no other member has.",
            advice: "Unless that was intended, restore a backup, or have its senders repeat what "
                + "was not finished."
        )
    }

    /// A snapshot of a disk looks like the original, so only other members can tell.
    private var outdated: FindingBody {
        FindingBody(
            .journalRestored,
            of: node,
            "\(node) runs on an older state of its data, such as a snapshot: messages that it "
                + "confirmed later are missing, as are jobs that no other member has. Readers and "
                + "workers may repeat work.",
            advice: "Have its senders repeat what they sent after that state, and look for work "
                + "that is done twice.",
            evidence: [Self.proof]
        )
    }

    private static let proof: String =
        "A member has had messages of it that are not in its journal."
}
