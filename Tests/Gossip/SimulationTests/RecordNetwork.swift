// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import Simulation

/// Carries the calls between the `RecordSharing` of many nodes, on a virtual clock.
///
/// The caller says when gossip brings a tag to a node. A call takes the delay of a packet in each
/// direction, and two more round trips if the pair has no lane yet.
struct RecordNetwork {
    private enum Step {
        case hear(RecordVersion, of: Int)
        case request(call: UInt64)
        case reply(RecordReply, call: UInt64)
        case wake
    }

    /// The nodes that serve no records, such as programs that embed the library.
    var others: Set<Int> = []
    /// The nodes that no call reaches or leaves.
    var cutOff: Set<Int> = []
    private(set) var now: Instant = .origin
    private(set) var calls: UInt64 = 0
    /// By owner: when each node has got its latest record, and which nodes have asked the owner.
    private(set) var arrivals: [Int: [Int: Instant]] = [:]
    private(set) var callers: [Int: Set<Int>] = [:]
    private(set) var lanes: [Set<Int>]
    private(set) var records: [ServiceRecord]
    private let names: [String]
    private let numbers: [String: Int]
    private var nodes: [RecordSharing]
    private var open: [UInt64: (node: Int, fetch: RecordSharing.Fetch)] = [:]
    private var wakes: [Int: Instant] = [:]
    private var events = EventSchedule<(node: Int, step: Step)>()
    private var random: SplitMix64

    /// Makes a node for each record; all nodes have all records.
    init(_ records: [ServiceRecord], seed: UInt64) {
        self.records = records
        random = SplitMix64(seed: seed)
        names = records.indices.map { "node\($0)" }
        numbers = Dictionary(uniqueKeysWithValues: zip(names, records.indices))
        nodes = names.map { RecordSharing(name: $0) }
        lanes = names.map { _ in [] }
        let ring: [String] = names.sorted()
        for node in nodes.indices {
            nodes[node].publish(records[node])
            for owner in nodes.indices where owner != node {
                nodes[node].hear(records[owner].version, of: names[owner])
                for case .fetch(let fetch) in nodes[node].advance(to: now) {
                    nodes[node].receive(.record(records[owner]), to: fetch, at: now)
                }
            }
            _ = nodes[node].advance(to: now)
            nodes[node].setRing(ring)
        }
    }

    mutating func publish(_ record: ServiceRecord, at owner: Int) {
        nodes[owner].publish(record)
        records[owner] = record
        arrivals[owner] = [owner: now]
        callers[owner] = []
    }

    /// Has a node hear the owner's latest tag.
    mutating func tell(_ node: Int, of owner: Int, at time: Instant) {
        guard node != owner, !others.contains(node) else { return }
        schedule(.hear(records[owner].version, of: owner), for: node, at: time)
    }

    /// Has a node lose its records and lanes, and hear all tags at once, as when it joins.
    mutating func rejoin(_ node: Int) {
        nodes[node] = RecordSharing(name: names[node])
        nodes[node].publish(records[node])
        nodes[node].setRing(names.sorted())
        lanes[node] = []
        for owner in nodes.indices where owner != node && !others.contains(owner) {
            arrivals[owner]?[node] = nil
            tell(node, of: owner, at: now)
        }
    }

    mutating func run(to end: Instant) {
        while let (time, event) = events.pop(by: end) {
            now = time
            handle(event.step, at: event.node)
            for output in nodes[event.node].advance(to: now) { carryOut(output, of: event.node) }
            if let due = nodes[event.node].nextDeadline, wakes[event.node] != due {
                wakes[event.node] = due
                schedule(.wake, for: event.node, at: due)
            }
        }
        now = end
    }

    private mutating func handle(_ step: Step, at node: Int) {
        switch step {
        case .hear(let version, let owner): nodes[node].hear(version, of: names[owner])
        case .request(let call) where others.contains(node):
            carryOut(.reply(.unsupported, call: call), of: node)
        case .request(let call):
            if let fetch = open[call]?.fetch {
                nodes[node].take(fetch.request, call: call, at: now)
            }
        case .reply(let reply, let call):
            guard let fetch = open.removeValue(forKey: call)?.fetch else { return }
            nodes[node].receive(reply, to: fetch, at: now)
        case .wake: break
        }
    }

    private mutating func carryOut(_ output: RecordSharing.Output, of node: Int) {
        switch output {
        case .fetch(let fetch):
            guard let source = numbers[fetch.source] else { return }
            calls += 1
            open[calls] = (node, fetch)
            schedule(.reply(.failed, call: calls), for: node, at: now + RecordSharing.callTimeout)
            if fetch.source == fetch.request.member { callers[source, default: []].insert(node) }
            guard cutOff.isDisjoint(with: [node, source]) else { return }
            lanes[source].insert(node)
            let trips: Int = lanes[node].insert(source).inserted ? 5 : 1
            schedule(.request(call: calls), for: source, at: after(trips))
        case .reply(let reply, let call):
            guard let caller = open[call]?.node else { return }
            schedule(.reply(reply, call: call), for: caller, at: after(1))
        case .changed(let member, let held):
            guard let owner = numbers[member], held.record === records[owner] else { return }
            arrivals[owner, default: [:]][node] = now
        }
    }

    private mutating func after(_ trips: Int) -> Instant {
        var time: Instant = now
        for _ in 0..<trips { time += NetworkConditions.good.delay(using: &random) }
        return time
    }

    private mutating func schedule(_ step: Step, for node: Int, at time: Instant) {
        events.push((node, step), at: time)
    }
}
