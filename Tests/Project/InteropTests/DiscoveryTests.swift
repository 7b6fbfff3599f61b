// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Nodes that find each other by multicast DNS, each on a host of its own.
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .serialized,
    .enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2")
)
struct DiscoveryTests {
    @Test func `nodes of one name join each other, and those of another name do not`() throws {
        let hosts = try PartedNetwork(west: 3, east: 0).west
        var nodes: [NodeProcess] = []
        for (name, cluster) in [("one", "demo"), ("two", "demo"), ("three", "other")] {
            let (place, flags) = (hosts[nodes.count], ["--discover", cluster])
            nodes.append(try NodeProcess.local(name, flags, at: place, port: 7946))
        }
        try nodes[0].sees(alive: "one", "two")
        try nodes[1].sees(alive: "one", "two")
        try nodes[2].sees(alive: "three")
    }

    @Test func `nodes find each other behind firewalls that open only the listed ports`() throws {
        let network = try PartedNetwork(west: 2, east: 0)
        var nodes: [NodeProcess] = []
        for (name, host) in zip(["one", "two"], network.west) {
            try network.refuseArrivals(at: host, "ipproto udp dport 32768-60999")
            nodes.append(try NodeProcess.local(name, ["--discover", "a.b"], at: host, port: 7946))
        }
        for node in nodes { try node.sees(alive: "one", "two") }
    }

    @Test func `a node listens on more interfaces than one socket can join`() throws {
        let host = try PartedNetwork(west: 1, east: 0).west[0]
        let ip = TestProgram(installed: "ip").at(host)
        let bridges = (1...21).map { number in
            "link add b\(number) up type bridge\naddress add 10.78.\(number).1/24 dev b\(number)\n"
        }
        #expect(try ip.run(["-batch", "-"], input: bridges.joined()).status == 0)
        _ = try TestProgram("pingd").at(host).start(["--name", "one", "--discover", "demo"])
        try eventually("the group of multicast DNS on the last interface") {
            try ip.run(["maddress", "show", "dev", "b21"]).output.contains("224.0.0.251")
        }
    }

    @Test func `nodes find each other by IPv6 alone`() throws {
        var hosts = try PartedNetwork(west: 2, east: 0).west
        for number in hosts.indices {
            hosts[number].host = "fd77::\(number + 1)"
            let address = [
                "address", "add", "\(hosts[number].host)/64", "dev", "eth0", "nodad",
            ]
            #expect(try TestProgram(installed: "ip").at(hosts[number]).run(address).status == 0)
        }
        let flags = ["--discover", "demo"]
        let one = try NodeProcess.local("one", flags, at: hosts[0], port: 7946)
        let two = try NodeProcess.local("two", flags, at: hosts[1], port: 7946)
        for node in [one, two] { try node.sees(alive: "one", "two") }
    }

    @Test(
        .enabled(if: TestRun.has("serf"), "no serf: scripts/test --peers"),
        arguments: [true, false]
    )
    func `pingd and serf agent -discover find each other`(pingdIsFirst: Bool) throws {
        let hosts = try PartedNetwork(west: 2, east: 0).west
        // Serf uses the interface that multicast is routed to.
        let route = ["route", "add", "224.0.0.0/4", "dev", "eth0"]
        for host in hosts {
            #expect(try TestProgram(installed: "ip").at(host).run(route).status == 0)
        }
        let flags = ["--serf", "--discover", "demo"]
        let arguments = [
            "agent", "-node=serf1", "-bind=\(hosts[1].host):7946", "-discover=demo",
            "-profile=local",
        ]
        var swift: NodeProcess?
        if pingdIsFirst {
            swift = try NodeProcess.local("swift1", flags, at: hosts[0], port: 7946)
        }
        try TestProgram(installed: "serf").at(hosts[1]).start(arguments, name: "serf1")
        let node: NodeProcess
        if let swift {
            node = swift
        } else {
            node = try NodeProcess.local("swift1", flags, at: hosts[0], port: 7946)
        }
        try node.sees(alive: "serf1", "swift1", within: .seconds(90))
    }
}
