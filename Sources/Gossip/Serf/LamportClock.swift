// SPDX-License-Identifier: Apache-2.0

package import Wire

/// Orders the messages of a cluster without common time (docs/internals/serf-protocol.md §6).
package struct LamportClock: Equatable, Sendable {
    /// The time of the next message; later than all that were seen.
    package private(set) var time: UInt64 = 1

    /// How far ahead a message may be dated.
    ///
    /// One that is further ahead would wear the clock out: at its end no message is new any more.
    static let leap: UInt64 = 1 << 32

    package init() {}

    /// Moves the clock past the time of a message; returns false if the time is too far ahead.
    mutating func witness(_ seen: UInt64) -> Bool {
        guard believes(seen) else { return false }
        if seen >= time { time = seen + 1 }
        return true
    }

    /// Whether a message can have this time.
    func believes(_ seen: UInt64) -> Bool {
        seen < time || seen - time <= Self.leap && seen < .max
    }

    /// Moves the clock to the value of another member's clock: no message has that time yet.
    mutating func synchronize(_ other: UInt64) {
        if other > 0 { _ = witness(other - 1) }
    }

    /// Returns the time for a message, and moves on.
    mutating func tick() -> UInt64 {
        defer { if time < .max { time += 1 } }
        return time
    }
}

/// Follows the time of a Serf cluster for a node that only tells Serf of its leave
/// (`NodeSettings.announcesLeaveToSerf`). A full member has a `SerfParticipant` instead.
///
/// Serf ignores an intent to leave whose time is not later than the last that it knows of the
/// member, and remembers that time when the member has left. So a node that came back, and left
/// with the same time again, would be shown as failed.
extension LamportClock {
    /// Takes the time of another member's intent; other user messages change nothing.
    package mutating func witness(userMessage: [UInt8]) {
        switch try? SerfMessage(userMessage) {
        case .leave(let intent): _ = witness(intent.time)
        case .join(let intent): _ = witness(intent.time)
        default: break
        }
    }

    /// Takes the time of an agent from its state in a push/pull.
    ///
    /// Moves one further than the agent's clock, because members date what they hear of a leave in
    /// a push/pull one later than the sender.
    package mutating func witness(userState: [UInt8]) {
        if let state = try? ExchangedState(userState: userState) { _ = witness(state.memberTime) }
    }

    /// Returns the user message that tells Serf that `node` leaves.
    package mutating func leaveMessage(of node: MemberName) -> [UInt8] {
        LeaveIntent(time: tick(), node: node).encoded(as: .leave)
    }
}
