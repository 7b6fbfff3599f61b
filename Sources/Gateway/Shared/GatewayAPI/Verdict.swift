// SPDX-License-Identifier: Apache-2.0

/// What a diagnosis says in one word; the raw value is the field `verdict`.
package enum Verdict: String, Codable, Sendable {
    /// Every promise was seen to hold.
    case well
    /// A promise is broken: there is a finding of severity `error` or `warning`.
    case wrong
    /// No promise is broken, but one is recovering, or could not be checked.
    case unknown

    /// The verdict of a table; an empty table proves nothing.
    package init(_ promises: [PromiseBody]) {
        let states = Set<PromiseBody.State>(promises.map(\.kind))
        self = states.contains(.broken) ? .wrong : states == [.kept] ? .well : .unknown
    }

    /// A verdict of a later release counts as unknown.
    package init(from decoder: any Decoder) throws {
        self = Verdict(rawValue: try String(from: decoder)) ?? .unknown
    }
}

/// One row of the table from which the verdict follows (docs/reference/findings.md#promises).
package struct PromiseBody: APIBody {
    /// The best comes first.
    package enum State: String, CaseIterable, Sendable {
        /// What is wanted was seen.
        case kept
        case unknown
        /// What is wanted does not hold, and that is no warning yet.
        case recovering
        /// An error or a warning says why.
        case broken
    }

    /// `members`, `site`, `service`, `queue`, `redundancy` or `nodes`.
    package var subject: String
    /// `nil` if the row is about all of its subject, or about `count` further ones.
    package var name: String?
    /// A `State`.
    package var state: String
    /// What "well" means for the subject, a sentence.
    package var wanted: String
    /// What was seen, a sentence.
    package var seen: String
    /// How old that knowledge is, at most.
    package var ageSeconds: Double
    /// The codes of the errors and warnings that break the promise.
    package var findings: [String]
    /// The number of rows that this one replaces in a long table.
    package var count: Int?

    package init(
        subject: String,
        name: String?,
        state: State,
        wanted: String,
        seen: String,
        ageSeconds: Double,
        findings: [String]
    ) {
        self.subject = subject
        self.name = name
        self.state = state.rawValue
        self.wanted = wanted
        self.seen = seen
        self.ageSeconds = ageSeconds
        self.findings = findings
    }

    /// A state of a later release counts as unknown.
    package var kind: State { State(rawValue: state) ?? .unknown }
}
