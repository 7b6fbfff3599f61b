// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A Serf agent, driven by the `serf` program as its users do.
final class SerfAgent: Sendable {
    /// A member as `serf members` lists it.
    struct Member: Decodable, Equatable {
        let name: String
        let addr: String
        let status: String
        let tags: [String: String]
    }

    let name: String
    let port: UInt16
    let program: RunningProgram
    private let rpc: String

    var address: String { "127.0.0.1:\(port)" }

    private init(name: String, port: UInt16, arguments: [String]) throws {
        self.name = name
        self.port = port
        rpc = "127.0.0.1:\(TestPort.next())"
        program = try TestProgram(installed: "serf").start(
            [
                "agent", "-node=\(name)", "-bind=127.0.0.1:\(port)", "-rpc-addr=\(rpc)",
                "-profile=local", "-log-level=debug",
            ] + arguments,
            name: name
        )
    }

    /// Runs `serf` with that command on this agent.
    @discardableResult
    func run(_ command: String, _ arguments: [String] = []) throws -> TestProgram.Outcome {
        try TestProgram(installed: "serf").run([command, "-rpc-addr=\(rpc)"] + arguments)
    }

    func members() throws -> [Member] {
        struct Listed: Decodable {
            let members: [Member]
        }
        let listed = try run("members", ["-format=json"])
        guard listed.status == 0 else {
            throw TestFailure("\(name): \(listed.errors)\(listed.output)")
        }
        return try JSONDecoder().decode(Listed.self, from: Data(listed.output.utf8)).members
    }

    /// Lines of its log that hold those words.
    func said(_ words: String) -> [String] {
        program.output.lines().filter { $0.contains(words) }
    }

    /// Waits until it lists that member in that state: alive, leaving, left or failed.
    @discardableResult
    func lists(
        _ member: String,
        _ status: String,
        within limit: Duration = .untilSynced
    ) throws -> Member {
        var seen: Member?
        do {
            try eventually("\(member) \(status)", within: limit) {
                seen = try members().first { $0.name == member }
                return seen?.status == status
            }
        } catch {
            let last = seen.map { "\($0)" } ?? "no \(member)"
            throw TestFailure("\(error); \(name) lists \(last)")
        }
        return seen!
    }
}

extension SerfAgent {
    /// Starts an agent with fast timings and waits until it answers.
    static func start(_ name: String, _ arguments: [String] = []) throws -> SerfAgent {
        let agent = try SerfAgent(name: name, port: TestPort.next(), arguments: arguments)
        try agent.program.waitUntilReady {
            try agent.run("info").status == 0
        }
        return agent
    }
}
