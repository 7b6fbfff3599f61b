// SPDX-License-Identifier: Apache-2.0

import Counting
import Membership
import Messaging
import Reactor
import Wire

/// Tells the traffic threads what the gossip thread has learnt, and collects their statistics.
///
/// A thread gets the member table before any news that depends on it, and news before the program
/// does. So a message that the program sends after an event finds the state of that event.
final class LaneFeed {
    private unowned let node: NodeLoop
    let threads: TrafficThreads
    private var sentVersion: UInt64?
    /// The statistics of each thread, as of the last `collectStatistics`.
    var statistics: [Int: LaneStatistics] = [:]

    init(_ node: NodeLoop, _ threads: TrafficThreads) {
        self.node = node
        self.threads = threads
    }

    /// Sends the member table and the zones if they have changed.
    func synchronize() {
        let version: UInt64 =
            node.inspect { $0.directoryVersion } + node.restarts.version + node.zones.version
        guard exchange(&sentVersion, with: version) != version else { return }
        tellAll { [members = node.restarts.directory, zones = node.zones] lanes in
            lanes.zones = zones
            lanes.members = members
        }
    }

    /// Runs `work` on the thread of a member.
    func tell(of member: MemberName, _ work: @escaping @Sendable (LaneLoop) -> Void) {
        synchronize()
        threads.remote(of: member.text).postToLanes(work)
    }

    func tellAll(_ work: @escaping @Sendable (LaneLoop) -> Void) {
        synchronize()
        for remote in threads.remotes { remote.postToLanes(work) }
    }

    /// Like `tell`, for work that a peer asks for; it is dropped while the threads are far behind.
    func offer(of member: MemberName, _ work: @escaping @Sendable (LaneLoop) -> Void) {
        synchronize()
        if !threads.offer(to: member.text, work) { node.counters.drop("traffic-backlog") }
    }

    /// Hands a stream that has begun with the opening of a lane to the thread of its dialer.
    func answer(to opening: [UInt8]) -> InboundStream.Verdict {
        var dialer: MemberName = node.participant.name
        if case .hello(let hello)? = try? LaneHandshake(opening) { dialer = hello.name }
        return .handOver { [self, dialer] socket in
            offer(of: dialer) { $0.lanes.answer(to: opening, on: socket) }
        }
    }

    // MARK: Statistics

    /// Brings `statistics` and the node's counters up to date, and then runs `work` on this thread.
    func collectStatistics(then work: @escaping @Sendable (NodeLoop) -> Void) {
        let gossip: LoopRemote = node.loop.remote
        threads.ask {
            $0.reportStatistics()
        } then: { _ in
            gossip.postToNode(work)
        }
    }

    func sum(of figure: (LaneStatistics) -> Int) -> Int {
        statistics.values.map(figure).reduce(0, +)
    }

    /// The sums of `LaneLoop.metrics`.
    var readings: Readings {
        var sum = Readings(LaneLoop.metrics, of: nil)
        for part in statistics.values {
            sum.counters.merge(part.readings.counters, uniquingKeysWith: +)
            sum.gauges.merge(part.readings.gauges, uniquingKeysWith: +)
        }
        return sum
    }
}
