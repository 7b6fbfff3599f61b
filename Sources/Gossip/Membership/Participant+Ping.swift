// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Pings that an operator asks for; they change no member's state (protocol §11.4).
extension Participant {
    /// Pings `endpoint` once; `.pingEnded` follows with `request`, within `timeout`.
    ///
    /// Only a member called `name` answers; if the name is empty, any member does.
    package mutating func ping(
        _ endpoint: Endpoint,
        named name: MemberName,
        for request: RequestID,
        timeout: Duration,
        at now: Instant
    ) throws(PingRefusal) -> [Output] {
        guard pings.count < settings.maximumPings else {
            throw .tooMany(limit: settings.maximumPings)
        }
        let number = nextSequenceNumber()
        let waiting = PingTable.Waiting(request: request, sentAt: now, expiresAt: now + timeout)
        pings.insert(waiting, as: number)
        let ping = Ping(
            sequenceNumber: number,
            node: name,
            source: local.endpoint,
            sourceNode: self.name
        )
        send(ping.encoded(), to: endpoint, of: name)
        return drain()
    }

    /// Returns a ping for a driver that sends it, and takes its ack, by itself.
    package mutating func makePing(of member: MemberName) -> Ping {
        Ping(
            sequenceNumber: nextSequenceNumber(),
            node: member,
            source: local.endpoint,
            sourceNode: name
        )
    }

    /// Ends an operator's ping that this ack answers.
    ///
    /// - Returns: `false` if no such ping waits for it.
    mutating func receivePingAck(_ ack: Ack, at now: Instant) -> Bool {
        guard let ping = pings.remove(ack.sequenceNumber) else { return false }
        let answer = PingAnswer(
            roundTrip: max(.zero, now - ping.sentAt),
            payload: ack.payload
        )
        outputs.append(.pingEnded(ping.request, answer))
        return true
    }

    mutating func expirePings(at now: Instant) {
        for request in pings.removeExpired(at: now) { outputs.append(.pingEnded(request, nil)) }
    }
}

extension Participant {
    /// Asks over a stream whether a member called `name` lives at `endpoint` (protocol §6.4).
    mutating func pingOverStream(_ name: MemberName, at endpoint: Endpoint) -> StreamID {
        let ping = makePing(of: name)
        let timeout = max(settings.probeTimeout, settings.probeInterval)
        return openStream(for: ping, to: endpoint, timeout: timeout)
    }
}

/// An operator's pings that wait for their ack (protocol §11.4).
struct PingTable: Sendable {
    struct Waiting: Equatable, Sendable {
        let request: RequestID
        let sentAt: Instant
        let expiresAt: Instant

        fileprivate var order: (Instant, UInt64) { (sentAt, request.rawValue) }
    }

    private var waiting: [SequenceNumber: Waiting] = [:]
    /// When the first ping times out.
    private(set) var nextDeadline: Instant?

    var count: Int { waiting.count }

    func contains(_ number: SequenceNumber) -> Bool { waiting[number] != nil }

    mutating func insert(_ ping: Waiting, as number: SequenceNumber) {
        waiting[number] = ping
        nextDeadline = min(nextDeadline ?? .distantFuture, ping.expiresAt)
    }

    /// Removes the ping that an ack with this number answers.
    mutating func remove(_ number: SequenceNumber) -> Waiting? {
        guard let ping = waiting.removeValue(forKey: number) else { return nil }
        if ping.expiresAt == nextDeadline { nextDeadline = waiting.values.map(\.expiresAt).min() }
        return ping
    }

    /// Removes the pings that have timed out, in the order in which they were sent.
    mutating func removeExpired(at now: Instant) -> [RequestID] {
        guard let next = nextDeadline, next <= now else { return [] }
        let expired = waiting.filter { $0.value.expiresAt <= now }
        for number in expired.keys { waiting[number] = nil }
        nextDeadline = waiting.values.map(\.expiresAt).min()
        return expired.sorted { $0.value.order < $1.value.order }.map(\.value.request)
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants(limit: Int) {
        precondition(count <= limit, "\(count) pings of at most \(limit)")
        let earliest = waiting.values.map(\.expiresAt).min()
        precondition(nextDeadline == earliest, "the next ping ends at another time")
    }
}

/// The ack to an operator's ping or a probe.
package struct PingAnswer: Equatable, Sendable {
    /// From the moment before the ping was sent; never negative.
    package let roundTrip: Duration
    /// The other application's bytes in the ack; empty unless it sets
    /// `ParticipantHooks.ackPayload`.
    package let payload: [UInt8]

    package init(roundTrip: Duration, payload: [UInt8]) {
        self.roundTrip = roundTrip
        self.payload = payload
    }
}

package enum PingRefusal: Error, Equatable, Sendable {
    /// `MembershipSettings.maximumPings` wait already.
    case tooMany(limit: Int)
}
