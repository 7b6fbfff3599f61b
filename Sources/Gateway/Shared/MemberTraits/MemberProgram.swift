// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// The program of a member, as far as its metadata shows it.
package enum MemberProgram: Hashable, Sendable {
    case pingd, serf, nomad
    case consul(isServer: Bool)
    /// Any other program, or one whose metadata is not known.
    case other

    /// `tags` is `nil` unless the metadata has Serf's format.
    package init(tags: [String: String]?, isPingd: Bool) {
        let hasVersion: Bool = tags?["dc"] != nil && tags?["vsn"] != nil
        self =
            switch tags.map({ hasVersion ? $0["role"] ?? "" : "" }) {
            case _ where isPingd: .pingd
            case nil: .other
            case "consul": .consul(isServer: true)
            case "node": .consul(isServer: false)
            case "nomad": .nomad
            default: .serf
            }
    }

    /// The command that has a member's own cluster forget it; `nil` if the program has none.
    package func removal(of member: String) -> String? {
        let word: String = (member.hasPrefix("-") ? "-- " : "") + ShellWord.quoted(member)
        return command.map { "\($0) force-leave -prune \(word)" }
    }

    /// The command line of an agent.
    package var command: String? {
        switch self {
        case .serf: "serf"
        case .consul: "consul"
        case .nomad: "nomad server"
        case .pingd, .other: nil
        }
    }
}

/// The advice for a member that is gone for good; any node can carry it out.
package func forgetting(_ member: String) -> String {
    "remove \(member) with pingctl forget \(member.hasPrefix("-") ? "-- " : "")"
        + ShellWord.quoted(member)
}
