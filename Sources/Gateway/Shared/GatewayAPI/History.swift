// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /history`: what has happened, the oldest first.
package struct HistoryBody: APIBody {
    package var entries: [HistoryEntryBody]
    /// The number of the newest entry of all; ask for later ones with `after`.
    package var last: UInt64
    /// With `scope=cluster`, the members whose own changes are missing.
    package var notKnown: [String]?

    package init(entries: [HistoryEntryBody], last: UInt64) {
        self.entries = entries
        self.last = last
    }
}

/// One change of a member or at a member, and what led to it.
package struct HistoryEntryBody: APIBody {
    package var number: UInt64
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    /// As in `GET /events`, such as `member-dead`; also `name-conflict`.
    package var type: String
    /// The member's name.
    package var member: String
    /// The member's gossip address: `ip:port`.
    package var address: String
    package var incarnation: UInt32
    /// Why, as a code that `GET /status` uses too; `nil` if there is nothing to explain.
    package var cause: String?
    /// What has happened, and why, as a sentence.
    package var summary: String
    /// For a change of an instance: its service, and what its id and tags say of its version.
    package var service: String?
    package var version: String?
    /// What led to the change, the oldest first.
    package var evidence: [EvidenceBody]

    package init(
        number: UInt64,
        at: String,
        type: String,
        member: String,
        address: String,
        incarnation: UInt32,
        cause: String?,
        summary: String,
        evidence: [EvidenceBody]
    ) {
        self.number = number
        self.at = at
        self.type = type
        self.member = member
        self.address = address
        self.incarnation = incarnation
        self.cause = cause
        self.summary = summary
        self.evidence = evidence
    }
}

/// One observation, such as a ping without an answer.
package struct EvidenceBody: APIBody {
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    /// `ping`, `indirect-ping`, `tcp-ping`, `packets`, `accusation`, `timeout`, `declaration`,
    /// `refutation`, `claim` or `own-state`; a client must accept others.
    package var kind: String
    /// The member that pinged or accused; `nil` for the node that answers.
    package var by: String?
    /// A word for programs, such as `no-answer`, `refused`, `answered`.
    package var result: String?
    /// The same for people, as a sentence.
    package var text: String

    package init(
        at: String,
        kind: String,
        by: String? = nil,
        result: String? = nil,
        text: String
    ) {
        self.at = at
        self.kind = kind
        self.by = by
        self.result = result
        self.text = text
    }
}

/// The answer to `POST /members/{name}/forget`.
package struct ForgetBody: APIBody {
    /// The member that is not shown any more.
    package var name: String
    /// The members that have removed it from their lists, sorted by name.
    package var forgotten: [String]
    /// The members that have not answered in time, sorted by name.
    package var silent: [String]
    /// The member's durable messages that nodes have cancelled.
    package var cancelled: [CancelledBody] = []

    package init(name: String, forgotten: [String], silent: [String]) {
        self.name = name
        self.forgotten = forgotten
        self.silent = silent
    }
}
