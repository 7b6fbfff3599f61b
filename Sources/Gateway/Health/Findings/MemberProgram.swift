// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// The program of a member, as far as its metadata shows it, and the advice that fits it.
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
    var command: String? {
        switch self {
        case .serf: "serf"
        case .consul: "consul"
        case .nomad: "nomad server"
        case .pingd, .other: nil
        }
    }

    /// The advice for a member of this program; `nil` if that for a pingd node fits.
    func advice(for code: FindingCode, of member: MemberFacts) -> String? {
        guard self != .pingd else { return nil }
        let name: String = member.name
        switch code {
        case .otherKey:
            let listing: String =
                command == "consul"
                ? ": consul keyring -list" : self == .serf ? ": serf keys -list" : ""
            return "Compare the gossip keys of \(name) with those of the others\(listing)."
        case .otherLabel: return "Give \(name) the same gossip label as all others, and restart it."
        case .nameClaimed:
            return "Give the member that came second another name, and restart it; \(name) is at "
                + "\(member.address)."
        case .wrongAddress:
            return "Check that \(name) runs with the gossip label of the others, and that "
                + "\(member.address) leads to it, for TCP and UDP; otherwise change \(advertising)."
        case .notJoined, .partialView:
            let how: String = command.map { " with \($0) join ADDRESS" } ?? ""
            return "Have \(name) join the others\(how), then find out why they lost each other."
        case .slowLink:
            return "Look for full queues on the way to and from \(name); if it is just long, all "
                + "members need the gossip timings of a WAN."
        case .mtuBlackHole:
            return "Give all interfaces on the way to and from \(name) the same MTU, and let ICMP "
                + "pass; or lower the MTU of the machines."
        case .notReturned:
            return removal(of: name).map { "Start \(name) again, or remove it with \($0)." }
        default: return nil
        }
    }

    private var advertising: String {
        switch self {
        case .serf: "its -advertise"
        case .consul: "its advertise_addr"
        case .nomad: "serf in its block advertise"
        case .pingd, .other: "the address that it advertises"
        }
    }
}
