// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import TestSupport
import Testing
import Wire

/// Lanes that notice a dead connection, and find another route.
@Suite(.scoped) struct LaneRouteTests {
    private typealias Way = LaneMesh.Way
    private let way = Way(0, 1)

    /// A mesh in which the lane of `way` is open.
    private func mesh(_ count: Int, detours: Bool = true) throws -> LaneMesh {
        let mesh = LaneMesh(count, detours: detours)
        mesh.tick = .milliseconds(10)
        try #require(try delivers(in: mesh))
        return mesh
    }

    private func delivers(bytes: Int = 1, in mesh: LaneMesh, within time: Duration = .seconds(3))
        throws -> Bool
    {
        let frame = try mesh[way].lane.send([UInt8](repeating: 1, count: bytes))
        return mesh.run(for: time) { mesh[way].lane.isAcknowledged(frame) }
    }

    @Test func `a connection that a firewall has forgotten is replaced within 3 s`() throws {
        let mesh = try mesh(3)
        for _ in 0..<6 {
            mesh.forgetConnections(on: way)
            #expect(try delivers(in: mesh))
        }
        #expect(mesh.dials == (7, 0, 0))
    }

    @Test func `only the relays that are drawn are checked, until enough can relay`() throws {
        let names = (0..<1_000).map { MemberName("member\($0)") }
        let dialer = try mesh(2)[way].lane.dialer
        var (amongMany, amongFew) = (dialer, dialer)
        var checked: [MemberName] = []
        let chosen = amongMany.chooseRelays(among: names) { name in
            checked.append(name)
            return true
        }
        #expect(chosen == checked && chosen.count == LaneDialer.relaysPerStep)
        let able = Set(names.prefix(LaneDialer.relaysPerStep + 1))
        let steps = (0..<3).map { _ in amongFew.chooseRelays(among: names, where: able.contains) }
        #expect(steps.map(\.count) == [LaneDialer.relaysPerStep, 1, 0])
        #expect(Set(steps.joined()) == able)
    }

    @Test func `a call that only waits for its reply notices a dead connection too`() throws {
        let mesh = try mesh(2)
        _ = try mesh[way].lane.call("slow", body: [], deadline: nil, at: mesh.now)
        mesh.run(for: .seconds(20))
        #expect(mesh.dials.direct == 1)
        mesh.forgetConnections(on: way)
        #expect(mesh.run(for: .seconds(2)) { mesh.dials.direct == 2 })
    }

    @Test(arguments: [false, true])
    func `a link of 10 kB a second keeps its connection`(onDetour: Bool) throws {
        let mesh = try mesh(3)
        if onDetour { mesh.faults[way] = .drop }
        try #require(try delivers(in: mesh))
        let connection = mesh[way].lane.current
        mesh.bytesPerTick = 100
        #expect(try delivers(bytes: 200_000, in: mesh, within: .seconds(25)))
        #expect(mesh[way].lane.current == connection)
    }

    @Test func `a busy peer keeps its connection, and no relay is asked`() throws {
        let mesh = try mesh(3)
        let connection = mesh[way].lane.current
        mesh.frozen = [1]
        #expect(try !delivers(in: mesh, within: .seconds(6)))
        #expect(mesh[way].lane.dialer.unreachableSince == nil)
        mesh.frozen = []
        #expect(try delivers(in: mesh))
        #expect(mesh[way].lane.current == connection && mesh.dials == (2, 0, 0))
    }

    @Test func `a lane that only watches its peer takes no detour`() throws {
        let mesh = try mesh(3)
        mesh[way].lane.isKept = true
        mesh.faults[way] = .drop
        mesh.run(for: .seconds(60))
        #expect(mesh.dials.direct > 1 && mesh.dials.relayed == 0)
    }

    @Test func `if only the peer can connect, the peer dials`() throws {
        let mesh = try mesh(2)
        mesh.faults[way] = .blockDials
        #expect(try delivers(in: mesh))
        #expect(mesh.dials.back == 1 && mesh[way].lane.relay == nil)
    }

