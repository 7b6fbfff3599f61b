// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// A pingd process whose API listens, on ports that no other test gets.
package final class NodeProcess: Sendable {
    package let name: String
    package let place: Place
    /// The port of its gossip.
    package let port: UInt16
    package let httpPort: UInt16
    package let program: RunningProgram
    private let arguments: [String]
    private let environment: [String: String]

    /// `HOST:PORT` of its gossip.
    package var address: String { place.endpoint(port) }
    package var httpAddress: String { "127.0.0.1:\(httpPort)" }
    package var url: String {
        (arguments.contains("--http-tls-cert") ? "https://" : "http://") + httpAddress
    }

    /// - `other`: runs in the place of this package's pingd.
    package init(
        _ name: String,
        _ arguments: [String] = [],
        environment: [String: String] = [:],
        at place: Place = .loopback,
        port: UInt16 = TestPort.next(),
        httpPort: UInt16 = TestPort.next(),
        running other: TestProgram? = nil
    ) throws {
        (self.name, self.arguments, self.place) = (name, arguments, place)
        self.environment = environment
        self.port = port
        let isOpen = TestKey.isGossipOpen && !arguments.contains { $0.hasPrefix("--key") }
        let addresses = [["--bind", place.endpoint(port)], ["--http", "127.0.0.1:\(httpPort)"]]
            .filter { !arguments.contains($0[0]) }
        program = try (other ?? TestProgram("pingd")).at(place).start(
            ["--name", name] + addresses.joined() + arguments
                + (isOpen ? ["--gossip-insecure"] : []),
            environment: environment,
            name: name
        )
        let line = try program.errors.firstLine("API of \(name)") {
            $0.contains("HTTP API is listening") ? $0 : nil
        }
        let chosen = line.components(separatedBy: "127.0.0.1:").last?.prefix(while: \.isNumber)
        self.httpPort = try httpPort != 0 ? httpPort : #require(UInt16(chosen ?? ""))
    }

    /// Nodes that know each other; the last one is given more arguments.
    package static func cluster(_ count: Int, last: [String] = []) throws -> [NodeProcess] {
        let first = try NodeProcess("node1")
        let others = try (2...count).map { number in
            let more = number == count ? last : []
            return try NodeProcess("node\(number)", ["--join", first.address] + more)
        }
        let nodes = [first] + others
        for node in nodes { try node.wait(forMembers: count) }
        return nodes
    }

    /// Ends it as an operator would.
    package func stop() throws {
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    /// Kills it, and starts another process with the same ports and arguments.
    package func restarted() throws -> NodeProcess {
        program.kill()
        return try successor()
    }

    /// Starts another process with the same ports and arguments, after this one has ended.
    package func successor() throws -> NodeProcess {
        try NodeProcess(
            name,
            arguments,
            environment: environment,
            at: place,
            port: port,
            httpPort: httpPort
        )
    }

    /// Sends its API one request, such as `GET /members`.
    package func ask(
        _ line: String,
        fields: [String] = ["Content-Type: application/json"],
        body: String = ""
    ) throws -> TestResponse {
        try TestConnection(httpAddress, request: line, fields: fields, body: Array(body.utf8))
            .lastResponse()
    }

    /// Returns as soon as it has that many living members, itself included.
    package func wait(forMembers count: Int) throws {
        struct Members: Decodable {
            struct Counts: Decodable { let alive: Int }
            let counts: Counts
        }
        try eventually("\(name) to see \(count) members") {
            try ask("GET /members").decoded(Members.self).counts.alive == count
        }
    }
}
