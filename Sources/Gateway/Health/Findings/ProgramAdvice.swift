// SPDX-License-Identifier: Apache-2.0

import MemberTraits

/// Next steps in the commands of Serf, Consul and other programs.
extension MemberProgram {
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