    @Test(arguments: [LaneMesh.Fault.drop, .reject])
    func `a detour opens within 3 s, outlives its relay, and ends after the repair`(
        fault: LaneMesh.Fault
    ) throws {
        let mesh = try mesh(4)
        (mesh.faults[way], mesh.faults[way.back]) = (fault, fault)
        #expect(try delivers(in: mesh))
        let relay = try #require(mesh[way].lane.relay.flatMap { Int($0.text) })
        for end in 0...1 { mesh.faults[Way(end, relay)] = fault }
        #expect(try delivers(in: mesh))
        #expect(mesh[way.back].lane.relay?.text == "\(5 - relay)")
        mesh.faults = [:]
        mesh.run(for: .seconds(3))
        #expect(mesh[way].lane.relay == nil && mesh[way].lane.current != nil)
        #expect(mesh.received[way]?.count == 3)
    }

    @Test func `the only useful relay among twenty members is found`() throws {
        let mesh = try mesh(20)
        mesh.tick = .milliseconds(100)
        for other in 0..<19 where other != 1 { mesh.faults[Way(other, 1)] = .drop }
        #expect(try delivers(in: mesh, within: .seconds(30)))
        #expect(mesh[way].lane.relay == "19")
    }

    @Test(arguments: [0, 1])
    func `if one end allows no detour, the peer is unreachable until the repair`(end: Int) throws {
        let mesh = try mesh(3)
        mesh[Way(end, 1 - end)].lane.dialer.allowsDetours = false
        mesh.faults[way] = .blockDials
        #expect(try !delivers(in: mesh))
        #expect(mesh[way].lane.dialer.unreachableSince != nil)
        let heldBack = try mesh[way].lane.send([2])
        mesh.run(for: .seconds(60))
        #expect(mesh[way].lane.wasWritten(heldBack) == false)
        mesh.faults = [:]
        #expect(try delivers(in: mesh))
        #expect(mesh[way].lane.dialer.unreachableSince == nil)
    }

    @Test(.longerWhenAsked)
    func
        `while links fail, a pair with a common neighbour gets each message once and in order`()
        throws
    {
        let seeds = TestRun.seeds(short: 40, full: 150, long: 1_000)
        var detours = 0
        for seed in seeds {
            let mesh = LaneMesh(3 + Int(seed % 3), seed: seed)
            let sent = try disturb(mesh, seed: seed)
            // The last faults stay.
            func works(_ way: Way) -> Bool {
                mesh.faults[way] == nil && mesh.faults[way.back] == nil
            }
            let connected = mesh.ways.filter { way in
                (0..<mesh.count).contains { works(Way(way.from, $0)) && works(Way($0, way.to)) }
            }
            let isComplete = mesh.run(for: .seconds(20)) {
                connected.allSatisfy { mesh.received[$0]?.count == sent[$0]?.count }
            }
            let isInOrder = mesh.received.allSatisfy {
                sent[$0.key]?.starts(with: $0.value) == true
            }
            #expect(isComplete && isInOrder && mesh.violations.isEmpty, "seed \(seed)")
            for way in mesh.ways { mesh[way].lane.checkInvariants() }
            detours += connected.count { mesh[$0].lane.relay != nil }
        }
        #expect(detours > seeds.count)
    }

    /// Cuts and repairs links while the nodes send; returns their messages.
    private func disturb(_ mesh: LaneMesh, seed: UInt64) throws -> [Way: [[UInt8]]] {
        var random = SplitMix64(seed: seed)
        var sent: [Way: [[UInt8]]] = [:]
        mesh.delay = .milliseconds(random.index(below: 100))
        for number in 0..<UInt8(120) {
            let way = mesh.ways[random.index(below: mesh.ways.count)]
            switch random.index(below: 24) {
            case let kind where kind < 3: mesh.faults[way] = LaneMesh.Fault.allCases[kind]
            case 3...5: (mesh.faults[way], mesh.faults[way.back]) = (nil, nil)
            case 6: mesh.forgetConnections(on: way)
            default:
                _ = try mesh[way].lane.send([number])
                sent[way, default: []].append([number])
            }
            mesh.run(for: .milliseconds(random.index(below: 200)))
        }
        return sent
    }
}
