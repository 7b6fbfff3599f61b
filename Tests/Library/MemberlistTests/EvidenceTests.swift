// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Reactor
import Synchronization
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Memberlist

/// What a node observes of members that do not answer, over real sockets.
@Suite(.scoped, .unlabelled) struct EvidenceTests {
    /// The events of a node's members, in order.
    private final class Log: Sendable {
        enum Entry: Equatable {
            case observed(MemberObservation)
            case changed(MemberEvent)
        }

        private let entries = Mutex<[Entry]>([])

        var all: [Entry] { entries.withLock { $0 } }

        func hear(_ event: NodeEvent) {
            switch event {
            case .observed(let observation):
                entries.withLock { $0.append(.observed(observation)) }
            case .changed(let event, isSelf: false):
                entries.withLock { $0.append(.changed(event)) }
            default: break
            }
        }

        /// The first missed probe that `isWanted` accepts; calls `action` until there is one.
        func probe(
            _ action: () -> Void = {},
            where isWanted: (MissedProbe) -> Bool
        ) async throws -> MissedProbe {
            try await first(action) { entry in
                guard case .observed(let observation) = entry,
                    case .probeMissed(let probe) = observation.fact, isWanted(probe)
                else { return nil }
                return probe
            }
        }

        func first<Found>(
            _ action: () -> Void = {},
            _ find: (Entry) -> Found?
        ) async throws -> Found {
            let end = ContinuousClock.now + .waitLimit
            while ContinuousClock.now < end {
                if let found = all.lazy.compactMap(find).first { return found }
                action()
                try await ContinuousClock().sleep(for: .milliseconds(10))
            }
            throw TestFailure("it took too long")
        }
    }

    /// A member that announces itself and answers only when it is told to.
    private final class Puppet {
        private let socket: DatagramSocket
        private let node: SocketAddress
        private let label: [UInt8]
        let endpoint: Endpoint

        init(of node: Node, label: [UInt8] = []) throws {
            let loopback = try #require(SocketAddress(literal: "127.0.0.1", port: 0))
            socket = try DatagramSocket(bindingTo: loopback)
            endpoint = Endpoint(socket.address)
            self.node = try #require(JoinAddress(node.boundAddress, defaultPort: 0).literal)
            self.label = label
            say(.alive(Alive(incarnation: 1, node: "puppet", endpoint: endpoint)))
        }

        var address: String { endpoint.text }

        func say(_ message: Message, label: [UInt8]? = nil) {
            let encoder = PacketEncoder(label: label ?? self.label)
            let packet = encoder.encode(message.encoded(), checksum: false)
            socket.send([(packet, node)]) { _, _ in }
        }

        /// A ping in the name of the puppet that lives at `home`.
        func ping(as home: Endpoint) {
            say(.ping(Ping(sequenceNumber: 1, node: "", source: home, sourceNode: "puppet")))
        }

        /// Answers the pings that have arrived.
        func answer() {
            var pings: [Ping] = []
            _ = try? socket.receive { bytes, _ in
                for case .ping(let ping) in PacketDecoder(label: label).decode(bytes).messages {
                    pings.append(ping)
                }
            }
            for ping in pings { say(.ack(Ack(sequenceNumber: ping.sequenceNumber))) }
        }
    }

    private func observer(
        _ log: Log,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) async throws -> Node {
        try await Cluster.node("observer", delegate: TestDelegate(events: log.hear)) { settings in
            // Members that do not answer stay, and are probed, as long as a slow machine needs.
            settings.profile.suspicionMult = 1_000
            change(&settings)
        }
    }

    @Test func `a program that has ended is told by its refused connection`() async throws {
        let log = Log()
        let node = try await observer(log) { $0.profile.suspicionMult = 3 }
        let second = try await Cluster.node("second")
        #expect(await second.join([node.boundAddress]).contacted == 1)
        try await node.waits { $0.member(named: "second")?.state == .alive }
        await second.shutdown()
        let probe = try await log.probe { $0.streamPing == .refused }
        #expect(probe.isFailed)
        #expect(probe.helpers == [])
        #expect(probe.contact == .none)
        try await node.waits { $0.member(named: "second")?.state == .dead }
        let entries = log.all
        for (index, entry) in entries.enumerated() {
            guard case .changed(let event) = entry else { continue }
            let before = index > 0 ? entries[index - 1] : nil
            switch event {
            case .suspected, .died:
                guard case .observed(let observation)? = before else {
                    Issue.record("nothing led to \(event)")
                    continue
                }
                #expect(observation.name == "second")
                #expect(observation.address == second.boundAddress)
            default: break
            }
        }
    }

    @Test func `a program that takes connections and says nothing has its own result`()
        async throws
    {
        let log = Log()
        let node = try await observer(log)
        let peer = try SilentPeer()
        let port = try #require(JoinAddress(peer.address, defaultPort: 0).literal).port
        let endpoint = Endpoint(address: AddressBytes(127, 0, 0, 1), port: port)
        let puppet = try Puppet(of: node)
        puppet.say(.alive(Alive(incarnation: 1, node: "stopped", endpoint: endpoint)))
        let probe = try await log.probe { $0.streamPing == .unanswered }
        #expect(probe.isFailed)
    }

