// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import LinkDiagnosis
import Memberlist
import Reactor
import Synchronization

/// Pings the dead members that nothing but failed connections has shown to be gone.
///
/// A node rejoins over TCP alone. Behind a firewall that passes only UDP, it would say that the
/// machine of a running member is off.
final class DeadMemberPings: Sendable {
    /// Members that are pinged, and the time between two tests of one.
    private static let limit: Int = 8
    private static let interval: Duration = .seconds(10)

    private let access: NodeAccess
    private let tests = Mutex<[String: (start: Instant, hasOnlyUDP: Bool)]>([:])

    init(_ access: NodeAccess) { self.access = access }

    /// Corrects the causes by the latest pings, and begins those that are due; it never waits.
    func correct(_ troubles: [MemberTrouble]) -> [MemberTrouble] {
        let silent = troubles.filter {
            $0.state == .dead && [.unreachable, .notReturned].contains($0.cause)
        }
        let answering: Set<String> = test(silent.prefix(Self.limit))
        return troubles.map { trouble in
            guard answering.contains(trouble.name) else { return trouble }
            var corrected: MemberTrouble = trouble
            corrected.diagnosis = Diagnosis(.tcpBlocked, of: trouble.name, at: trouble.address)
            return corrected
        }
    }

    /// Returns the members that have answered pings, and no connection, in their latest test.
    private func test(_ members: ArraySlice<MemberTrouble>) -> Set<String> {
        let now: Instant = MonotonicClock.now
        return tests.withLock { tests in
            tests = tests.filter { name, _ in members.contains { $0.name == name } }
            for member in members
            where tests[member.name].map({ now - $0.start >= Self.interval }) ?? true {
                tests[member.name] = (now, tests[member.name]?.hasOnlyUDP ?? false)
                Task { await ping(member) }
            }
            return Set(tests.filter(\.value.hasOnlyUDP).keys)
        }
    }

    private func ping(_ member: MemberTrouble) async {
        let size = LinkTestSize(isThorough: false, limit: .seconds(2))
        let test: LinkTest? = await access.node.tryLink(to: member.name, at: member.address, size)
        let hasOnlyUDP: Bool =
            test.map { $0.roundTrip != nil && $0.connection != .answered } == true
        tests.withLock { $0[member.name]?.hasOnlyUDP = hasOnlyUDP }
    }
}
