// SPDX-License-Identifier: Apache-2.0

/// What a diagnosis says in one word; the raw value is the field `verdict`.
package enum Verdict: String, Sendable {
    /// There is evidence that the cluster works, and none that it does not.
    case well
    /// There is a finding of severity `error` or `warning`.
    case wrong
    /// Nothing was found, but something could not be checked.
    case unknown

    /// - Parameters:
    ///   - findings: what was found; notes do not count.
    ///   - unchecked: what could not be checked, a sentence each.
    package init(_ findings: [FindingBody], unchecked: [String]) {
        let isWrong = findings.contains { $0.severity != "note" }
        self = isWrong ? .wrong : unchecked.isEmpty ? .well : .unknown
    }

    /// Reads the fields of a response; that of an earlier release has only `ok`.
    package init(_ verdict: String?, ok: Bool) {
        self = verdict.map { Verdict(rawValue: $0) ?? .unknown } ?? (ok ? .well : .wrong)
    }
}
