// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import Wire

/// Nodes with a lane for each pair, on a virtual network whose single links can fail.
///
/// The mesh does what `LanePool` and TCP do: it dials, relays, and holds back the bytes of a link
/// that is cut until it is repaired.
final class LaneMesh {
    /// The way from one node to another.
    struct Way: Hashable {
        let from: Int
        let to: Int

        init(_ from: Int, _ to: Int) { (self.from, self.to) = (from, to) }

        var back: Way { Way(to, from) }
    }

    enum Fault: CaseIterable {
        /// Packets vanish, so TCP works in neither direction.
        case drop
        /// Connections that this side has dialled get no answer; packets pass.
        case blockDials
        /// Connections that this side has dialled are reset, and packets vanish.
        case reject
    }

    private final class Connection {
        let way: Way
        let hops: [Way]
        let ends: [Endpoint]
        var isEstablished = false
        var isForgotten = false
        /// The bytes that each end has sent, with the time of their arrival.
        var flights: [[(at: Instant, bytes: [UInt8])]] = [[], []]

        init(_ way: Way, hops: [Way], ends: [Endpoint]) {
            (self.way, self.hops, self.ends) = (way, hops, ends)
        }
    }

    let count: Int
    let ways: [Way]
    var faults: [Way: Fault] = [:]
    /// Nodes that read nothing, while their systems still take bytes.
    var frozen: Set<Int> = []
    var tick = Duration.milliseconds(50)
    /// The time for one hop.
    var delay = Duration.zero
    /// What a connection carries in each direction.
    var bytesPerTick = Int.max
    /// Gets the events that the mesh does not handle, at the first node of the way.
    var observer: (Way, LaneEvent) -> Void = { _, _ in }
    private(set) var now = Instant.origin
    private(set) var received: [Way: [[UInt8]]] = [:]
    private(set) var dials = (direct: 0, relayed: 0, back: 0)
    private(set) var violations: [LaneFault] = []
    private var nodes: [Way: LaneNode] = [:]
    private var connections: [Connection] = []
    private let framing = LanePair.framing(keys: []).0

    init(_ count: Int, seed: UInt64 = 1, detours: Bool = true) {
        self.count = count
        ways = (0..<count).flatMap { from in (0..<count).filter { $0 != from }.map { Way(from, $0) }
        }
        for (index, way) in ways.enumerated() {
            let seed = seed &* 1_000 &+ UInt64(index)
            let node = LaneNode(Self.name(way.from), to: Self.name(way.to), seed: seed)
            node.lane.dialer.allowsDetours = detours
            node.lane.dialer.isPeerAlive = true
            nodes[way] = node
        }
    }

    private static func name(_ number: Int) -> MemberName { MemberName("\(number)") }

    subscript(way: Way) -> LaneNode { nodes[way]! }

    /// Lets the present connections over a link fall silent for ever.
    func forgetConnections(on way: Way) {
        for connection in connections
        where connection.hops.contains(where: [way, way.back].contains) {
            connection.isForgotten = true
        }
    }

    /// Returns whether `isDone` has come to hold within the time.
    @discardableResult
    func run(for time: Duration, until isDone: () -> Bool = { false }) -> Bool {
        let end = now + time
        while now < end {
            if isDone() { return true }
            now += tick
            for way in ways where !frozen.contains(way.from) {
                handle(self[way].lane.advance(to: now), at: way)
            }
            for connection in connections { for side in 0...1 { serve(connection, side) } }
            connections.removeAll {
                $0.ends[0].isGone && ($0.ends[1].isGone || $0.ends[1].driven == nil)
            }
        }
        return isDone()
    }

    private func serve(_ connection: Connection, _ side: Int) {
        let (end, way) = (connection.ends[side], side == 0 ? connection.way : connection.way.back)
        guard !end.isGone, !frozen.contains(way.from) else { return }
        if connection.hops.contains(where: { faults[$0] == .reject }) {
            return handle(end.receiveEnd(isBroken: true, at: now), at: way)
        }
        let isUp =
            !connection.isForgotten
            && connection.hops.allSatisfy { faults[$0] == nil && faults[$0.back] != .drop }
        if isUp {
            connection.isEstablished = true
            while let first = connection.flights[1 - side].first, first.at <= now {
                connection.flights[1 - side].removeFirst()
                handle(end.receive(first.bytes, at: now), at: way)
            }
            if connection.ends[1 - side].isGone, connection.flights[1 - side].isEmpty {
                handle(end.receiveEnd(isBroken: false, at: now), at: way)
            }
        }
        let unconfirmed = connection.flights[side].filter { !isUp || $0.at > now }
            .reduce(0) { $0 + $1.bytes.count }
        handle(
            end.advance(to: now, unconfirmed: connection.hops.count == 1 ? unconfirmed : nil),
            at: way
        )
        end.write(connection.isEstablished ? bytesPerTick : 0, at: now)
        guard !end.wire.isEmpty else { return }
        connection.flights[side].append((now + delay * connection.hops.count, end.wire))
        (end.wire, end.written) = ([], [])
    }

    private func handle(_ events: [LaneEvent], at way: Way) {
        for event in events {
            switch event {
            case .dial: dial(way, through: nil)
            case .askToDial where faults[way] == nil || faults[way] == .blockDials:
                if self[way.back].lane.dialer.acceptRequestToDial(at: now) { dials.back += 1 }
            case .dialRelays:
                let others = (0..<count).filter { $0 != way.from && $0 != way.to }.map(Self.name)
                for relay in self[way].lane.dialer.chooseRelays(among: others) {
                    dial(way, through: Int(relay.text))
                }
            case .messages(let run):
                received[way.back, default: []] += event.messages.map(\.payload)
                self[way].lane.accept(through: run.last)
            case .ended(_, .fault(let fault)): violations.append(fault)
            default: observer(way, event)
            }
        }
    }

    private func dial(_ way: Way, through relay: Int?) {
        if relay == nil { dials.direct += 1 } else { dials.relayed += 1 }
        let ends = [
            Endpoint(dialling: self[way], through: relay.map(Self.name), framing: framing, at: now),
            LanePair.listener(self[way.back], framing, nil),
        ]
        let hops = relay.map { [Way(way.from, $0), Way($0, way.to)] } ?? [way]
        connections.append(Connection(way, hops: hops, ends: ends))
    }
}
