// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// A node that is attacked, and one beside it that is not: both must think well of each other.
struct HostileNodes {
    let victim: NodeProcess
    let friend: NodeProcess

    static func start(_ arguments: [String] = []) throws -> HostileNodes {
        let victim = try NodeProcess.local("victim", arguments)
        let friend = try NodeProcess.local("friend", arguments + ["--join", victim.address])
        let nodes = HostileNodes(victim: victim, friend: friend)
        try nodes.seeEachOther()
        return nodes
    }

    /// Each has the other alive in its table, maybe among ghosts that mutations have made.
    func seeEachOther(within limit: Duration = .seconds(60)) throws {
        for node in [victim, friend] {
            try node.members("victim and friend alive", within: limit) { view in
                view["victim"]?.state == "alive" && view["friend"]?.state == "alive"
            }
        }
    }

    /// Neither has ever said of the other that it is gone.
    func expectNeverLost(sourceLocation: SourceLocation = #_sourceLocation) {
        for node in [victim, friend] {
            let lost = node.program.errors.lines().filter { line in
                guard line.contains("name=victim") || line.contains("name=friend") else {
                    return false
                }
                return line.contains("member dead") || line.contains("member left")
            }
            #expect(lost == [], sourceLocation: sourceLocation)
        }
    }

    /// Alive, answering over HTTP, over a stream and with a message to the other.
    func expectWork(sourceLocation: SourceLocation = #_sourceLocation) throws {
        #expect(
            !victim.program.hasEnded && !friend.program.hasEnded,
            sourceLocation: sourceLocation
        )
        #expect(try victim.curl("/healthz").status == 200, sourceLocation: sourceLocation)
        try seeEachOther()
        let sent = try victim.send(json: #"{"to":["friend"],"key":"ping","value":40}"#)
        #expect(sent.sent == 1, sourceLocation: sourceLocation)
        try victim.prints("received msg: key=pong value=41")
    }
}

extension Dictionary where Key == String, Value == UInt64 {
    /// What a counter has grown by since.
    func grown(_ name: String, since before: Self) -> Int {
        Int(self[name] ?? 0) - Int(before[name] ?? 0)
    }

    /// What all counters with that beginning have grown by together.
    func grown(prefix: String, since before: Self) -> Int {
        keys.filter { $0.hasPrefix(prefix) }.reduce(0) { $0 + grown($1, since: before) }
    }
}

/// What a process takes up (proc(5)).
struct ProcessStatistics {
    var residentKiB: Int
    /// The most that was ever resident.
    var peakKiB: Int
    var descriptors: Int

    init?(of program: RunningProgram) {
        let path = "/proc/\(program.pid)"
        guard let status = try? String(contentsOfFile: path + "/status", encoding: .utf8),
            let resident = Self.kibibytes("VmRSS:", in: status),
            let peak = Self.kibibytes("VmHWM:", in: status),
            let open = try? FileManager.default.contentsOfDirectory(atPath: path + "/fd")
        else { return nil }
        residentKiB = resident
        peakKiB = peak
        descriptors = open.count
    }

    private static func kibibytes(_ name: String, in status: String) -> Int? {
        let line = status.split(separator: "\n").first { $0.hasPrefix(name) }
        return line?.split(separator: " ").dropLast().last.flatMap { Int($0) }
    }
}
