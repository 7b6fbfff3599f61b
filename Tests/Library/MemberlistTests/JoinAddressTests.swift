// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Reactor
import TestSupport
import Testing
import TextForms
import Wire

@testable import Memberlist

/// The lists of `algorithms.json` about strings in a join list.
private struct AddressVectors: Decodable {
    struct HostPort: Decodable {
        let input: String
        let hasPort: Bool
        let ensurePort8301: String
    }

    struct Literal: Decodable {
        struct Address: Decodable {
            let ip: String
            let name: String
            let port: UInt16
        }

        let input: String
        let defaultPort: UInt16
        let result: [Address]?
        let error: Bool?
    }

    let hostPort: [HostPort]
    let resolveIpLiteral: [Literal]

    static let all = Vectors.file("algorithms", as: AddressVectors.self)
}

@Suite(.scoped) struct JoinAddressTests {
    @Test func `a port is found where memberlist finds one`() throws {
        let vectors = AddressVectors.all.hostPort
        #expect(!vectors.isEmpty)
        for vector in vectors {
            let found = HostPort(typed: vector.input[...]).port != nil
            #expect(found == vector.hasPort, "\(vector.input)")
            guard let address = try? JoinAddress(vector.input, defaultPort: 8_301) else {
                #expect(vector.input.isEmpty || vector.input.hasPrefix(":"))
                continue
            }
            let host = address.host.contains(":") ? "[\(address.host)]" : address.host
            #expect("\(host):\(address.port)" == vector.ensurePort8301)
        }
    }

    @Test func `an unclosed bracket is followed by no port`() throws {
        let address = try JoinAddress("[a:1", defaultPort: 2)
        #expect(address.host == "a:1" && address.port == 2)
    }

    @Test func `an IP literal is taken apart as memberlist does`() throws {
        let vectors = AddressVectors.all.resolveIpLiteral
        #expect(!vectors.isEmpty)
        for vector in vectors {
            let address = try? JoinAddress(vector.input, defaultPort: vector.defaultPort)
            guard let wanted = vector.result?.first else {
                #expect(address == nil, "\(vector.input)")
                continue
            }
            #expect(address?.name ?? "" == wanted.name, "\(vector.input)")
            #expect(address?.literal?.host == wanted.ip, "\(vector.input)")
            #expect(address?.port == wanted.port, "\(vector.input)")
        }
    }
}

/// An IPv4 address in sixteen bytes, as nodes that find out their own address advertise it.
@Suite(.scoped, .unlabelled) struct MappedAddressTests {
    private func port(of address: String) throws -> UInt16 {
        try #require(address.split(separator: ":").last.flatMap { UInt16($0) })
    }

    /// What the node answers to a table: its own as it was before.
    private func exchange(
        _ nodes: [PushNodeState],
        with node: Node
    ) async throws -> [PushNodeState] {
        let frame = StreamFrame.pushPull(PushPull(join: true, nodes: nodes))
        let bytes = StreamEncoder(compression: false).request(frame)
        let answer = try HostilePeer.converse(port: try port(of: node.boundAddress), bytes)
        var decoder = StreamDecoder(side: .dialer)
        guard case .pushPull(let table)? = try decoder.receive(answer) else { throw NoTable() }
        return table.nodes
    }

    private struct NoTable: Error {}

    @Test func `a mapped address is kept byte for byte, shown as IPv4 and dialled`() async throws {
        let peer = try SilentPeer()
        let node = try await Cluster.node("node")
        let mapped = AddressBytes(ipv6High: 0, low: 0xFFFF_7F00_0001)
        let endpoint = Endpoint(address: mapped, port: try port(of: peer.address))
        let state = PushNodeState(
            name: "mapped",
            endpoint: endpoint,
            metadata: [7],
            incarnation: 3,
            state: Int(MemberState.alive.rawValue),
            versions: .standard
        )
        #expect(try await exchange([state], with: node).map(\.name) == ["node"])
        try await node.waits { $0.member(named: "mapped")?.state == .alive }

        // As it went in, so it goes out to others: in sixteen bytes.
        let told = try await exchange([], with: node).first { $0.name == "mapped" }
        #expect(told?.endpoint == endpoint)
        #expect(told?.endpoint.address.bytes.count == 16)
        #expect(node.snapshot.member(named: "mapped")?.address == peer.address)

        // The four bytes are another address, and so another's claim to the name.
        var short = state
        short.endpoint.address = AddressBytes(127, 0, 0, 1)
        short.incarnation = 4
        _ = try await exchange([short], with: node)
        try await node.waits(for: "alive-conflicts") { $0 == 1 }
        let kept = try await exchange([], with: node).first { $0.name == "mapped" }
        #expect(kept?.endpoint == endpoint)

        let sending = Task { try? await node.send([1], to: .named(["mapped"])) }
        try peer.waitForConnection()
        await node.shutdown()
        _ = await sending.value
    }
}
