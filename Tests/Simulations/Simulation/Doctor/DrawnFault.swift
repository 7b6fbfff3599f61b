// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A fault from a grammar: whom it hits, what it does, to which traffic, and when.
package struct DrawnFault: Sendable, CustomStringConvertible {
    package enum Who: String, CaseIterable, Sendable {
        case member, link, direction, group, asker
    }

    package enum What: Equatable, Sendable {
        case network(Impairment.Effect, Impairment.Traffic)
        case machine(MachineFault)
    }

    package enum MachineFault: String, CaseIterable, Sendable {
        case killed, stopped
        case crashLoop = "crash-loop"
        case addressLost = "address-lost"
        case otherKey = "other-key"
        case otherLabel = "other-label"
        case otherSerf = "other-serf"
    }

    package enum When: String, CaseIterable, Sendable {
        case start, later, over
        case onAndOff = "on-and-off"
    }

    /// When a fault begins that is not there from the start.
    private static let onset: Duration = .seconds(10)

    package let who: Who
    package let what: What
    package let when: When
    /// The fault is between these nodes and `others`.
    package let nodes: Set<Int>
    package let others: Set<Int>
    /// Whether it hits what `nodes` send, and what they receive.
    package let directions: (out: Bool, in: Bool)

    /// Draws a fault that leaves the nodes in `spared` out, as far as it can.
    init(among count: Int, asker: Int, sparing spared: Set<Int>, using random: inout SplitMix64) {
        let all = Set(0..<count)
        let free = all.subtracting(spared).sorted().shuffled(using: &random)
        let choices = Who.allCases.filter { who in
            who == .group ? count > 3 && spared.isEmpty : who != .asker || !spared.contains(asker)
        }
        who = choices[random.index(below: choices.count)]
        let member = who == .asker ? asker : free.first { $0 != asker } ?? asker
        let isOfPair = who == .link || who == .direction && random.next() & 1 == 1
        let size = who == .group ? 2 + random.index(below: count / 2 - 1) : 1
        nodes = who == .group ? Set(free.prefix(size)) : [member]
        others = isOfPair ? Set(free.filter { $0 != member }.suffix(1)) : all.subtracting(nodes)
        let machines = MachineFault.allCases.dropFirst(who == .asker ? 3 : 0)
        let kind = random.index(below: 5 + ([.member, .asker].contains(who) ? machines.count : 0))
        what = kind < 5 ? Self.network(kind, &random) : .machine(Array(machines)[kind - 5])
        let isOut = random.next() & 1 == 1
        if case .network(_, .newConnections) = what {
            directions = (false, true)
        } else {
            directions = who == .direction ? (isOut, !isOut) : (true, true)
        }
        let times: [When] =
            switch what {
            case .network, .machine(.stopped), .machine(.addressLost): When.allCases
            case .machine(.killed): [.later, .over]
            case .machine: [.later]
            }
        // A process or an address cannot be taken away before it is there.
        let drawn = times[random.index(below: times.count)]
        if case .machine = what, drawn == .start { when = .later } else { when = drawn }
    }

    private static func network(_ kind: Int, _ random: inout SplitMix64) -> What {
        let effects: [Impairment.Effect] = [
            .drop, .reject, .loss(percent: 10 + random.index(below: 41)),
            .delay(milliseconds: 550 + random.index(below: 450)),
            .size(bytes: 400 + random.index(below: 900)),
        ]
        let traffic = Impairment.Traffic.allCases[random.index(below: kind < 2 ? 4 : 3)]
        return .network(effects[kind], traffic)
    }

    /// The times at which the fault is there, up to `end`.
    package func periods(until end: Duration) -> [Range<Duration>] {
        func repeating(on: Int, off: Int) -> [Range<Duration>] {
            stride(from: 0, to: Int((end - Self.onset) / .seconds(1)), by: on + off)
                .map { Self.onset + .seconds($0)..<Self.onset + .seconds($0 + on) }
        }
        if what == .machine(.crashLoop) { return repeating(on: 2, off: 8) }
        return switch when {
        case .start: [.zero..<end]
        case .later: [Self.onset..<end]
        case .over: [Self.onset..<Self.onset * 2]
        case .onAndOff: repeating(on: 8, off: 4)
        }
    }

    /// The impairments of the network, if the fault is one of the network or acts like one.
    package var impairments: [Impairment] {
        let (effect, traffic): (Impairment.Effect, Impairment.Traffic)
        switch what {
        case .network(let drawn, let hit): (effect, traffic) = (drawn, hit)
        case .machine(.addressLost), .machine(.otherKey), .machine(.otherLabel):
            effect = .drop
            traffic = .both
        case .machine: return []
        }
        let ways =
            (directions.out ? [(nodes, others)] : []) + (directions.in ? [(others, nodes)] : [])
        return ways.map { Impairment(from: $0, to: $1, traffic: traffic, effect: effect) }
    }

    /// Whether the fault lies between two nodes only.
    var isOfPair: Bool { nodes.count == 1 && others.count == 1 }

    /// The codes of findings whose sentence names this fault.
    var codes: Set<String> {
        let silence: Set<String> = ["unreachable", "one-way", "isolated"]
        let own: Set<String> =
            switch what {
            case .network(.loss, _): ["lossy-link"]
            case .network(.delay, _): ["slow-link"]
            case .network(.size, _): ["mtu-black-hole"]
            case .network(_, .udp): ["udp-blocked"]
            case .network(_, .tcp), .network(_, .newConnections): ["tcp-blocked"]
            case .network(.drop, .both): silence
            case .network(.reject, .both):
                directions == (true, true)
                    ? ["process-ended", "isolated"] : silence.union(["process-ended"])
            case .machine(.killed): ["process-ended"]
            case .machine(.stopped): ["unresponsive"]
            case .machine(.crashLoop): ["crash-loop"]
            case .machine(.addressLost): silence.union(["address-lost"])
            case .machine(.otherKey): ["other-key"]
            case .machine(.otherLabel): ["other-label", "wrong-address"]
            case .machine(.otherSerf): ["not-joined"]
            }
        return when == .onAndOff ? own.union(["flapping"]) : own
    }

    package var description: String {
        let (action, way): (String, String)
        switch what {
        case .network(let effect, let traffic): action = "\(effect.words) on \(traffic.rawValue)"
        case .machine(let fault): action = fault.rawValue
        }
        way = directions == (true, true) ? "<>" : directions.out ? ">" : "<"
        let far = isOfPair ? "\(others.sorted())" : "all"
        return "\(who.rawValue) \(nodes.sorted()) \(way) \(far), \(action), \(when.rawValue)"
    }
}

extension Impairment.Effect {
    /// The name and the amount.
    package var words: String {
        switch self {
        case .drop: "drop 0"
        case .reject: "reject 0"
        case .loss(let percent): "loss \(percent)"
        case .delay(let milliseconds): "delay \(milliseconds)"
        case .size(let bytes): "size \(bytes)"
        }
    }
}
