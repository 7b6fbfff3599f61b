// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A start with a journal that another member has written, or that is a copy of an earlier time.
package struct TakeoverFacts: Sendable {
    package enum Source: Sendable {
        case member(String, isAlive: Bool)
        case backup
        case copy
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
        case .backup: [restored("\(node) runs on a restored backup.", takeover)]
        case .copy: [restored("\(node) runs on a copy of its data directory.", takeover)]
        }
    }

    private func clone(of former: String, _ takeover: TakeoverFacts) -> FindingBody {
        FindingBody(
            .journalOfOtherMember,
            of: node,
            about: former,
            "\(node) runs on a copy of the data directory of \(former), which is alive too.",
            advice: "Unless \(former) has another directory now, stop \(node) and start it with an "
                + "empty one; messages that only \(node) has received since are lost then.",
            evidence: [
                "Both may hand out \(Self.inbox(takeover)), and send \(Self.outbox(takeover))."
            ]
        )
    }

    private func renamed(from former: String, _ takeover: TakeoverFacts) -> FindingBody {
        FindingBody(
            .journalOfOtherMember,
            of: node,
            about: former,
            "\(node) runs on the data directory of \(former): it was renamed, or is a clone.",
            advice: "If it is the same machine, start it with "
                + "\(ShellWord.option("--name", former)); if it is a clone, with an empty "
                + "directory.",
            evidence: [
                "Messages that wait for \(former) at other members do not reach \(node).",
                "If \(former) still has its directory, it may repeat \(Self.inbox(takeover)) and "
                    + "\(Self.outbox(takeover)).",
            ]
        )
    }

    private func restored(_ summary: String, _ takeover: TakeoverFacts) -> FindingBody {
        let time = Timestamp.rfc3339(unixMilliseconds: takeover.written)
        return FindingBody(
            .journalRestored,
            of: node,
            summary,
            advice: "If the node ran after \(time), have its senders repeat what they sent since, "
                + "and look for work that is done twice.",
            evidence: [
                "Messages that the node confirmed after \(time) are missing, if there were any.",
                "Readers may have finished \(Self.inbox(takeover)) before, and get them again.",
            ] + (stored.isOutdated ? [Self.proof] : [])
        )
    }

    /// A snapshot of a disk looks like the original, so only other members can tell.
    private var outdated: FindingBody {
        FindingBody(
            .journalRestored,
            of: node,
            "\(node) runs on an older state of its data directory, such as a snapshot.",
            advice: "Have its senders repeat what they sent after that state, and look for work "
                + "that is done twice.",
            evidence: [
                Self.proof, "What it confirmed later is missing, and readers may repeat work.",
            ]
        )
    }

    private static let proof: String = "A member has had messages of it that its journal lacks."

    private static func inbox(_ takeover: TakeoverFacts) -> String {
        counted(takeover.inbox, "message", "messages") + " of the inbox"
    }

    private static func outbox(_ takeover: TakeoverFacts) -> String {
        counted(takeover.outbox, "message", "messages") + " of the outbox"
    }
}
