// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Membership
import Reactor
import Wire
import WireSecurity

/// Tells the node's delegate what led to the changes of other members.
final class EvidenceCollector {
    private unowned let node: NodeLoop
    /// Members that do not answer, and what packets say of them.
    private(set) var silence = SilentMembers()
    private(set) var mismatched = MismatchedHosts()
    private var unreadable = UnreadablePackets()
    private var mergePeer: MergePeer?

    init(_ node: NodeLoop) { self.node = node }

    /// Turns a participant's evidence into an observation, and adds what only sockets know.
    func observe(_ evidence: HealthObservation) {
        let name = evidence.name
        switch evidence.fact {
        case .pingMissed:
            silence.miss(name, at: evidence.endpoint, now: node.loop.now)
            let source = evidence.endpoint.unmapped
            if let contact = unreadable.contact(from: source, at: node.loop.now) {
                hear(contact, of: name)
            }
        case .answeredLate:
            silence.remove(name)
            node.published.latestProbes.addLateAnswer(of: name.text, at: node.readTime())
        case .probeMissed(let probe, let isUpdate):
            let missed = silence.report(MissedProbe(probe, isUpdate: isUpdate), of: name)
            report(.probeMissed(missed), of: name, at: evidence.endpoint)
        case .accused(let accuser):
            let accuser = accuser.isEmpty ? nameOfMergePeer() : accuser.text
            report(.accused(by: accuser), of: name, at: evidence.endpoint)
        case .suspicionExpired(let duration, let confirmations):
            let fact = MemberObservation.Fact.suspicionExpired(
                after: duration,
                confirmations: confirmations
            )
            report(fact, of: name, at: evidence.endpoint)
        case .declaredDead(let accuser):
            report(.declaredDead(by: accuser.text), of: name, at: evidence.endpoint)
        case .crashed(let accuser):
            report(.crashed(by: accuser?.text), of: name, at: evidence.endpoint)
        case .refuted:
            silence.refute(name)
            report(.refuted, of: name, at: evidence.endpoint)
        }
    }

    func report(_ fact: MemberObservation.Fact, of name: MemberName, at endpoint: Endpoint) {
        guard let delegate = node.delegate else { return }
        let observation = MemberObservation(
            name: name.text,
            address: node.zones.text(of: endpoint),
            at: node.readTime(),
            fact: fact
        )
        delegate.receive(.observed(observation))
    }

    /// Ends the watch of a member that has answered, has left, or was removed.
    func forget(_ name: MemberName) { if silence.isWatching { silence.remove(name) } }

    // MARK: Packets of silent members

    /// Notes what the messages of a packet say of members that have missed a ping.
    ///
    /// Pings name their sender and its address. If they come from another address, the sender
    /// advertises one that does not reach it, or is behind NAT.
    func noteContact(in messages: [Message], from source: Endpoint) {
        guard silence.isWatching else { return }
        if !messages.isEmpty, let name = silence.name(at: source) {
            if silence[name]?.contact == MissedProbe.Contact.none, isShared(source, by: name) {
                silence.share(name)
            }
            hear(.heard, of: name)
        }
        for message in messages {
            let (sender, advertised): (MemberName, Endpoint)
            switch message {
            case .ping(let ping): (sender, advertised) = (ping.sourceNode, ping.source)
            case .indirectPing(let ping): (sender, advertised) = (ping.sourceNode, ping.source)
            default: continue
            }
            guard let entry = silence[sender], entry.endpoint == advertised.unmapped,
                entry.endpoint != source
            else { continue }
            hear(.heardFrom(node.zones.text(of: source)), of: sender)
        }
    }

    /// Notes a packet that cannot be read because of its key or label.
    func noteUnreadable(_ drop: PacketDrop, from source: Endpoint) {
        guard node.delegate != nil else { return }
        let contact: MissedProbe.Contact
        switch drop {
        case .labelMismatch: contact = .otherLabel
        case .encryption: contact = .otherKey
        // Without keys, the version of an encrypted packet looks like the type of a ping.
        case .malformed(.ping, _), .malformed(.indirectPing, _):
            guard node.acceptsPlaintext else { return }
            contact = .otherKey
        default: return
        }
        unreadable.note(contact, from: source, at: node.loop.now)
        if silence.isWatching, let name = silence.name(at: source) { hear(contact, of: name) }
    }

