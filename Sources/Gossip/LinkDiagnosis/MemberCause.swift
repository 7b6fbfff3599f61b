// SPDX-License-Identifier: Apache-2.0

/// Why a member, or the link to it, is in trouble.
///
/// The raw value is the code in `GET /status`, `GET /doctor` and `GET /history`.
package enum MemberCause: String, CaseIterable, Sendable {
    /// The member's port refuses connections: its program has ended, or a firewall rejects them.
    case processEnded = "process-ended"
    /// The program's port accepts connections, but the program does not answer.
    case unresponsive
    /// TCP works, UDP does not.
    case udpBlocked = "udp-blocked"
    /// UDP works, new TCP connections do not.
    case tcpBlocked = "tcp-blocked"
    /// The member's packets arrive, but nothing reaches it.
    case oneWay = "one-way"
    /// Nothing answers: the machine is off, or the network is cut.
    case unreachable
    /// Some packets are lost.
    case lossy = "lossy-link"
    /// Answers take longer than a probe waits for them.
    case slow = "slow-link"
    /// Small packets arrive, and large ones do not.
    case blackHole = "mtu-black-hole"
    /// The member is reachable at times, and at others not.
    case flapping
    /// The member has started several times without having left.
    case crashLoop = "crash-loop"
    /// The member confirms no messages, though it is alive.
    case stuck = "messages-stuck"
    /// The member's packets are encrypted with another key.
    case otherKey = "other-key"
    /// The member's packets have another label.
    case otherLabel = "other-label"
    /// Two nodes use the member's name.
    case nameClaimed = "name-claimed"
    /// The member advertises an address that does not reach it.
    case wrongAddress = "wrong-address"
    /// The member answers pings, but does not know the members that ask it.
    case notJoined = "not-joined"
    /// The observer was paused or overloaded itself, and may be wrong.
    case selfImpaired = "self-impaired"
    /// Only other members have found the member silent.
    case reportedByOthers = "reported-by-others"
    /// The member was alive before the observer restarted, and has not been heard of since.
    case notReturned = "not-returned"
    /// The member is not alive, and no observation explains it.
    case unexplained

    /// Whether the cause rests on no observation of the link itself.
    package var isHearsay: Bool {
        [.selfImpaired, .reportedByOthers, .notReturned, .unexplained].contains(self)
    }

    /// Whether the member's own packets show the cause, which a link test cannot see.
    package var isMismatch: Bool { [.otherKey, .otherLabel, .wrongAddress].contains(self) }

    /// Whether the cause shows only over time, so that a good link test does not refute it.
    package var isLongTerm: Bool {
        [.flapping, .crashLoop, .stuck, .nameClaimed, .notJoined].contains(self)
    }

    /// Whether the cause can lie between members, so that several can share it.
    package var isInNetwork: Bool {
        [.udpBlocked, .tcpBlocked, .oneWay, .unreachable, .lossy, .slow, .blackHole].contains(self)
    }
}
