// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Memberlist

@Suite(.scoped) struct NodeTests {
    @Test func `a node alone knows itself and is ready`() async throws {
        let node = try await Cluster.node("alone")
        #expect(node.snapshot.members.map(\.name) == ["alone"])
        #expect(node.snapshot.members.first?.address == node.boundAddress)
        #expect(node.readiness.isReady)
    }

    @Test func `a join makes both sides know each other`() async throws {
        let (first, second) = try await Cluster.pair()
        try await second.waits { $0.member(named: "first")?.state == .alive }
        #expect(first.snapshot.members.map(\.name) == ["first", "second"])
        #expect(second.snapshot.members.map(\.name) == ["first", "second"])
    }

    @Test func `who has joined finds the others in the snapshot at once`() async throws {
        let (first, second) = (try await Cluster.node("first"), try await Cluster.node("second"))
        let address = first.boundAddress
        // On the node's own thread, where nothing can happen between the answer and the look.
        let seen = await withCheckedContinuation { continuation in
            second.post { loop in
                let attempt = JoinAttempt { _ in
                    continuation.resume(returning: loop.published.snapshot.members.map(\.name))
                }
                loop.joins.join([address], attempt)
            }
        }
        #expect(seen == ["first", "second"])
    }

    @Test func `a node that was told to join is not ready before it has`() async throws {
        let first = try await Cluster.node("first")
        let lonely = try await Cluster.node("lonely") { $0.join = ["127.0.0.1:1"] }
        #expect(lonely.readiness.wantsToJoin)
        #expect(!lonely.readiness.isReady)
        let report = await first.join([lonely.boundAddress])
        #expect(report.contacted == 1)
        try await lonely.waits { $0.member(named: "first") != nil }
        #expect(lonely.readiness.isReady)
    }

    @Test func `a join that reaches nobody says why, address by address`() async throws {
        let node = try await Cluster.node("node")
        let report = await node.join([
            "127.0.0.1:1", "/127.0.0.1:1", "127.0.0.1:x", node.boundAddress, "no.such.invalid",
        ])
        #expect(report.contacted == 0)
        let reasons = Dictionary(
            uniqueKeysWithValues: report.failures.map { ($0.address, $0.reason) }
        )
        #expect(reasons["127.0.0.1:1"] == "cannot connect: Connection refused")
        #expect(reasons["/127.0.0.1:1"]?.contains("empty node name") == true)
        #expect(reasons["127.0.0.1:x"]?.contains("is not a number") == true)
        #expect(reasons[node.boundAddress] == "it is the address of this node")
        #expect(reasons["no.such.invalid"]?.hasPrefix("cannot look up no.such.invalid") == true)
    }

    @Test func `a node that has lost everybody goes back to its join list`() async throws {
        let port = TestPort.next()
        let first = try await Cluster.node("first") { $0.bindPort = port }
        let second = try await Cluster.node("second") { $0.join = [first.boundAddress] }
        try await second.waits { $0.member(named: "first")?.state == .alive }
        await first.shutdown()
        try await second.waits { $0.member(named: "first")?.state == .dead }
        // A new node at the address: the members that `second` knew are gone.
        _ = try await Cluster.node("successor") { $0.bindPort = port }
        try await second.waits { $0.member(named: "successor")?.state == .alive }
    }

    @Test func `a leave is seen as left by the other`() async throws {
        let (first, second) = try await Cluster.pair()
        try await second.leave()
        try await first.waits { $0.member(named: "second")?.state == .left }
        #expect(!second.readiness.isReady)
    }

    @Test func `a node that ends without a word is found dead`() async throws {
        let (first, second) = try await Cluster.pair()
        await second.shutdown()
        try await first.waits { $0.member(named: "second")?.state == .dead }
    }

    @Test func `new metadata reaches the other`() async throws {
        let (first, second) = try await Cluster.pair()
        try await second.updateMetadata(Array("zone-1a".utf8))
        try await first.waits {
            $0.member(named: "second")?.metadata == Array("zone-1a".utf8)
        }
        await #expect(throws: UpdateError.metadataTooLarge(bytes: 513, limit: 512)) {
            try await second.updateMetadata(Array(repeating: 0, count: 513))
        }
    }

    @Test func `events come in the order things happened`() async throws {
        let first = try await Cluster.node("first")
        let events = first.events
        let second = try await Cluster.node("second")
        try await second.joins(first)
        try await second.leave()
        let names = try await within {
            var seen: [String] = []
            for try await event in events {
                switch event {
                case .joined(let member): seen.append("joined \(member.name)")
                case .left(let member): seen.append("left \(member.name)")
                default: break
                }
                if seen.count == 2 { break }
            }
            return seen
        }
        #expect(names == ["joined second", "left second"])
    }

    @Test func `a node works over IPv6, alone or beside IPv4`() async throws {
        let first = try await Cluster.node("first") { $0.bindAddress = "::1" }
        #expect(first.boundAddress.hasPrefix("[::1]:"))
        let second = try await Cluster.node("second") {
            $0.bindAddress = "::"
            $0.advertiseAddress = "::1"
        }
        #expect(await second.join([first.boundAddress]).contacted == 1)
        try await first.waits { $0.member(named: "second")?.state == .alive }
        let third = try await Cluster.node("third")
        let port = try #require(second.boundAddress.split(separator: ":").last)
        #expect(await third.join(["127.0.0.1:\(port)"]).contacted == 1)
        try await second.waits { $0.member(named: "third")?.state == .alive }
    }

    @Test func `nodes with different labels do not talk, and it is said`() async throws {
        let first = try await Cluster.node("first") { $0.label = Array("blue".utf8) }
        let second = try await Cluster.node("second") { $0.label = Array("green".utf8) }
        let report = await second.join([first.boundAddress])
        #expect(report.contacted == 0)
        #expect(report.failures.first?.reason.contains("compare label and key") == true)
        let counters = try #require(await first.report()).counters
        #expect(counters.contains { $0.name == "dropped-stream-label-mismatch" && $0.value == 1 })
    }
}

