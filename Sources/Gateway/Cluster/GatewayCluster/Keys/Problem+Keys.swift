// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
import HTTPServer

/// Changes of the keys that concern other members.
extension Problem {
    static func keyOfNobody(_ id: String) -> Problem {
        Problem(.notFound, .unknownKey, "No member has a key with the id \(id).")
    }

    /// After the change, some members would not understand the others.
    ///
    /// `concerned` lack the key that is to be used, or encrypt with the one that is to be removed.
    /// The members in `unheard` have not told which keys they have.
    static func wouldCutOff(
        _ change: KeyringChange,
        _ concerned: [String],
        unheard: [String]
    ) -> Problem {
        var reasons: [String] = []
        if !concerned.isEmpty {
            let isOne = concerned.count == 1
            let reason =
                if case .use = change {
                    isOne ? "does not have the key" : "do not have the key"
                } else {
                    isOne ? "encrypts with it" : "encrypt with it"
                }
            reasons.append("\(list(concerned)) \(reason)")
        }
        if !unheard.isEmpty { reasons.append("the keys of \(list(unheard)) are unknown") }
        let detail =
            "Nothing was changed, because some members could not read the others' messages: "
            + reasons.joined(separator: "; ")
            + ". To change the keys anyway, use force=true (pingctl --force)."
        return Problem(.conflict, .membersCutOff, detail, retry: .possible)
            .with(\.members, (concerned + unheard).sorted())
    }

    /// Another key would take the node away from its members, with their jobs and messages.
    package static let hasMembers = Problem(
        .conflict,
        .hasMembers,
        "This node has had other members, so it keeps its key; nothing was changed. To add a new "
            + "host, run pingctl invite here, and pingctl join - there. If this node has missed a "
            + "key rotation, copy another member's keyring file to it, and restart it. To move it "
            + "to another cluster, run pingctl leave, empty its data directory, and start it with "
            + "PINGD_JOIN."
    )

    /// Too many queries of this node are under way.
    static let tooManyKeyChanges = Problem(
        .tooManyRequests,
        .overloaded,
        "Too many queries of this node are in progress; nothing was changed.",
        retry: .afterOneSecond
    )
}
