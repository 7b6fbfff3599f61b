// SPDX-License-Identifier: Apache-2.0

/// Words of a node's responses that pingctl of some release decides by; they never change.
///
/// Released nodes have no field for these facts. Nodes write the words from here, and pingctl reads
/// them only here. A new decision gets a code or a field instead.
package enum ReleasedWords {
    /// The beginnings of an `invalid-request` that refuses a name, not a value.
    package static let unknownParameter: String = "Unknown parameter"
    package static let unknownField: String = "Unknown field"
    package static let unknownRemotePath: String = "Only these paths"

    /// The beginning of the refusal of one line of a batch.
    package static func line(_ number: Int) -> String { "Line \(number): " }
}

extension ProblemBody {
    /// Whether the node does not know a parameter, field or path, as a node older than its client.
    package var refusesName: Bool {
        let beginnings: [String] = [
            ReleasedWords.unknownParameter, ReleasedWords.unknownField,
            ReleasedWords.unknownRemotePath,
        ]
        return code == "invalid-request" && beginnings.contains { detailOfLine.hasPrefix($0 + " ") }
    }

    /// Whether the node that was asked lacks `/nodes/NAME/…`, and not the member its path.
    ///
    /// The member gets the path without `/nodes/NAME`, and each names the path that it lacks.
    package var lacksRemoteReads: Bool { code == "not-found" && detail.contains(" /nodes/") }

    /// The same refusal, of the line with this number.
    package func inLine(_ number: Int) -> ProblemBody {
        var problem = self
        problem.detail = ReleasedWords.line(number) + detailOfLine
        problem.line = number
        return problem
    }

    /// `detail` without the number of the line.
    private var detailOfLine: Substring {
        detail.trimmingPrefix(line.map(ReleasedWords.line) ?? "")
    }
}
