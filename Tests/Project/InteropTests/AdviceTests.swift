// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// A finding as a node that has nothing to do with it shows it.
private struct Finding: Decodable {
    let code: String
    let severity: String
    let advice: String
}

/// Two holders of queues, and a node at which the operator reads.
private final class Scene {
    let desk: NodeProcess
    var hosts: [String: NodeProcess] = [:]

    init() throws {
        desk = try NodeProcess.local("desk")
        for name in ["back1", "back2"] {
            hosts[name] = try NodeProcess.local(
                name,
                ["--join", desk.address, "--service-register", "127.0.0.1/32"]
                    + ["--data-dir", Temporary.folder().path()]
            )
        }
        for node in nodes { try node.wait(forMembers: 3) }
    }

    var nodes: [NodeProcess] { [desk] + hosts.values }
    subscript(name: String) -> NodeProcess { hosts[name] ?? desk }

    /// Runs a line in a shell, as an operator at that host would.
    @discardableResult
    func type(_ line: String, on host: String = "desk") throws -> Int32 {
        let program = try TestProgram("pingctl").path
        let script = "export PINGCTL_URL=\(self[host].url); pingctl() { '\(program)' \"$@\"; }; "
        return try TestProgram(installed: "bash").run(["-c", script + line]).status
    }

    func findings() throws -> [Finding] {
        struct Status: Decodable { let findings: [Finding] }
        return try desk.ask("GET /status").decoded(Status.self).findings
            .filter { $0.severity != "note" }
    }

    /// Waits for a finding, and runs every command of its advice where the advice says.
    ///
    /// - `commands`: as printed, each with its exit code; `values` fill their placeholders.
    func follow(
        _ code: String,
        on host: String = "desk",
        _ commands: KeyValuePairs<String, Int32>,
        values: [String: String] = [:],
        ends: Bool = true
    ) throws {
        try eventually(code) { try findings().contains { $0.code == code } }
        let advice = try #require(findings().first { $0.code == code }).advice
        #expect(advice.components(separatedBy: "pingctl ").count == commands.count + 1, "\(advice)")
        #expect(host == "desk" || advice.lowercased().contains("on \(host)"), "\(advice)")
        for (command, status) in commands {
            // No word of the sentence may seem to belong to the command.
            #expect(
                [".", ",", ";"].contains { (advice + ".").contains(command + $0) },
                "\(advice)"
            )
            let line = values.reduce(command) {
                $0.replacingOccurrences(of: $1.key, with: $1.value)
            }
            #expect(try type(line, on: host) == status, "\(line)")
        }
        if ends {
            try eventually("the end of \(code)") { try !findings().contains { $0.code == code } }
        }
    }
}

extension RealPrograms {
    /// The commands that findings print, each run in the situation that printed it.
    @Suite struct AdviceTests {
        @Test func `the advice about services works`() throws {
            let scene = try Scene()
            let address = TestPort.address()
            let application = try TestSocket(listeningAt: address)
            #expect(
                try scene.type("pingctl services add db/one tcp://\(address)", on: "back1") == 0
            )
            application.shutDown()
            try scene.follow("service-down", ["pingctl services db": 1], ends: false)
            _ = try scene["back1"].ask("DELETE /services/db/instances/one?crashed=true")
            try scene.follow("instance-expired", on: "back1", ["pingctl services retire db": 0])
        }

        @Test func `the advice about dead jobs and drained holders works`() throws {
            let scene = try Scene()
            let job = #"{"text":"17","attempts":1}"#
            try eventually {
                try scene.desk.ask("POST /queues/q/jobs", body: job).status / 100 == 2
            }
            try scene.type("pingctl consume --queue q --count 1 -- false")
            try scene.follow(
                "jobs-dead",
                [
                    "pingctl queues dead q": 0, "pingctl queues retry q --all": 0,
                    "pingctl queues discard q --all": 1,
                ]
            )
            try scene.type("pingctl queues drain --timeout 100ms", on: "back1")
            try scene.type("pingctl queues drain --timeout 100ms", on: "back2")
            try scene.follow("no-holder", on: "back1", ["pingctl queues resume": 0])
        }

        @Test func `the advice about dead letters works`() throws {
            let scene = try Scene()
            #expect(try scene.type("pingctl send --durable --to back1 --text hi", on: "back2") == 0)
            let lease = "pingctl consumers next mailer --lease 1s"
            try eventually("five attempts") {
                try scene.type(lease, on: "back1")
                return try scene.findings().contains { $0.code == "dead-letters" }
            }
            try scene.follow(
                "dead-letters",
                on: "back1",
                [
                    "pingctl consumers dead": 0, "pingctl consumers retry NAME": 0,
                    "pingctl consumers discard --consumer NAME": 1,
                ],
                values: ["NAME": "mailer"]
            )
        }

        /// These findings need a minute, so they share it.
        @Test func `the advice about work that waits works`() throws {
            let scene = try Scene()
            let job = #"{"text":"17"}"#
            try eventually {
                try scene.desk.ask("POST /queues/q/jobs", body: job).status / 100 == 2
            }
            try scene.type("pingctl consumers next mailer --wait 100ms", on: "back1")
            #expect(try scene.type("pingctl send --durable --to back1 --text hi", on: "back2") == 0)
            try scene["back2"].stop()
            try scene.type("pingctl send --durable --to back2 --text hi --timeout 1s", on: "back1")
            sleep(55)
            try scene.follow("outbox-blocked", on: "back1", ["pingctl outbox cancel back2": 0])
            try scene.follow("consumer-stuck", on: "back1", ["pingctl consumers forget mailer": 0])
            try scene.follow(
                "queue-without-worker",
                [
                    "pingctl consume --queue q -- COMMAND": 0,
                    "pingctl queues settings q --max-wait DURATION": 2, "pingctl queues purge q": 2,
                ],
                values: ["-- COMMAND": "--count 1 -- true", "DURATION": "1h"]
            )
            try scene.follow("holder-away", ["pingctl doctor": 1, "pingctl forget back2": 0])
        }
    }
}
