// SPDX-License-Identifier: Apache-2.0

import TestSupport

/// Two network segments and a cable between them that can be unplugged, for one test alone.
///
/// Every host is a network namespace of its own, and so is the switch with its two bridges, west
/// and east. Each lives as long as one process that does nothing, which ends with the test, or
/// when this process ends and closes its input: nothing is left on the machine, and nothing in it
/// has a name that another test could take.
struct PartedNetwork {
    /// Where programs of the western segment run.
    let west: [Place]
    /// Where programs of the eastern segment run.
    let east: [Place]
    private let bridges: Place

    /// Makes two segments with that many hosts each, joined.
    init(west: Int, east: Int) throws {
        let switchPID = try Self.namespace("switch")
        bridges = Place(entry: Self.entry(switchPID))
        try Self.ip(
            [
                "link add name west type bridge", "link add name east type bridge",
                "link add name cable0 type veth peer name cable1",
                "link set dev cable0 master west", "link set dev cable1 master east",
                "link set dev cable0 up", "link set dev cable1 up",
                "link set dev west up", "link set dev east up",
            ],
            in: bridges
        )
        var hosts: [Place] = []
        for number in 1...(west + east) {
            let segment = number <= west ? "west" : "east"
            let pid = try Self.namespace("host\(number)")
            let host = Place(host: "10.77.0.\(number)", entry: Self.entry(pid))
            try Self.ip(
                [
                    "link add name port\(number) type veth peer name eth0 netns \(pid)",
                    "link set dev port\(number) master \(segment)",
                    "link set dev port\(number) up",
                ],
                in: bridges
            )
            try Self.ip(
                [
                    "address add \(host.host)/24 dev eth0", "link set dev lo up",
                    "link set dev eth0 up",
                ],
                in: host
            )
            hosts.append(host)
        }
        self.west = Array(hosts.prefix(west))
        self.east = Array(hosts.dropFirst(west))
    }

    /// From now on nothing gets from one segment to the other, and nobody is told so.
    func cut() throws { try Self.ip(["link set dev cable0 down"], in: bridges) }

    func heal() throws { try Self.ip(["link set dev cable0 up"], in: bridges) }

    /// From now on no packet reaches the programs of a host, but what they send leaves it.
    ///
    /// `selector` narrows that down (ip-rule(8)).
    ///
    /// The rule stands before the one that hands packets to this host, which thus moves back.
    func refuseArrivals(at host: Place, _ selector: String = "") throws {
        try Self.ip(
            [
                "rule add pref 100 lookup local",
                "rule add pref 10 iif eth0 \(selector) blackhole",
                "rule del pref 0",
            ],
            in: host
        )
    }

    /// A new network namespace; the process that keeps it.
    private static func namespace(_ name: String) throws -> Int32 {
        let replica = try TestProgram(installed: "unshare").start(
            ["--net", "cat"],
            input: .open,
            name: name
        )
        // It answers once it is in its namespace.
        replica.write(Array("here\n".utf8))
        try replica.output.firstLine("\(name) to be there", within: .seconds(10)) {
            $0 == "here" ? () : nil
        }
        return replica.pid
    }

    private static func entry(_ pid: Int32) -> [String] {
        ["nsenter", "--net=/proc/\(pid)/ns/net"]
    }

    private static func ip(_ commands: [String], in place: Place) throws {
        let lines = commands.map { $0 + "\n" }.joined()
        let done = try TestProgram(installed: "ip").at(place).run(
            ["-batch", "-"],
            input: Array(lines.utf8)
        )
        guard done.status == 0 else {
            throw TestFailure("\(commands): \(done.errors)")
        }
    }
}
