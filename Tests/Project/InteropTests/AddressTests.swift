// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

/// What a node tells others of its address, on machines with several interfaces or families.
///
/// Beside the tests of `RealPrograms`, not among them: the machines are namespaces of their own.
@Suite(
    .scoped,
    .whenAsked,
    .unlabelled,
    .enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2")
)
struct AddressTests {
    private struct Own: Decodable {
        let address: String
        let bind: String
    }

    private func change(_ place: Place, _ commands: [String]) throws {
        let lines = commands.map { $0 + "\n" }.joined()
        let done = try TestProgram(installed: "ip").at(place).run(
            ["-batch", "-"],
            input: Array(lines.utf8)
        )
        guard done.status == 0 else { throw TestFailure(done.errors) }
    }

    /// The same machine, whose nodes listen on `host`.
    private func place(_ place: Place, listening host: String) -> Place {
        Place(host: host, entry: place.entry)
    }

    @Test func `the address of the default route is told, not that of a container's bridge`() throws
    {
        let machine = try PartedNetwork(west: 1, east: 0).west[0]
        try change(
            machine,
            [
                "address flush dev eth0", "link add name containers0 type bridge",
                "address add 172.17.0.1/16 dev containers0", "link set dev containers0 up",
                "link add name lan0 type veth peer name wire0", "link set dev wire0 up",
                "address add 192.168.7.20/24 dev lan0", "link set dev lan0 up",
            ]
        )
        let everywhere = place(machine, listening: "0.0.0.0")
        // Without a default route too.
        for route in [[], ["route add default via 192.168.7.1 dev lan0"]] {
            if !route.isEmpty { try change(machine, route) }
            let node = try NodeProcess.local("node", at: everywhere)
            let own = try node.curl("/self").decode(Own.self)
            #expect(own.address == "192.168.7.20:\(node.port)")
            node.program.send(signal: SIGTERM)
            _ = try node.program.waitForExit(within: .seconds(20))
        }
    }

    @Test func `a node that has only a bridge's address to tell says so`() throws {
        let machine = try PartedNetwork(west: 1, east: 0).west[0]
        try change(
            machine,
            [
                "address flush dev eth0", "link add name containers0 type bridge",
                "address add 172.17.0.1/16 dev containers0", "link set dev containers0 up",
            ]
        )
        let node = try NodeProcess.local("node", at: place(machine, listening: "0.0.0.0"))
        #expect(node.warnings.contains { $0.contains("belongs to a bridge") })
    }

    @Test func `on a machine with IPv6 alone a node listens where it says`() throws {
        let machines = try PartedNetwork(west: 2, east: 0).west
        for (number, machine) in machines.enumerated() {
            let address = "address add fd00:77::\(number + 1)/64 dev eth0 nodad"
            try change(machine, ["address flush dev eth0", address])
        }
        let first = try NodeProcess.local("first", at: place(machines[0], listening: "0.0.0.0"))
        let own = try first.curl("/self").decode(Own.self)
        #expect(own.address == "[fd00:77::1]:\(first.port)")
        #expect(own.bind == "[::]:\(first.port)")
        let second = try NodeProcess.local(
            "second",
            ["--join", own.address],
            at: place(machines[1], listening: "::")
        )
        try first.sees(alive: "first", "second")
        let sent = try second.curl(
            "/send?to=first&reliable=false",
            ["--header", "Content-Type: application/octet-stream", "--data-binary", "hello"]
        ).decode(NodeProcess.Sent.self)
        #expect(sent.results.map(\.status) == ["sent"])
        #expect(try first.inbox(holds: 1).map(\.text) == ["hello"])
    }

    @Test func `nodes that have nothing but link-local addresses find each other`() throws {
        let machines = try PartedNetwork(west: 3, east: 0).west
        for (number, machine) in machines.enumerated() {
            let address = "address add fe80::\(number + 1)/64 dev eth0 nodad"
            try change(machine, ["address flush dev eth0", address])
        }
        var nodes: [NodeProcess] = []
        for (number, machine) in machines.enumerated() {
            let join = nodes.first.map { ["--join", "[fe80::1%eth0]:\($0.port)"] } ?? []
            let advertise = ["--advertise", "[fe80::\(number + 1)]"]
            nodes.append(
                try NodeProcess.local(
                    "node\(number + 1)",
                    advertise + join,
                    at: place(machine, listening: "::")
                )
            )
        }
        for node in nodes { try node.sees(alive: "node1", "node2", "node3") }
        // The address is shown as it can be given to a join.
        let shown = try nodes[2].members()["node2"]?.address
        #expect(shown == "[fe80::2%eth0]:\(nodes[1].port)")
        let answer = try nodes[2].curl(
            "/join",
            ["--data", #"{"addresses":"\#(shown ?? "")"}"#]
        )
        #expect(answer.status == 200)
    }
}
