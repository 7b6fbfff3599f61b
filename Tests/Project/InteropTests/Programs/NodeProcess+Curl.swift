// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport

/// A node as the tests with real programs see it: through curl, which works in any namespace.
extension NodeProcess {
    /// A member as `GET /members` shows it.
    struct Member: Decodable, Equatable {
        let name: String
        let address: String
        let state: String
        let incarnation: UInt32
        let metaBase64: Data
    }

    struct Members: Decodable {
        let version: UInt64
        let members: [Member]

        subscript(name: String) -> Member? { members.first { $0.name == name } }

        /// Names of the members in that state, in order.
        func names(_ state: String) -> [String] {
            members.filter { $0.state == state }.map(\.name)
        }
    }

    struct Sent: Decodable {
        struct Result: Decodable {
            let to: String
            let status: String
            let via: String?
            let confirmable: Bool?
            let bytes: Int?
        }

        let sent: Int
        let failed: Int
        let results: [Result]
    }

    /// Starts a node with the fast timings of the profile `local`.
    static func local(
        _ name: String,
        _ arguments: [String] = [],
        at place: Place = .loopback,
        port: UInt16 = TestPort.next(),
        httpPort: UInt16 = TestPort.next()
    ) throws -> NodeProcess {
        let node = try NodeProcess(
            name,
            (arguments.contains("--profile") ? [] : ["--profile", "local"]) + arguments,
            at: place,
            port: port,
            httpPort: httpPort
        )
        // After its first request, it has all the descriptors that it keeps.
        try node.program.waitUntilReady { (try? node.curl("/healthz"))?.status == 200 }
        return node
    }

    /// Asks with curl, which is what users do.
    func curl(_ path: String, _ arguments: [String] = [], input: [UInt8] = []) throws
        -> TestResponse
    {
        try TestResponse(curl: ["--insecure"] + arguments + [url + path], input: input, at: place)
    }

    func members() throws -> Members {
        try curl("/members").decode(Members.self)
    }

    /// Waits until this node's view satisfies the condition; the API tells when it changes.
    @discardableResult
    func members(
        _ what: String,
        within limit: Duration = .untilSynced,
        until condition: (Members) -> Bool
    ) throws -> Members {
        let deadline = ContinuousClock.now + limit
        var view = try members()
        while !condition(view) {
            guard ContinuousClock.now < deadline else {
                let seen = view.members.map { "\($0.name) \($0.state)" }.joined(separator: ", ")
                throw TestFailure("\(name) does not see \(what), but \(seen)")
            }
            view = try curl("/members?after=\(view.version)&wait=2s").decode(Members.self)
        }
        return view
    }

    /// Waits until this node sees exactly those members alive.
    @discardableResult
    func sees(alive names: String..., within limit: Duration = .untilSynced) throws
        -> Members
    {
        try members("\(names) alive", within: limit) { $0.names("alive") == names.sorted() }
    }

    /// Sends with a JSON body.
    func send(json: String) throws -> Sent {
        try curl("/send", ["--data", json]).decode(Sent.self)
    }

    /// Sends those bytes as they are.
    func send(_ bytes: [UInt8], to member: String) throws -> Sent {
        try curl(
            "/send?to=\(member)",
            ["--header", "Content-Type: application/octet-stream", "--data-binary", "@-"],
            input: bytes
        ).decode(Sent.self)
    }

    /// The counters of `GET /self`.
    func counters() throws -> [String: UInt64] {
        struct Counted: Decodable {
            let counters: [String: UInt64]
        }
        return try curl("/self").decode(Counted.self).counters
    }

    /// Method and path of every operation that the node's own description has.
    func operations() throws -> [(method: String, path: String)] {
        var operations: [(method: String, path: String)] = []
        var path = ""
        for line in try curl("/openapi.yaml").body.split(separator: "\n") {
            if line.hasPrefix("components:") { break }
            let word = String(line.drop { $0 == " " }.prefix { $0 != ":" })
            switch line.count - line.drop(while: { $0 == " " }).count {
            case 2 where word.hasPrefix("/"): path = word.replacing("{name}", with: name)
            case 4 where ["get", "post", "put", "patch", "delete"].contains(word):
                operations.append((word.uppercased(), path))
            default: break
            }
        }
        return operations
    }

