// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Real processes on hosts of their own, and a network that breaks.
///
/// Beside the tests of `RealPrograms`, not among them: most of their time they wait.
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2")
)
struct PartitionTests {
    @Test func `three and three who forgot each other become six again`() throws {
        let network = try PartedNetwork(west: 3, east: 3)
        let first = try NodeProcess.local(
            "west1",
            Self.forgetting,
            at: network.west[0],
            port: 7946
        )
        let join = Self.forgetting + ["--join", first.address]
        var west = [first]
        for number in 2...3 {
            let place = network.west[number - 1]
            west.append(try NodeProcess.local("west\(number)", join, at: place, port: 7946))
        }
        var east: [NodeProcess] = []
        for number in 1...3 {
            let place = network.east[number - 1]
            east.append(try NodeProcess.local("east\(number)", join, at: place, port: 7946))
        }
        try Self.expect(west + east, see: west + east)

        try network.cut()
        try Self.expect(west, see: west)
        try Self.expect(east, see: east)

        try network.heal()
        try Self.expect(west + east, see: west + east)
    }

    /// The Go library forgets the dead and never asks for them again; its neighbours do.
    @Test(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    func `halves with Go nodes in them become one again`() throws {
        let network = try PartedNetwork(west: 2, east: 2)
        let west = try NodeProcess.local(
            "west",
            Self.forgetting,
            at: network.west[0],
            port: 7946
        )
        let goFlags = ["-join", west.address, "-gossip-to-the-dead", "2s"]
        let goWest = try GoPeer.start("go-west", goFlags, at: network.west[1], port: 7946)
        let join = Self.forgetting + ["--join", west.address]
        let east = try NodeProcess.local("east", join, at: network.east[0], port: 7946)
        let goEast = try GoPeer.start("go-east", goFlags, at: network.east[1], port: 7946)
        let all = ["east", "go-east", "go-west", "west"]
        try Self.expect([west, east], see: all)

        try network.cut()
        try Self.expect([west], see: ["go-west", "west"])
        try Self.expect([east], see: ["east", "go-east"])

        try network.heal()
        try Self.expect([west, east], see: all)
        for peer in [goWest, goEast] {
            try eventually("\(peer.name) to list all", within: Self.patience) {
                try peer.members().map(\.name) == all
            }
        }
    }

    /// In the local profile the dead are forgotten 15 s after their death, and one of them is asked
    /// every 30 to 45 s, by each of their former neighbours.
    private static let patience = Duration.seconds(90)
    /// The API shows the dead no longer than gossip has them.
    private static let forgetting = ["--keep-dead", "0s"]

    /// Waits until each of the nodes knows those and nobody else, dead ones included, all alive.
    private static func expect(_ nodes: [NodeProcess], see names: [String]) throws {
        for node in nodes {
            try node.members("\(names) and nobody else", within: patience) { view in
                view.members.count == names.count && view.names("alive") == names.sorted()
            }
        }
    }

    private static func expect(_ nodes: [NodeProcess], see others: [NodeProcess]) throws {
        try expect(nodes, see: others.map(\.name))
    }
}