@Suite(.scoped) struct StartTests {
    @Test func `an occupied port is told as such`() async throws {
        let first = try await Cluster.node("first")
        let port = try #require(first.boundAddress.split(separator: ":").last.map(String.init))
        await #expect(throws: NodeStartError.addressInUse(first.boundAddress)) {
            _ = try await Cluster.node("second") { $0.bindPort = UInt16(port) ?? 0 }
        }
    }

    @Test func `an address that this machine does not have is told as such`() async throws {
        await #expect(throws: NodeStartError.addressNotAvailable("192.0.2.1:7001")) {
            _ = try await Cluster.node("node") {
                $0.bindAddress = "192.0.2.1"
                $0.bindPort = 7001
            }
        }
    }

    @Test func `what cannot be is refused before anything is bound`() async throws {
        await #expect(throws: NodeStartError.invalidName) { _ = try await Cluster.node("") }
        await #expect(throws: NodeStartError.invalidBindAddress("localhost")) {
            _ = try await Cluster.node("node") { $0.bindAddress = "localhost" }
        }
        await #expect(throws: NodeStartError.invalidAdvertiseAddress("0.0.0.0")) {
            _ = try await Cluster.node("node") { $0.advertiseAddress = "0.0.0.0" }
        }
        await #expect(throws: NodeStartError.labelTooLong(bytes: 256, limit: 255)) {
            _ = try await Cluster.node("node") { $0.label = Array(repeating: 1, count: 256) }
        }
        await #expect(throws: NodeStartError.metadataTooLarge(bytes: 513, limit: 512)) {
            _ = try await Cluster.node("node") { $0.metadata = Array(repeating: 1, count: 513) }
        }
    }

    @Test func `a port that the system chose is the same for packets and streams`() async throws {
        for number in 0..<20 {
            let node = try await Cluster.node("node\(number)")
            #expect(!node.boundAddress.hasSuffix(":0"))
            #expect(node.advertisedAddress == node.boundAddress)
            await node.shutdown()
        }
    }
}

/// The latest round-trip time of each member.
@Suite(.scoped) struct LatestProbesTests {
    @Test func `of each member the latest probe is kept, and told once`() {
        let time = { NodeTime(instant: .origin, unixMilliseconds: $0) }
        let latest = LatestProbes(last: 100)
        #expect(latest.page(after: nil) == LatestProbes.Page(probes: [], last: 100))
        latest.add("a", roundTrip: .milliseconds(3), endedAt: time(1))
        latest.add("b", roundTrip: nil, endedAt: time(2))
        latest.add("a", roundTrip: .milliseconds(1), endedAt: time(3))
        let b = ProbeResult(number: 102, name: "b", roundTrip: nil, endedAtUnixMilliseconds: 2)
        let a = ProbeResult(
            number: 103,
            name: "a",
            roundTrip: .milliseconds(1),
            endedAtUnixMilliseconds: 3
        )
        #expect(latest.page(after: nil) == LatestProbes.Page(probes: [b, a], last: 103))
        #expect(latest.page(after: 102) == LatestProbes.Page(probes: [a], last: 103))
        #expect(latest.page(after: 103).probes == [])
        #expect(latest.page(after: .max).probes == [])
        latest.remove("a")
        #expect(latest.page(after: nil) == LatestProbes.Page(probes: [b], last: 103))
    }

    @Test func `a node's probes are kept, and change nothing in its member list`() async throws {
        let first = try await Cluster.node("first")
        _ = try await Cluster.node("second") { $0.join = [first.boundAddress] }
        try await first.waits { $0.member(named: "second")?.state == .alive }
        let version = first.snapshot.version
        let probes = first.probes
        try await within {
            var left = 3
            for try await _ in probes {
                left -= 1
                if left == 0 { return }
            }
        }
        #expect(first.snapshot.version == version)
        let page = first.latestProbes.page(after: nil)
        let probe = try #require(page.probes.first)
        #expect(page.probes.count == 1 && probe.name == "second" && probe.number == page.last)
        let roundTrip = try #require(probe.roundTrip)
        #expect(roundTrip >= .zero)
    }
}
