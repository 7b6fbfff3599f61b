// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import Journal
import LinkDiagnosis
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import Memberlist

extension MemberHistory {
    /// What the roster shows beside this table of the node.
    func members(in table: MemberSnapshot) -> RosterSnapshot {
        let node = ScriptedNode()
        node.publish(table)
        return Roster(node, history: self).soFar
    }

    func roster(_ table: MemberSnapshot) -> MemberSnapshot { members(in: table).snapshot }
}

/// A clock that only a test moves.
final class HandClock: Sendable {
    private let state = Mutex(
        ClockReading(wall: 1_795_341_600_000, steady: 5_000_000, boot: 1)
    )

    var reading: ClockReading { state.withLock { $0 } }

    func pass(_ milliseconds: Int64) {
        state.withLock { reading in
            reading.wall += milliseconds
            reading.steady += milliseconds
        }
    }

    func setWall(by milliseconds: Int64) { state.withLock { $0.wall += milliseconds } }
}

extension NodeEvent {
    static func died(_ name: String, meta: String = "") -> NodeEvent {
        .changed(.died(Member(name, .dead, meta: meta)), isSelf: false)
    }

    static func left(_ name: String) -> NodeEvent {
        .changed(.left(Member(name, .left)), isSelf: false)
    }

    /// A failed probe with this result over TCP.
    static func missed(
        _ name: String,
        _ streamPing: MissedProbe.StreamPing,
        at: Int64 = 1_795_341_600_000
    ) -> NodeEvent {
        let probe = MissedProbe(duration: .seconds(1), isFailed: true, streamPing: streamPing)
        return .observed(MemberObservation(name, .probeMissed(probe), at: at))
    }
}

extension MemberObservation {
    init(_ name: String, _ fact: Fact, at: Int64) {
        self.init(name: name, address: "127.0.0.1:7947", at: NodeTime(at), fact: fact)
    }
}

extension NodeTime {
    /// A time of day, with the instant that it has by the present clocks.
    init(_ time: Int64, wrongBy error: Int64 = 0) {
        let instant = Self.clocks.instant(atUnixMilliseconds: time)
        self.init(instant: instant, unixMilliseconds: time + error)
    }

    private static let clocks = WallClockOffset.present
}

extension MemberSnapshot {
    /// Other members make another version.
    static func of(_ members: [Member]) -> MemberSnapshot {
        let sum = members.description.utf8.reduce(17) { $0 + UInt64($1) }
        return MemberSnapshot(version: sum, localName: "node1", members: members)
    }
}

extension HistoryEntry {
    convenience init(_ number: UInt64, _ member: String, bytes: Int) {
        let json = [UInt8](repeating: 0x20, count: bytes)
        self.init(number: number, at: 0, type: .memberDead, member: member, json: json)
    }
}

extension MemberObservation.Fact {
    /// A probe that no helper and no connection has saved, unless `isFailed` is false.
    static func missedProbe(
        _ stream: MissedProbe.StreamPing,
        _ contact: MissedProbe.Contact = .none,
        isFailed: Bool = true,
        pause: Duration? = nil
    ) -> Self {
        let probe = MissedProbe(
            duration: .seconds(1),
            isFailed: isFailed,
            helpers: [.init(name: "web2", answer: isFailed ? .notReached : .reached)],
            streamPing: stream,
            contact: contact,
            pause: pause
        )
        return .probeMissed(probe)
    }
}
