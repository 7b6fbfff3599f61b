// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// The members at whose address something else has answered a ping over a stream.
///
/// A node of another cluster may have got the address. One alive message would make that node
/// probe this cluster, and the two would merge. So such a member gets bare pings, and no gossip.
struct Strangers: Sendable {
    private struct Entry: Sendable {
        /// The stream and the sequence number of the latest ping.
        let stream: StreamID
        let number: SequenceNumber
        var isStranger: Bool
    }

    /// Only members of the table have an entry.
    private var entries: [MemberName: Entry] = [:]
    /// When gossip has last caused a check of a dead member's address.
    var checkedAt: Instant?

    var isEmpty: Bool { entries.isEmpty }

    func contains(_ name: MemberName) -> Bool { !isEmpty && entries[name]?.isStranger == true }

    mutating func asked(_ ping: Ping, on stream: StreamID) {
        let isStranger: Bool = contains(ping.node)
        entries[ping.node] = Entry(
            stream: stream,
            number: ping.sequenceNumber,
            isStranger: isStranger
        )
    }

    /// Notes a failed stream; a refusal shows that a stranger has gone, and silence shows nothing.
    mutating func failed(_ stream: StreamID, _ fault: StreamFault) {
        guard let (name, entry) = entries.first(where: { $0.value.stream == stream }) else {
            return
        }
        if fault == .stranger {
            entries[name]?.isStranger = true
        } else if fault == .refused || !entry.isStranger {
            entries[name] = nil
        }
    }

    /// Notes an ack by any path, because a forwarder in front of a living member hangs up too.
    mutating func answered(_ number: SequenceNumber) {
        guard let name = entries.first(where: { $0.value.number == number })?.key else { return }
        entries[name] = nil
    }

    mutating func remove(_ name: MemberName) { if !isEmpty { entries[name] = nil } }
}

extension Participant {
    /// Sends a ping over a new stream, whose result also shows who has the address.
    mutating func openStream(for ping: Ping, to endpoint: Endpoint, timeout: Duration) -> StreamID {
        let stream: StreamID = nextStream()
        if table[ping.node]?.endpoint == endpoint { strangers.asked(ping, on: stream) }
        outputs.append(.openStream(stream, to: endpoint, .ping(ping, timeout: timeout)))
        return stream
    }

    /// Checks who has a dead member's address before it gets gossip, once in a probe interval.
    ///
    /// The dead are not probed, so a stranger there would go unnoticed. In this round the member
    /// gets only the news of its death, which it can refute, and which a stranger ignores.
    ///
    /// - Returns: whether a check has begun.
    mutating func checkAddress(of member: Member, at now: Instant) -> Bool {
        guard member.state == .dead, settings.checksDeadAddresses, !settings.disableTcpPings,
            !settings.disableTcpPingsForNode.contains(member.name),
            strangers.checkedAt.map({ now - $0 >= settings.probeInterval }) ?? true
        else { return false }
        strangers.checkedAt = now
        _ = pingOverStream(member.name, at: member.endpoint)
        let verdict = Dead(incarnation: member.incarnation, node: member.name, from: name)
        sendPlain(verdict.encoded(), to: member)
        return true
    }
}