    /// Waits until a counter of what was dropped has grown.
    func countsDrops(since before: [String: UInt64], within limit: Duration) throws {
        try eventually("\(name) to count what it dropped", within: limit) {
            try counters().contains { name, count in
                !name.hasPrefix("http-") && name.contains("drop") && count > before[name] ?? 0
            }
        }
    }

    /// Lines of the log above info.
    var warnings: [String] {
        program.errors.lines().filter { line in
            ["warning", "error", "critical"].contains { line.localizedCaseInsensitiveContains($0) }
        }
    }

    /// Waits until the transcript holds that line.
    func prints(_ line: String, from mark: Int = 0) throws {
        try program.output.firstLine("\"\(line)\" from \(name)", from: mark, within: .untilSynced) {
            $0 == line ? () : nil
        }
    }
}

extension TestResponse {
    /// The status and the body that curl gets.
    init(curl arguments: [String], input: [UInt8] = [], at place: Place = .loopback) throws {
        let words = ["--silent", "--show-error", "--write-out", "\n%{http_code}"] + arguments
        let asked = try TestProgram(installed: "curl").at(place).run(words, input: input)
        guard let status = Int(asked.output.suffix(3)), status > 0 else {
            throw TestFailure(asked.errors)
        }
        let body = asked.output.utf8.dropLast(4)
        self.init(status: status, body: String(decoding: body, as: UTF8.self))
    }

    /// Decodes the body of a 200.
    func decode<Body: Decodable>(_ type: Body.Type) throws -> Body {
        guard status == 200 else { throw TestFailure("HTTP \(status): \(body)") }
        return try decoded()
    }
}

extension NodeProcess {
    /// What `GET /messages` answers.
    struct Inbox: Decodable {
        struct Message: Decodable, Equatable {
            let from: String?
            let via: String
            let text: String?
        }

        let messages: [Message]
        let next: UInt64
    }

    /// Waits until the inbox holds that many messages, and gives all of it.
    func inbox(holds count: Int) throws -> [Inbox.Message] {
        var all: [Inbox.Message] = []
        var after: UInt64 = 0
        let deadline = ContinuousClock.now + .untilSynced
        while all.count < count {
            guard ContinuousClock.now < deadline else {
                throw TestFailure("\(name) has only \(all)")
            }
            let page = try curl("/messages?after=\(after)&wait=2s").decode(Inbox.self)
            all += page.messages
            after = page.next - 1
        }
        return all
    }
}

extension Duration {
    /// How long members may disagree: gossip can be lost, and only the next push/pull repairs that.
    static let untilSynced: Duration = .seconds(75)
}

/// How long memberlist may take to call a silent member dead (protocol §9, §11, §16).
struct Suspicion {
    /// Not sooner after the last sign of life than this.
    let least: Duration
    /// Not later than this, on a machine that has other work too.
    let most: Duration

    /// - Parameters:
    ///   - members: how many members the observer's table holds, itself included.
    ///   - multiplier: 3 with the local profile, 4 with the LAN profile; both probe every second.
    init(members: Int, multiplier: Int = 3) {
        let probeInterval = 1.0
        let scale = max(1, log10(Double(members)))
        let minimum = Double(multiplier) * scale * probeInterval
        // Independent confirmations shorten the timer; without enough members there are none to
        // wait for, and it starts at its minimum (protocol §9.1).
        let confirmations = members - 2 < multiplier - 2 ? 0 : multiplier - 2
        let maximum = confirmations == 0 ? minimum : 6 * minimum
        // Each member is probed once a round, a failed probe takes an interval, and an unwell
        // observer stretches its intervals (protocol §10); the rest is for a slow machine.
        let probing = Double(2 * members + 1) * probeInterval
        least = .seconds(minimum) - .milliseconds(50)
        most = .seconds(maximum + probing + 20)
    }
}
