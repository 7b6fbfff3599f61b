// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import LinkDiagnosis
import MemberTraits
package import Memberlist
import TextForms

/// Why a member is in trouble, and what to do, in words.
package struct Diagnosis: Equatable, Sendable {
    package let cause: MemberCause
    /// Follows `db-1 is dead: `, so it begins in lower case and has no full stop.
    package let reason: String
    /// What to do, as one sentence.
    package let advice: String

    package init(_ cause: MemberCause, reason: String, advice: String) {
        self.cause = cause
        self.reason = reason
        self.advice = advice
    }

    /// Judges what is known of a member, the oldest observation first; `nil` if that explains
    /// nothing.
    init?(_ observations: [MemberObservation], of member: String, at address: String) {
        guard let cause = MemberCause.judge(observations) else { return nil }
        self.init(cause, of: member, at: address, observations)
    }

    /// Puts a known cause into words.
    ///
    /// `observations` may add the other address of a member, and `statistics` what was measured.
    package init(
        _ cause: MemberCause,
        of member: String,
        at address: String,
        _ observations: [MemberObservation] = [],
        statistics: LinkStatistics = LinkStatistics()
    ) {
        self.cause = cause
        let place = Place(member: member, address: address)
        reason = cause.reason(place, observations, statistics)
        advice = cause.advice(place, observations)
    }

    /// The same for a witness that pingctl cannot ask.
    package var withoutWitness: Diagnosis {
        guard cause == .reportedByOthers else { return self }
        return Diagnosis(cause, reason: reason, advice: "To see the cause, run pingctl doctor.")
    }

    /// A member's name and address, as sentences need them.
    fileprivate struct Place {
        let member: String
        let address: String
        let host: String
        let port: String

        init(member: String, address: String) {
            self.member = member
            self.address = address
            let parts = HostPort(authority: address)
            host = parts.host
            port = parts.port.map { "port \($0)" } ?? "its port"
        }
    }
}

extension MemberCause {
    fileprivate func reason(
        _ place: Diagnosis.Place,
        _ observations: [MemberObservation],
        _ statistics: LinkStatistics
    ) -> String {
        switch self {
        case .processEnded:
            return "\(place.port) refuses connections; the process has exited, or a firewall "
                + "rejects them"
        case .tcpBlocked: return "it responds over UDP, but not over TCP"
        case .lossy, .slow, .blackHole, .flapping, .crashLoop, .stuck:
            return statistics.words(for: self)
        case .notJoined: return "it responds to pings, but does not know the other members"
        case .unexplained: return "this node has not seen the cause"
        case .unresponsive:
            return "\(place.port) accepts connections, but the process does not respond"
        case .udpBlocked: return "it responds over TCP, but not over UDP"
        case .oneWay: return "its packets arrive, but it does not receive any"
        case .unreachable:
            return "its machine is off, or the network is cut"
        case .notReturned: return "it has not been heard of since this node restarted"
        case .otherKey: return "it encrypts with another key, or not at all"
        case .otherLabel: return "its packets have another label"
        case .nameClaimed:
            let others = observations.compactMap(\.claimant)
            let other = others.last.map { "another node, at \($0)," } ?? "another node"
            return "\(other) uses the same name"
        case .wrongAddress:
            if let source = observations.compactMap(\.otherSource).last {
                return "it advertises \(place.address), where others cannot reach it; its packets "
                    + "come from \(source)"
            }
            return "\(place.address) accepts connections, but closes them or responds wrongly; "
                + "either a forwarder has lost its program, or the label differs, or another "
                + "program responds"
        case .selfImpaired: return "this node itself was paused, so it may be wrong"
        case .reportedByOthers:
            let witnesses = observations.witnesses
            guard !witnesses.isEmpty else { return "reported by other members" }
            return "reported by \(witnesses.inWords)"
        }
    }

