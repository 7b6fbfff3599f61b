// SPDX-License-Identifier: Apache-2.0

package import Reactor
import Wire

/// What the tests of pairs have shown.
package struct LinkResults: Equatable, Sendable {
    /// The pairs of members that list each other as alive.
    package var all: Int = 0
    /// The pairs with a result.
    package var tested: Int = 0
    /// The pairs with two nacks and no ack.
    package var broken: [[SocketAddress]] = []
}

/// Arranges indirect pings so that each pair is tested, and no member is twice in one round.
///
/// Only members that list each other as alive are paired: a ping carries broadcasts, which would
/// merge two clusters (docs/internals/other-transports.md §4.3).
struct LinkSchedule {
    private struct Test {
        var relay: Int
        var target: Int
        var nacks: Int = 0
        var tries: Int = 0
    }

    private static let tries: Int = 3

    private let members: [ClusterSurvey.Peer]
    /// The next round of a tournament in which each member meets each other one once.
    private var round: Int = 0
    private var running: [Test] = []
    private var repeated: [Test] = []
    private(set) var results = LinkResults()

    init(_ survey: ClusterSurvey) {
        members = survey.peers
        for first in members.indices {
            results.all += (0..<first).count { mayPair(first, $0) }
        }
    }

    private func mayPair(_ first: Int, _ second: Int) -> Bool {
        members[first].aliveFor.contains(members[second].witness)
            && members[second].aliveFor.contains(members[first].witness)
    }

    /// The pings of the next round; `nil` when every pair has had its tries.
    mutating func nextRound() -> [PacketPing]? {
        running = []
        while running.isEmpty, round < members.count || !repeated.isEmpty {
            var busy: Set<Int> = []
            var waiting = repeated
            repeated = []
            if round < members.count {
                waiting += pairs(of: round)
                round += 1
            }
            for test in waiting {
                if busy.isDisjoint(with: [test.relay, test.target]) {
                    busy.formUnion([test.relay, test.target])
                    running.append(test)
                } else {
                    repeated.append(test)
                }
            }
        }
        guard !running.isEmpty else { return nil }
        return running.map {
            let target = members[$0.target]
            return PacketPing(
                receiver: members[$0.relay].address,
                target: (target.name, target.address)
            )
        }
    }

    /// The pairs whose indices add up to the round; the relay must answer this machine's pings.
    private func pairs(of round: Int) -> [Test] {
        members.indices.compactMap { first in
            let second = (round + members.count - first) % members.count
            guard first < second, mayPair(first, second) else { return nil }
            if members[first].answersPings { return Test(relay: first, target: second) }
            return members[second].answersPings ? Test(relay: second, target: first) : nil
        }
    }

    /// Takes the outcomes of the round's pings, in their order.
    mutating func record(_ outcomes: [PingOutcome]) {
        for (var test, outcome) in zip(running, outcomes) {
            test.tries += 1
            if outcome == .nack { test.nacks += 1 }
            if outcome == .ack {
                results.tested += 1
            } else if test.nacks == 2 {
                results.tested += 1
                results.broken.append(
                    [test.relay, test.target].sorted().map { members[$0].address }
                )
            } else if test.tries < Self.tries {
                if members[test.target].answersPings {
                    (test.relay, test.target) = (test.target, test.relay)
                }
                repeated.append(test)
            }
        }
    }
}
