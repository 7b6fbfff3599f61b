// SPDX-License-Identifier: Apache-2.0

package import Wire

/// What a `Participant` asks its driver to do, as plain data that tests can compare.
package enum Output: Equatable, Sendable {
    /// Frame `payload`, a message or a compound, and send it as one datagram.
    ///
    /// `checksum` says that the receiver understands checksums, because its PMax is 5 or more
    /// (protocol §5.3).
    case sendPacket(payload: [UInt8], to: Endpoint, checksum: Bool)
    /// Dial `to` and hold the conversation, then call `receive(_:answering:at:)`,
    /// `receive(streamAck:for:at:)` or `streamFailed(_:_:at:)`.
    case openStream(StreamID, to: Endpoint, StreamPurpose)
    /// Hand a user message that came in a packet to the application.
    case deliver([UInt8], from: Endpoint)
    /// Report a change of the member table.
    case report(Change)
    /// A leave or an update of metadata has been gossiped as often as it will be (protocol §14).
    case finished(Operation)
    /// A user broadcast has left the queue (protocol §12.1).
    case broadcastEnded(RequestID, BroadcastEnding)
    /// An operator's ping was answered, or, with `nil`, was not in time (protocol §11.4).
    case pingEnded(RequestID, PingAnswer?)
    /// A probe has ended; only if `MembershipSettings.reportsProbes` is set.
    case probed(ProbeReport)
    /// Something has become known about a member's health; only if
    /// `MembershipSettings.reportsEvidence` is set.
    ///
    /// What led to a change comes before its `report`.
    case observed(HealthObservation)
    /// Keep a lane to these members in place of the former ones, and call `laneEnded(with:at:)`.
    case watch([MemberName])
}

/// Identifies a stream that a `Participant` has asked for; unique within a run.
package struct StreamID: Hashable, Sendable {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// What a stream is opened for (protocol §6).
package enum StreamPurpose: Hashable, Sendable {
    /// Exchange tables: send `pushPull(join:)` as it is when the connection stands.
    case pushPull(join: Bool)
    /// The fallback of a probe: send this ping, expect its ack, and give up after `timeout`.
    case ping(Ping, timeout: Duration)
}

/// An operator's request that completes later.
package enum Operation: Hashable, Sendable {
    case leave
    case updateMetadata(RequestID)
    /// Ends with `Output.broadcastEnded`, never with `Output.finished`.
    case broadcast(RequestID)
}

/// A change of the member table.
package enum Change: Equatable, Sendable {
    /// A new member, or one that was dead or left (memberlist's join event).
    case joined(Member)
    /// The metadata changed (memberlist's update event).
    case updated(Member)
    case suspected(Member)
    /// A suspect has refuted, and its metadata is the same.
    case recovered(Member)
    /// Declared dead (memberlist's leave event).
    case died(Member)
    /// The member has left on purpose (memberlist's leave event).
    case left(Member)
    /// Removed after it was dead or left for longer than `gossipToTheDeadTime`.
    case reaped(MemberName)
    /// Has been dead for `reconnectTimeout`, and is not looked for any more.
    case abandoned(MemberName)
    /// Another address claims the name of a known member.
    case conflict(existing: Member, claimant: Member)
}

/// Identifies an operator's request; the output that completes the request names it.
///
/// The driver chooses it, and must not use it for two requests at the same time.
package struct RequestID: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

extension RequestID: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: UInt64) { self.init(rawValue: value) }
}