    fileprivate func advice(
        _ place: Diagnosis.Place,
        _ observations: [MemberObservation]
    ) -> String {
        let member = place.member
        let host = place.host
        let port = place.port
        switch self {
        case .processEnded:
            return "If \(member) does not run on \(host), read the end of its log and start it; if "
                + "it runs, open \(port) in the firewall."
        case .tcpBlocked: return "Allow TCP to \(port) of \(member) (\(host)) in the firewall."
        case .lossy, .slow, .blackHole, .flapping: return networkAdvice("the way to \(host)")
        case .crashLoop: return "Read the log of \(member) on \(host), and that of its kernel."
        case .stuck: return "Run pingctl doctor; if the link works, check the disk of \(member)."
        case .notJoined:
            return "On \(host), run pingctl status; compare --serf and --join with the others."
        case .unexplained:
            return "Check \(member) (\(place.address)), and ask the others with pingctl doctor."
        case .notReturned:
            return "Start \(member) on \(host) again, or \(forgetting(member))."
        case .unresponsive:
            return
                "Check the process on \(host): it may be stopped, or short of CPU time or memory."
        case .udpBlocked:
            return "Allow UDP to \(port) of \(member) (\(host)) in the firewall."
        case .oneWay:
            return "Check the firewalls and routes to \(host), \(port), TCP and UDP."
        case .unreachable:
            return "Check whether \(host) runs, then the network and the firewalls between. If it "
                + "is gone permanently, \(forgetting(member))."
        case .otherKey:
            return
                "Compare the keys of \(member) with those of the others. A node that has missed a "
                + "rotation needs another member's keyring file. On each, run pingctl keys."
        case .otherLabel: return "Give \(member) the same --label as all others, and restart it."
        case .nameClaimed: return Self.renaming(place, observations)
        case .wrongAddress: return Self.readdressing(place, observations)
        case .selfImpaired: return "Check the CPU time and the memory of this machine."
        case .reportedByOthers:
            let witness = observations.witnesses.first.map { name in
                "pingctl status --local \(ShellWord.option("--node", name)), or "
            }
            return "To see the cause, run \(witness ?? "")pingctl doctor."
        }
    }

    private static func readdressing(_ place: Diagnosis.Place, _ observations: [MemberObservation])
        -> String
    {
        guard let source = observations.compactMap(\.otherSource).last else {
            return "Check that \(place.member) runs with the --label of the others, and that "
                + "\(place.address) leads to it."
        }
        let host: String = HostPort(authority: source).host
        guard host != place.host else {
            return "Forward \(place.port) of \(host) to \(place.member), for TCP and UDP."
        }
        return "Start \(place.member) with --advertise and an address that all members can reach, "
            + "such as \(host). If that is a router with NAT, have it forward \(place.port) to "
            + "\(place.member) too, for TCP and UDP."
    }

    private static func renaming(
        _ place: Diagnosis.Place,
        _ observations: [MemberObservation]
    ) -> String {
        guard let vote = observations.compactMap(\.vote).last else {
            return "Give one of the two another name (--name), and restart it."
        }
        let (loser, winner) =
            vote.isOwn
            ? ("the node at \(vote.other)", "the one at \(place.address)")
            : ("the node at \(place.address)", "the other one")
        // The other node may run any program.
        let flag: String = vote.isOwn ? "" : " (--name)"
        return "Give \(loser) another name\(flag), and restart it; most members know "
            + "\(winner) as \(place.member)."
    }

    /// What to do about a fault on `way`, such as "the way between a and b".
    package func networkAdvice(_ way: String) -> String {
        switch self {
        case .udpBlocked: "Allow UDP to the gossip port in the firewalls on \(way)."
        case .tcpBlocked: "Allow TCP to the gossip port in the firewalls on \(way)."
        case .lossy: "Look for errors, full queues and rate limits on \(way)."
        case .slow: "Look for full queues on \(way); if it is just long, use --profile wan."
        case .blackHole:
            "Give all interfaces on \(way) the same MTU, and let ICMP pass; or lower the MTU of "
                + "the machines, and udp-buffer-size."
        case .flapping: "Look for interruptions on \(way), and for restarts and pauses."
        default: "Check the firewalls and routes on \(way), for TCP and UDP."
        }
    }
}

extension MemberObservation {
    /// The address of the other node that claims the member's name.
    fileprivate var claimant: String? {
        if case .nameClaimed(let address) = fact { address } else { nil }
    }

    /// Whether most members know the member itself by its name, and the address of the other node.
    package var vote: (isOwn: Bool, other: String)? {
        if case .nameVoted(let isOwn, _, _, let other) = fact { (isOwn, other) } else { nil }
    }

    /// The address from which the member's packets come, if that is not its own.
    package var otherSource: String? {
        if case .heardFrom(let source)? = missedProbe?.contact { source } else { nil }
    }
}

extension [MemberObservation] {
    /// The members that have found this one silent, in the order in which they said so.
    package var witnesses: [String] {
        var names: [String] = []
        for observation in self {
            switch observation.fact {
            case .accused(let name), .declaredDead(let name), .crashed(let name?):
                if !name.isEmpty, !names.contains(name) { names.append(name) }
            case .probeMissed, .suspicionExpired, .crashed, .refuted, .nameClaimed, .nameVoted:
                break
            }
        }
        return names
    }
}