    /// Notes a request or an answer over a stream that cannot be read, like such a packet.
    ///
    /// A restarted member with another key knows no member to send packets to. It only dials its
    /// join list, from ports that say nothing, and answers pings over streams.
    func noteUnreadable(_ error: StreamError, from source: Endpoint) {
        let contact: MissedProbe.Contact
        switch error {
        case .labelMismatch: contact = .otherLabel
        case .encrypted, .unencrypted, .encryption: contact = .otherKey
        default: return
        }
        mismatched.note(source, isLabel: contact == .otherLabel, at: node.loop.now)
        guard silence.isWatching else { return }
        if let name = silence.name(at: source) { return hear(contact, of: name) }
        guard let name = silence.name(atAddress: source.address),
            silence[name]?.contact != contact, !hasLivingMember(source.address)
        else { return }
        hear(contact, of: name)
    }

    /// Whether a living member has this address, with any port.
    private func hasLivingMember(_ address: AddressBytes) -> Bool {
        node.participant.members.contains { member in
            member.state == .alive && member.endpoint.address.unmapped == address
        }
    }

    private func hear(_ contact: MissedProbe.Contact, of name: MemberName) {
        guard let endpoint = silence[name]?.endpoint,
            let probe = silence.hear(contact, of: name, at: node.loop.now)
        else { return }
        report(.probeMissed(probe), of: name, at: endpoint)
    }

    /// Whether another living member than `name` has this address.
    private func isShared(_ endpoint: Endpoint, by name: MemberName) -> Bool {
        node.participant.members.contains { member in
            (member.state == .alive || member.state == .suspect) && member.name != name
                && member.endpoint.unmapped == endpoint
        }
    }

    // MARK: Accusations in a table

    /// Names the peer whose member table is being merged; `nil` after the merge.
    func attributeAccusations(to peer: SocketAddress?) {
        mergePeer = peer.map { MergePeer(address: $0) }
    }

    /// The name of the member whose table is being merged; its address if that is not certain.
    private func nameOfMergePeer() -> String {
        guard let peer = mergePeer else { return "" }
        if let name = peer.name { return name }
        let endpoint = Endpoint(peer.address)
        let there = node.participant.members.filter { member in
            member.endpoint.address.unmapped == endpoint.address
                && member.name != node.participant.name
        }
        let member = there.first { $0.endpoint.unmapped == endpoint }
        let name = member ?? (there.count == 1 ? there.first : nil)
        let text = name?.name.text ?? node.zones.text(of: endpoint)
        mergePeer?.name = text
        return text
    }
}

/// The peer whose member table is being merged.
private struct MergePeer {
    let address: SocketAddress
    /// The peer's name, once it was looked up.
    var name: String?
}

extension MissedProbe {
    /// Everything but the contact, which the node adds.
    init(_ probe: ProbeEvidence, isUpdate: Bool) {
        self.init(
            duration: probe.duration,
            isFailed: probe.isFailed,
            helpers: probe.helpers.map { Helper($0) },
            streamPing: StreamPing(probe.streamPing),
            healthScore: probe.healthScore,
            pause: probe.pause,
            isUpdate: isUpdate
        )
    }
}

extension MissedProbe.Helper {
    fileprivate init(_ helper: ProbeEvidence.Helper) {
        let answer: Answer =
            switch helper.answer {
            case .ack: .reached
            case .nack: .notReached
            case .refused: .refused
            case .silent: .silent
            }
        self.init(name: helper.name.text, answer: answer)
    }
}

extension MissedProbe.StreamPing {
    fileprivate init(_ result: ProbeEvidence.StreamPing) {
        self =
            switch result {
            case .notTried, .failed(.local): .notTried
            case .answered: .answered
            case .failed(.refused): .refused
            case .failed(.noRoute): .noRoute
            case .failed(.timedOut): .timedOut
            case .failed(.unanswered): .unanswered
            case .failed(.stranger): .stranger
            }
    }
}