    @Test func `a member that answers only over TCP is alive, and its true address is told`()
        async throws
    {
        let log = Log()
        let node = try await observer(log)
        let proxy = try StreamProxy()
        let second = try await Cluster.node("second") { $0.advertisePort = proxy.port }
        let bound = try #require(JoinAddress(second.boundAddress, defaultPort: 0).literal)
        proxy.lead(to: bound.port)
        #expect(await second.join([node.boundAddress]).contacted == 1)
        let probe = try await log.probe { probe in
            probe.streamPing == .answered && probe.contact == .heardFrom("\(bound)")
        }
        #expect(!probe.isFailed)
        for node in [node, second] { await node.shutdown() }
    }

    @Test func `another key is told by packets that no key opens`() async throws {
        let (old, new) = ([UInt8](repeating: 1, count: 16), [UInt8](repeating: 2, count: 16))
        let log = Log()
        let node = try await observer(log) { $0.keys = [old] }
        let second = try await Cluster.node("second") { $0.keys = [old] }
        #expect(await second.join([node.boundAddress]).contacted == 1)
        try await node.addKey(new)
        try await node.useKey(new)
        try await node.removeKey(old)
        let probe = try await log.probe { $0.contact == .otherKey && $0.streamPing == .stranger }
        #expect(probe.isFailed)
    }

    @Test func `a member that comes back with another key is told by its answer over TCP`()
        async throws
    {
        let (old, new) = ([UInt8](repeating: 1, count: 16), [UInt8](repeating: 2, count: 16))
        let log = Log()
        let node = try await observer(log) { $0.keys = [old] }
        let proxy = try StreamProxy()
        let before = try await Cluster.node("second") { settings in
            settings.keys = [old]
            settings.advertisePort = proxy.port
        }
        #expect(await before.join([node.boundAddress]).contacted == 1)
        await before.shutdown()
        let after = try await Cluster.node("second") { $0.keys = [new] }
        proxy.lead(to: try #require(JoinAddress(after.boundAddress, defaultPort: 0).literal).port)
        let probe = try await log.probe { $0.contact == .otherKey }
        #expect(probe.isFailed)
        for node in [node, after] { await node.shutdown() }
    }

    @Test func `another label is told by packets that have it`() async throws {
        let log = Log()
        let label = Array("blue".utf8)
        let node = try await observer(log) { $0.label = label }
        let puppet = try Puppet(of: node, label: label)
        let ping = Message.ping(Ping(sequenceNumber: 1, node: "observer"))
        _ = try await log.probe({ puppet.say(ping, label: Array("green".utf8)) }) { probe in
            probe.contact == .otherLabel
        }
    }

    @Test func `a member that is heard and does not answer is told apart from a silent one`()
        async throws
    {
        let log = Log()
        let node = try await observer(log)
        let puppet = try Puppet(of: node)
        let silent = try await log.probe { $0.isFailed }
        #expect(silent.contact == .none)
        let heard = try await log.probe({ puppet.ping(as: puppet.endpoint) }) { probe in
            probe.contact == .heard
        }
        #expect(heard.isUpdate)
        #expect(heard.duration == silent.duration)
    }

    @Test func `a member that answers again is watched no longer`() async throws {
        let log = Log()
        let node = try await observer(log)
        let puppet = try Puppet(of: node)
        _ = try await log.probe { $0.isFailed }
        #expect(await node.watchedMembers == 1)
        let end = ContinuousClock.now + .waitLimit
        while await node.watchedMembers > 0, ContinuousClock.now < end { puppet.answer() }
        #expect(await node.watchedMembers == 0)
    }

    @Test func `a name that is claimed from elsewhere is told with both addresses`() async throws {
        let log = Log()
        let node = try await observer(log)
        let first = try Puppet(of: node)
        try await node.waits { $0.member(named: "puppet") != nil }
        let second = try Puppet(of: node)
        let claim = MemberObservation.Fact.nameClaimed(from: second.address)
        let address = try await log.first { entry in
            guard case .observed(let observation) = entry, observation.fact == claim else {
                return nil as String?
            }
            return observation.address
        }
        #expect(address == first.address)
    }

    @Test func `an accusation names the member that gossips it`() async throws {
        let log = Log()
        let node = try await observer(log) { $0.profile.probeInterval = .seconds(3_600) }
        let puppet = try Puppet(of: node)
        puppet.say(.suspect(Suspect(incarnation: 1, node: "puppet", from: "witness")))
        try await node.waits { $0.member(named: "puppet")?.state == .suspect }
        #expect(
            log.all.contains { entry in
                guard case .observed(let observation) = entry else { return false }
                return observation.fact == .accused(by: "witness")
            }
        )
    }
}

extension Node {
    /// How many members have missed a ping and not answered since.
    fileprivate var watchedMembers: Int {
        get async {
            await withCheckedContinuation { continuation in
                post { continuation.resume(returning: $0.evidence.silence.count) }
            }
        }
    }
}
